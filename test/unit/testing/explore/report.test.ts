// Tests the report of an exploration: its verdict, and its text, JUnit and trace formats.

import t from 'tap'
import { TraceReader } from '../../../../lib/runtime/trace/index.js'
import {
  buildErrorReport,
  buildExploreReport,
  buildFindingTrace,
  formatJunitReport,
  formatReportText
} from '../../../../lib/testing/explore/analysis/index.js'

const plan = { id: 'kill:a:create:secrets:s:1', step: 'a', text: 'the operator is killed', why: 'Pods die.' }
const plansWith = (...outcomes: string[]) =>
  outcomes.map((outcome, at) => ({ plan: { ...plan, id: `p${at}` }, outcome, ms: 5 }))
const finding = (overrides = {}) => ({
  ...{
    id: 'missing:x',
    ids: ['missing:x', 'missing:y'],
    verdict: 'finding',
    oracle: 'state',
    title: 'x is missing',
    step: 'a'
  },
  ...{
    lines: ['x is missing'],
    plan,
    withFault: { times: 2, of: 2 },
    withoutFault: { times: 0, of: 4 },
    otherPlans: []
  },
  ...overrides
})
const reference = { runs: Array(3).fill({ steps: [{ name: 'a' }] }), masks: ['Secret default/s .data.password'] }
const report = (explored = {}, reporting = {}) =>
  buildExploreReport(
    { ended: 'done', reference, plans: plansWith('passed'), findings: [], notices: [], ms: 1_000, ...explored },
    { accepted: [], selection: 'all', artifactsOf: () => ({}), ...reporting }
  )

t.test('an exploration of all plans passes only if a fault fired and nothing is unresolved', async t => {
  const cases = [
    ['all passed', {}, 'passed'],
    ['time ran out', { ended: 'time', plans: plansWith('passed', 'not-played', 'not-fired') }, 'passed'],
    ['a note', { findings: [finding({ verdict: 'note' })] }, 'passed'],
    ['a finding', { findings: [finding()] }, 'failed'],
    ['a finding before Ctrl-C', { ended: 'interrupted', findings: [finding()] }, 'failed'],
    ['Ctrl-C', { ended: 'interrupted' }, 'error'],
    ['time ran out while learning the reference', { ended: 'time', reference: undefined, plans: [] }, 'error'],
    ['no plan was run', { ended: 'time', plans: plansWith('not-played') }, 'error'],
    ['no fault fired', { plans: plansWith('not-fired') }, 'error'],
    ['no plan was generated', { plans: [] }, 'error'],
    ['an undecided plan', { plans: plansWith('passed', 'undecided') }, 'error'],
    ['an unconfirmed anomaly', { findings: [finding({ verdict: 'unconfirmed' })] }, 'error']
  ] as const
  for (const [name, explored, result] of cases) t.equal(report(explored).result, result, name)
  t.match(
    formatReportText(report({ ended: 'time', plans: plansWith('passed', 'not-played', 'not-fired') })),
    /no findings in 1 of 3 plans \(1.0s\)$/
  )
  t.equal(report({ plans: [] }, { selection: 'none' }).result, 'passed', '--plan none')
  const update = (outcome: string) => ({ plan: { id: 'update:a', text: '' }, outcome, ms: 1 })
  t.equal(
    report({ plans: [update('passed')] }, { selection: 'some' }).result,
    'passed',
    'only an update plan was requested'
  )
  t.equal(
    report({ plans: [update('not-fired')] }, { selection: 'some' }).result,
    'error',
    'the requested update could not be compared'
  )
  t.equal(
    report({ plans: [update('passed'), ...plansWith('not-fired')] }).result,
    'error',
    'a passing update does not count as a fired fault'
  )
  t.hasStrict(report({ plans: plansWith('not-played') }, { selection: 'list' }), { result: 'passed', ended: 'listed' })
})

t.test(
  'an exploration that runs out of time passes only if at least half of its fault plans, or 50 of them, have passed',
  async t => {
    const timedOutReport = (passed: number, notPlayed: number, notFired = 0, overrides = {}) => {
      const outcomes = Object.entries({ passed, 'not-played': notPlayed, 'not-fired': notFired })
      return report({
        ended: 'time',
        plans: plansWith(...outcomes.flatMap(([outcome, count]) => Array(count).fill(outcome))),
        ...overrides
      })
    }
    const rows: [passed: number, notPlayed: number, notFired: number, result: string][] = [
      [0, 57, 0, 'error'],
      [1, 56, 0, 'error'],
      [28, 29, 0, 'error'],
      [29, 28, 0, 'passed'],
      [49, 300, 0, 'error'],
      [50, 300, 0, 'passed'],
      [1, 10, 46, 'error'],
      [0, 0, 3, 'error'],
      [3, 0, 9, 'passed']
    ]
    for (const [passed, notPlayed, notFired, result] of rows)
      t.equal(
        timedOutReport(passed, notPlayed, notFired).result,
        result,
        `${passed} passed, ${notPlayed} not played, ${notFired} did not fire`
      )
    const { doubts } = timedOutReport(1, 56)
    t.equal(doubts.length, 1)
    t.match(doubts[0], /\b1 of 57\b.*\b29\b.*--for/)
    t.equal(
      timedOutReport(1, 56, 0, { findings: [finding()] }).result,
      'failed',
      'a finding fails the exploration however few plans ran'
    )
  }
)

