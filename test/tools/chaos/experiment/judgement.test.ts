// Tests which findings an experiment's failed checks give, and when they are accepted or withheld.

import t from 'tap'
import { CrashRecord } from '../../../../lib/hosts/threads/control/crash-record.js'
import { ExperimentApiClient, formatJunitReport, judgeExperiment, rejectedReport } from '../../../../lib/tools/chaos/experiment/index.js'
import { watchForDisturbance } from '../../../../lib/tools/chaos/runner/disturbance.js'
import { findingsText } from '../../../../lib/tools/findings/index.js'

const check = (group, name = group) => ({ group, name, line: 1, result: 'failed', atMs: 0, tookMs: 0, detail: 'detail' })
const cause = (id, subject) => ({ id, subject, text: `${subject} has ${id}.`, isAvoidable: true, failedCalls: 1 })
const diagnosed = (causes, checks = [], unreadyWorkloads = []) => ({
  checks: [...checks, ...(causes.length > 0 ? [check('diagnosis')] : [])],
  diagnosis: { causes, unhealthyPods: [], unreadyWorkloads }
})
const judged = (fields, options = {}) =>
  judgeExperiment(
    { ...rejectedReport({ file: 'a/run.yaml' }, ''), result: 'failed', errors: [], ...fields },
    { acceptedIds: [], replay: 'again', ...options }
  )

const [web, api] = ['one-replica:deployment/web', 'one-replica:deployment/api']
const single = diagnosed([cause('one-replica', 'deployment/web'), cause('one-replica', 'deployment/api')])
const busy = { disturbance: 'this machine was too busy' }

t.test('only a finding that is neither accepted nor explained by a disturbance fails a run', async t => {
  for (const [title, fields, options, expected] of [
    ['each object has an id', single, {}, ['failed', web, api]],
    ['a new object fails', single, { acceptedIds: [web] }, ['failed', api]],
    ['all are accepted', single, { acceptedIds: [web, api] }, ['passed']],
    ['accepting hides no doubt', { ...single, workload: { doubt: 'no final read' } }, { acceptedIds: [web, api] }, ['error']],
    [
      'accepting one anomaly hides no other',
      {
        checks: [check('workload', 'data')],
        workload: { observed: [{ name: 'lost' }, { name: 'duplicated' }, { name: 'stale', isTolerated: true }] }
      },
      { acceptedIds: ['duplicated-writes:run'] },
      ['failed', 'lost-writes:run']
    ],
    ['accepting hides no error', { ...single, result: 'error' }, { acceptedIds: [web, api] }, ['error']],
    ['a check is named', { checks: [check('always', 'it\'s "up" #1')] }, {}, ['failed', 'run:always:it-s-up-1']],
    ['a wait names what it waited for', diagnosed([], [check('step', 'wait')], ['pod/a']), {}, ['failed', 'run:step:wait:pod/a']],
    [
      'a blocked drain is one finding',
      diagnosed([cause('budget-blocks-drain', 'b')], [check('step', 'drain worker-2')]),
      {},
      ['failed', 'budget-blocks-drain:b']
    ],
    ['load explains timeouts', diagnosed([cause('unexplained', 'service/web')], [check('step'), check('probe')]), busy, ['error']],
    ['load explains no single replica', { ...single, checks: [...single.checks, check('step')] }, busy, ['failed', web, api]],
    [
      'load explains no lost write',
      { checks: [check('workload')], workload: { observed: [{ name: 'lost' }] } },
      busy,
      ['failed', 'lost-writes:run']
    ],
    ['load does not spoil a pass', { result: 'passed' }, busy, ['passed']]
  ]) {
    const report = judged(fields, options)
    t.strictSame([report.result, ...report.findings.map(({ id }) => id)], expected, title)
    if (fields.result === undefined)
      t.equal(formatJunitReport(report).includes('<failure'), report.result === 'failed', `${title}: JUnit agrees`)
  }
})

t.test('a data check that passes in a disturbed run warns that it may have missed a loss', async t => {
  const kept = { result: 'passed', workload: { result: 'passed' } }
  const lost = { checks: [check('workload')], workload: { result: 'failed', observed: [{ name: 'lost' }] } }
  for (const [title, fields, options, expected] of [
    ['the run passed', kept, busy, true],
    ['only another check failed', { ...single, workload: kept.workload }, busy, true],
    ['the machine was quiet', kept, {}, false],
    ['data was lost', lost, busy, false],
    ['there is no workload', { result: 'passed' }, busy, false]
  ]) {
    const { warnings } = judged(fields, options)
    t.equal(/too busy.* hide a loss/.test(warnings.join()), expected, title)
  }
})

t.test('findings with one cause are listed once, with their objects', async t => {
  t.strictSame(findingsText(judged(single).findings).split('\n'), [
    'FINDING 1  deployment/web has one-replica.',
    '  evidence 1 failed call in run',
    `  id       ${web}`,
    `  likewise ${api}`,
    '  replay   again'
  ])
})

t.test('a stalled process and a crashed component are disturbances, but a fault and a crashed container are not', async t => {
  const crashes = new CrashRecord()
  const target = { call: async () => ({ ...crashes }) }
  const [stalled, crashed] = [await watchForDisturbance(target), await watchForDisturbance(target)]
  crashes.handleExit('worker-1/kubelet', 'killed')
  crashes.handleExit('worker-1/containers/web', 'failed: no')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100)
  t.match(await stalled(), /too busy \(kabuki stood still/)
  crashes.handleExit('worker-1/kubelet', 'failed: no')
  t.match(await crashed(), /crashed \(worker-1\/kubelet failed: no\)/)
})

t.test('a response that was cut off is a failed request', async t => {
  for (const value of [undefined, '{"items":[']) {
    const client = new ExperimentApiClient({ request: () => ({ done: true, value: { ok: true, value } }) })
    t.match(client.evictFrom('worker-1').next().value, /the API does not respond/)
  }
})
