import { describe, expect, test } from 'vitest';
import { loadConfig } from '../../src/config/config.ts';
import { publicFirst } from '../../src/protocols/transport/address.ts';

describe.each(['QUORATE_', 'RINGRIFT_'])('under the prefix %s', (prefix) => {
  function swimOf(settings: Record<string, string | undefined>) {
    const env = Object.fromEntries(
      Object.entries(settings).map(([name, text]) => [prefix + name, text]),
    );
    const loaded = loadConfig({ env, flags: {} });
    return loaded.kind === 'ok' ? loaded.config.membership.swim : loaded.faults[0]!.problem;
  }

  test.each([undefined, 'http', 'Swim', 'hybrid'])(
    'the mode %s holds unless SWIM_ENABLED is false',
    (MEMBERSHIP_MODE) => {
      const mode = MEMBERSHIP_MODE?.toLowerCase() ?? 'http';
      const all = [undefined, 'true', 'false'].map((SWIM_ENABLED) =>
        swimOf({ MEMBERSHIP_MODE, SWIM_ENABLED }),
      );
      expect(all).toMatchObject([{ mode }, { mode }, { mode: 'http' }]);
    },
  );

  test('port, interval and relays are in force', () => {
    expect(
      swimOf({
        SWIM_PORT: '7000',
        SWIM_GOSSIP_INTERVAL: '1.0',
        RELAY_PEERS: 'localhost:8771, https://[::1]:8772/,',
      }),
    ).toMatchObject({
      port: 7000,
      timing: { interval_ms: 1000, suspicion_ms: 3000 },
      relayPeers: ['http://localhost:8771', 'https://[::1]:8772'],
    });
  });

  test('slips are refused with a remedy', () => {
    expect(swimOf({ SWIM_GOSSIP_INTERVAL: '400' })).toContain('write 400ms');
    expect(swimOf({ MEMBERSHIP_MODE: 'gossip' })).toContain('http, swim, hybrid');
  });
});

test('PREFER_PUBLIC moves public addresses to the front, and keeps the order otherwise', () => {
  const hosts = ['100.64.0.1', '10.0.0.1', '203.0.113.7', 'fd00::7', '2001:db8::7'];
  expect(
    publicFirst(hosts.map((host) => ({ host }))).map(({ host }) => hosts.indexOf(host)),
  ).toEqual([2, 4, 0, 1, 3]);
});