t.test('the report lists the fault kinds whose plans were not run', async t => {
  const outcomes = { 'kill:a:1': 'passed', 'lose:a:1': 'passed', 'kill:a:2': 'not-played', 'old-list:a': 'not-played' }
  const plans = Object.entries(outcomes).map(([id, outcome]) => ({ plan: { ...plan, id }, outcome, ms: 5 }))
  t.match(
    formatReportText(report({ ended: 'time', plans })),
    '\nNot run: 1 of 2 kill, 1 of 1 old-list.\npassed: no findings in 2 of 4 plans'
  )
  t.notMatch(formatReportText(report({ plans }, { selection: 'list' })), 'Not run')
})

t.test('findings come first, and unused permissions take one line unless they are requested', async t => {
  const unused = Array.from({ length: 30 }, (_, at) => ({
    role: 'manager',
    resource: `things${at}`,
    verbs: ['get', 'list']
  }))
  const failed = report({ findings: [finding({ verdict: 'note' }), finding()], rights: { lacked: [], unused } })
  t.match(formatReportText(failed), /^FINDING 1 .*\nUnused permissions: 60 \(see --show-unused\)\.\n\n/s)
  t.notMatch(formatReportText(failed), 'things')
  t.equal(formatReportText(failed, { listsUnused: true }).match(/manager: get, list things/g).length, 30)
})

t.test(
  'an accepted id suppresses its finding, and unmatched ids are reported only after a complete exploration',
  async t => {
    const accepted = ['missing:y', 'gone']
    const complete = report({ findings: [finding()] }, { accepted })
    t.strictSame(
      [complete.result, complete.findings, complete.accepted.length, complete.notFound],
      ['passed', [], 1, ['gone']]
    )
    t.strictSame(report({ ended: 'time' }, { accepted }).notFound, [])
    t.strictSame(report({}, { accepted, selection: 'some' }).notFound, [])
    const unconfirmed = {
      ended: 'time',
      plans: plansWith('passed', 'undecided'),
      findings: [finding({ verdict: 'unconfirmed', otherPlans: ['p1'] })]
    }
    t.equal(report(unconfirmed, { accepted }).result, 'passed', 'an accepted finding needs no confirmation')
  }
)

t.test('the report wraps at 80 columns, and escapes user text in both text and XML', async t => {
  const hostile = `\x1b[2J</failure>\n::error::x ${'word '.repeat(40)}`
  const failed = report({ findings: [finding({ title: hostile, lines: [hostile], harm: hostile })] })
  const rejected = buildErrorReport(
    { reason: 'exited', message: 'it ended', advice: 'Mend it.', output: '\x1b[2J\n::error::x' },
    0
  )
  for (const each of [failed, rejected]) {
    const isUnsafe = (line: string): boolean => line.length > 80 || line.startsWith('::') || line.includes('\x1b')
    t.strictSame(formatReportText(each).split('\n').filter(isUnsafe), [])
  }
  t.match(formatReportText(failed), /\n {2}Secret default\/s \.data\.password\n/)
  t.equal(formatJunitReport(failed).split('</failure>').length, 2)
  t.match(formatJunitReport(failed), '<testsuites tests="2" failures="1" errors="0"')
  t.match(formatJunitReport(rejected), '<testsuites tests="1" failures="0" errors="1"')
})

t.test('the trace opens at the fault and contains no Secret values', async t => {
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 's', namespace: 'default' },
    data: { password: 'c2VzYW1l' }
  }
  const request = {
    user: 'program-1',
    verb: 'create',
    apiGroup: '',
    resource: 'secrets',
    subresource: '',
    namespace: 'default',
    name: 's'
  }
  const write = {
    ...request,
    atMs: 6_010,
    tookMs: 4,
    code: 201,
    changed: true,
    revision: 7,
    changes: [{ revision: 7 }]
  }
  const steps = [
    {
      name: 'a',
      requests: [write],
      changes: [{ revision: 7, key: '/registry/secrets/default/s', type: 'created', object: secret }]
    }
  ]
  const marks = [
    { atMs: 1_000, what: 'started', text: 'It starts' },
    { atMs: 6_000, what: 'step', text: 'Step a begins' },
    { atMs: 6_011, what: 'fault', text: 'It is killed' },
    { atMs: 70_000, what: 'ended', text: 'It ends' }
  ]
  const text = buildFindingTrace(finding({ run: { steps, marks, history: [write] } }))
  const reader = new TraceReader()
  const records = reader.parseChunk(text)
  t.notMatch(text, 'c2VzYW1l')
  t.hasStrict(
    records.find(({ what }) => what === 'object'),
    { key: 'secrets/default/s', atUs: 5_008_000 }
  )
  t.hasStrict(
    records.find(({ what }) => what === 'message'),
    { from: 'operator/program-1', text: 'POST /api/v1/namespaces/default/secrets/s' }
  )
  const { fromUs, toUs } = reader.head.shown
  t.ok(
    fromUs > 4_000_000 && fromUs < 5_000_000 && toUs > 5_011_000 && toUs < 6_000_000,
    'the initial view covers the step, but not the wait after it'
  )
})

