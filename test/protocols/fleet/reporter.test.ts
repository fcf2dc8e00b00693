import { expect, test } from 'vitest';
import { LOAD, type Report } from '../../../src/protocols/fleet/report.ts';
import { OLDER_REPORTS, Reporter } from '../../../src/protocols/fleet/reporter.ts';

/** Creates a reporter whose node refuses reports with GPU memory. */
function reporterRefusedWith(code: string, sent: Report[]): Reporter {
  return new Reporter({
    origin: { machine: 'gpu-7', process: 1 },
    load: async () => LOAD.parse({ gpu_percent: 40, gpu_memory_percent: 25 }),
    register: async () => undefined,
    report: async (report) => {
      sent.push(report);
      if ('gpu_memory_percent' in report.load) throw Object.assign(new Error(code), { code });
      return { kind: 'heard', is_drained: false };
    },
  });
}

test('an older node gets reports without GPU memory, which is offered again later', async () => {
  const sent: Report[] = [];
  const reporter = reporterRefusedWith('validation-failed', sent);
  for (let beat = 0; beat < OLDER_REPORTS + 2; beat++)
    expect((await reporter.beat()).kind).toBe('heard');
  expect(sent.filter(({ load }) => 'gpu_memory_percent' in load)).toHaveLength(2);
  expect(sent.at(-1)?.load.gpu_percent).toBe(40);
});

test('other errors are not retried', async () => {
  const sent: Report[] = [];
  await expect(reporterRefusedWith('conflict', sent).beat()).rejects.toThrow('conflict');
  expect(sent).toHaveLength(1);
});
