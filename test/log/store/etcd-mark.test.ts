import { expect, test } from 'vitest';
import { FORMAT_VERSION } from '../../../src/log/store/identity.ts';
import { openedLog, temporaryDirectory } from '../../support/log/fixtures.ts';

test('a store on etcd opens again with its mark, and has a format that earlier builds refuse', async () => {
  const directory = await temporaryDirectory();
  const log = await openedLog(directory);
  await log.markEtcd();
  await log.close();
  const { identity } = await openedLog(directory);
  expect(identity).toMatchObject({ storeId: log.identity.storeId, engine: 'etcd' });
  expect(identity.formatVersion).toBeGreaterThan(FORMAT_VERSION);
});