t.test('the trace redacts copies of Secret values in other objects', async t => {
  const object = (kind: string, overrides: object) => ({
    apiVersion: 'v1',
    kind,
    metadata: { name: 'web', uid: kind },
    ...overrides
  })
  const copy = object('ConfigMap', { data: { url: 'db://web:sesame@db', encoded: btoa('sesame') } })
  const steps = [
    {
      name: 'a',
      requests: [],
      changes: [{ revision: 7, key: '/registry/configmaps/web', type: 'created', object: copy }]
    }
  ]
  const secrets = [object('Secret', { data: { password: btoa('sesame') } })]
  const records = new TraceReader().parseChunk(
    buildFindingTrace(finding({ run: { steps, secrets, marks: [{ atMs: 1, what: 'step', text: 'a' }], history: [] } }))
  )
  t.strictSame(records.find(({ what }) => what === 'object').object.data, {
    url: 'db://web:<secret>@db',
    encoded: '<secret>'
  })
})

t.test('an id accepts a finding of several objects, with a notice that names the others', async t => {
  const findings = [finding({ id: 'missing:a', ids: ['missing:a', 'missing:b'] })]
  const { result, notFound, notices } = report({ findings }, { accepted: ['missing:b'] })
  t.strictSame([result, notFound], ['passed', []])
  t.match(notices, ['The accepted id missing:b covers 1 finding, with missing:a'])
})

t.test('a pass says what was not tried, and how many differences were excused', async t => {
  t.match(
    formatReportText(report({ excused: ['a', 'b'] })),
    /Not tried: each field \(--fields\), updates .*periodic\s+reads.*\nIgnored as harmless: 2 differences/s
  )
})

t.test('the text and JUnit say what was not tested, whatever the verdict is', async t => {
  const limits = { excused: ['Widget default/web .status.retries'], notices: ['The webhooks were left out.'] }
  const rows = [
    ['passed', {}, []],
    ['failed', { findings: [finding()], doubts: ['the mock crashes'] }, ['the mock crashes']],
    ['error', { ended: 'interrupted' }, []]
  ] as const
  for (const [result, explored, more] of rows)
    for (const format of [formatReportText, formatJunitReport]) {
      const text = format(report({ ...limits, ...explored }))
      const expected = ['Not tried: each field', '.status.retries', 'The webhooks were left out.', ...more]
      t.strictSame(
        expected.filter(part => !text.includes(part)),
        [],
        `${result}: ${format.name}`
      )
    }
})

t.test('an accepted finding lists the other differences that it covers', async t => {
  const findings = [finding({ lines: ['x is missing', 'z is missing'] })]
  t.match(
    formatReportText(report({ findings }, { accepted: ['missing:x'] })),
    'Accepted findings\n  missing:x; z is missing\n'
  )
})

t.test('a pass names the limits of simulated pods and of its waits', async t => {
  t.match(report().notTried.join(), /Secrets and ConfigMaps .*35s of idle time/)
  const { notTried } = report({}, { hasRealContainers: true, patienceMs: 20_000 })
  t.notMatch(notTried.join(), 'Secrets')
  t.match(notTried.join(), 'than 20s of idle time')
})

t.test('there is no verdict if failed calls may explain a difference', async t => {
  t.equal(report({ findings: [finding({ verdict: 'note', isBlocked: true })] }).result, 'error')
})

t.test('an exploration with a broken mock can fail, but cannot pass', async t => {
  const doubts = ['the mock crashes']
  t.hasStrict(report({ doubts }), { result: 'error', doubts })
  t.equal(report({ doubts, findings: [finding()] }).result, 'failed')
  t.equal(report({ doubts }, { selection: 'list' }).result, 'passed')
})

t.test('the verdict names the parts of the project that were skipped', async t => {
  const skipped = ['the webhooks', 'the sample a']
  t.match(
    formatReportText({ ...report(), skipped }),
    /^passed: no findings; skipped the webhooks, the sample a \(1.0s\)$/m
  )
})
