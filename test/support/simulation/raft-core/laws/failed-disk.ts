/** A host whose disk has failed never becomes a candidate or a leader. */
import type { Law } from '../law.ts';

export function failedDisk(_observed: unknown, broken: (how: string) => void): Law {
  return {
    name: 'failed disk',
    became: (host, role, term) => {
      const leads = role === 'leader' || role === 'candidate';
      if (leads && host.diskFailed)
        broken(`${host.id} cannot write and becomes ${role} of term ${term}`);
    },
  };
}
