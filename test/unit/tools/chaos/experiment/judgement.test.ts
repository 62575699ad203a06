// Tests which findings an experiment's failed checks give, and when they are accepted or withheld.

import t from 'tap'
import { CrashRecord } from '../../../../../lib/hosts/threads/control/crash-record.js'
import {
  ExperimentApiClient,
  formatJunitReport,
  judgeExperiment,
  rejectedReport,
  renderHtmlReport,
  reportLines
} from '../../../../../lib/tools/chaos/experiment/index.js'
import { watchForDisturbance, withoutDisturbedOutages } from '../../../../../lib/tools/chaos/runner/disturbance.js'
import { findingsText } from '../../../../../lib/tools/findings/index.js'

const check = (group, name = group) => ({
  group,
  name,
  line: 1,
  result: 'failed',
  atMs: 0,
  tookMs: 0,
  detail: 'detail'
})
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
    [
      'accepting hides no doubt',
      { ...single, workload: { doubt: 'no final read' } },
      { acceptedIds: [web, api] },
      ['error']
    ],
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
    [
      'a wait names what it waited for',
      diagnosed([], [check('step', 'wait')], ['pod/a']),
      {},
      ['failed', 'run:step:wait:pod/a']
    ],
    [
      'a blocked drain is one finding',
      diagnosed([cause('budget-blocks-drain', 'b')], [check('step', 'drain worker-2')]),
      {},
      ['failed', 'budget-blocks-drain:b']
    ],
    [
      'load explains timeouts',
      diagnosed([cause('unexplained', 'service/web')], [check('step'), check('probe')]),
      busy,
      ['error']
    ],
    [
      'load explains no single replica',
      { ...single, checks: [...single.checks, check('step')] },
      busy,
      ['failed', web, api]
    ],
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

t.test('a stall takes away the pass of a data check, but not its failure', async t => {
  const stall = { stall: 'kabuki stood still' }
  const kept = {
    result: 'passed',
    checks: [{ ...check('workload'), result: 'passed' }],
    workload: { result: 'passed' }
  }
  const lost = { checks: [check('workload')], workload: { result: 'failed', observed: [{ name: 'lost' }] } }
  const undecided = {
    result: 'error',
    isDisturbed: true,
    workload: { result: 'unknown' },
    checks: [{ result: 'skipped' }]
  }
  t.match(judged(kept, stall), { ...undecided, errors: [/stood still.* hide a loss/] })
  t.match(judged({ ...single, workload: kept.workload }, stall), {
    result: 'failed',
    warnings: [/stood still.* hide a loss/]
  })
  t.equal(judged(lost, stall).result, 'failed')
  t.equal(judged({ result: 'passed' }, stall).result, 'passed', 'a run without a data check passes')
  t.equal(judged(kept, busy).result, 'passed', 'load outside the time of the operations has no effect')
})

t.test('a disturbance excuses only the outages that it overlaps', async t => {
  const outages = [
    { atMs: 0, lastedMs: 2_000, calls: 20 },
    { atMs: 10_000, lastedMs: 5_000, calls: 50 }
  ]
  for (const [stallMs, expected] of [
    [500, { share: 0.3, longestOutageMs: 5_000 }],
    [2_000, { share: 0.5, longestOutageMs: 5_000 }],
    [12_000, { share: 0.8, longestOutageMs: 2_000 }]
  ] as const) {
    const find = async ({ fromMs, untilMs }) => (fromMs <= stallMs && stallMs <= untilMs ? 'a stall' : undefined)
    t.hasStrict(await withoutDisturbedOutages({ calls: 100, outages }, 1_000, find), expected)
  }
})

t.test("every format of an experiment's report has its errors, notes and warnings", async t => {
  const report = judged({ result: 'error', errors: ['first-text'], notes: ['second-text'], warnings: ['third-text'] })
  const formats = [
    reportLines(report, 80).join(),
    formatJunitReport(report),
    renderHtmlReport({ title: '', judgement: report, runs: [report] })
  ]
  for (const text of formats) for (const word of ['first-text', 'second-text', 'third-text']) t.match(text, word)
})

t.test('a failed run says that later steps did not run, unless they only wait', async t => {
  const warningsAfter = name =>
    judged({ checks: [check('step'), { ...check('step', name), result: 'skipped' }] }).warnings
  t.strictSame(warningsAfter('drain worker-2'), ['run: a step failed, so the later steps did not run'])
  t.strictSame(warningsAfter('wait 3s'), [])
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

t.test(
  'a stalled process and a crashed component are disturbances, but a fault and a crashed container are not',
  async t => {
    const crashes = new CrashRecord()
    const beforeMs = performance.now() - 1
    const end = new AbortController()
    t.teardown(() => end.abort())
    const target = { call: async () => ({ ...crashes }) }
    const [stalled, crashed] = [
      await watchForDisturbance(target, end.signal),
      await watchForDisturbance(target, end.signal)
    ]
    crashes.handleExit('worker-1/kubelet', 'killed')
    crashes.handleExit('worker-1/containers/web', 'failed: no')
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100)
    t.match(await stalled(), /too busy \(kabuki stood still/)
    t.equal(await stalled({ untilMs: beforeMs }), undefined, 'a stall does not explain what ended before it')
    t.equal(
      await stalled({ fromMs: performance.now() + 60_000 }),
      undefined,
      'a stall does not explain what begins after it'
    )
    crashes.handleExit('worker-1/kubelet', 'failed: no')
    t.match(await crashed(), /crashed \(worker-1\/kubelet failed: no\)/)
  }
)

t.test('a response that was cut off is a failed request', async t => {
  for (const value of [undefined, '{"items":[']) {
    const client = new ExperimentApiClient({ request: () => ({ done: true, value: { ok: true, value } }) })
    t.hasStrict(client.listPodsOn('worker-1').next().value.error, { code: 0, message: 'the response was cut off' })
  }
})
