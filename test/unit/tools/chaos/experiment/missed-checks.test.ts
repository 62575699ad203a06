// Tests which checks lose their verdict when the pods that a fault missed cannot be read, as while the store is down.

import t from 'tap'
import { couldChange } from '../../../../../lib/tools/chaos/experiment/missed-checks.js'

const call = { namespace: 'default', name: 'web' }
const checks = {
  recovery: { of: 'recovery' },
  call: { of: 'calls', call },
  body: { of: 'calls', call: { ...call, body: 'ok' } },
  nodePort: { of: 'calls', call: { ...call, via: 'nodePort' } },
  command: { of: 'command' },
  workload: { of: 'workload' }
}
const all = Object.keys(checks)
const doubtedByAspect = {
  cluster: all,
  pods: all,
  'host network': all,
  programs: all,
  calls: ['call', 'body', 'nodePort', 'command', 'workload'],
  'node ports': ['nodePort'],
  'unsynced data': ['body', 'command'],
  'failed syncs': ['body', 'command', 'workload']
}

for (const [aspect, expected] of Object.entries(doubtedByAspect))
  t.test(`a miss of ${aspect} with unknown pods puts only the checks in doubt that a pod could change`, async t => {
    const context = { isSimulator: false, hasWebhooks: false }
    const doubted = all.filter(name => couldChange({ aspect }, undefined, checks[name], context))
    t.strictSame(doubted, expected)
  })
