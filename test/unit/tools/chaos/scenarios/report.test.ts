// Tests the text, the page and the JUnit report of the standard scenarios.

import t from 'tap'
import { judgeExperiment, rejectedReport } from '../../../../../lib/tools/chaos/experiment/index.js'
import {
  formatScenariosJunit,
  scenarioResultOf,
  scenariosHtml,
  scenariosReportOf,
  scenariosText
} from '../../../../../lib/tools/chaos/scenarios/index.js'

const cause = (id, name, failedCalls = 0, more = {}) => ({
  id,
  subject: `deployment/${name}`,
  text: `The ${id} of deployment/${name}.`,
  isAvoidable: true,
  failedCalls,
  ...more
})

function run(name, ...causes) {
  const failedCalls = causes.reduce((sum, each) => sum + each.failedCalls, 0)
  const report = {
    ...rejectedReport({ file: name, host: 'simulator', seed: 1 }, ''),
    result: 'failed',
    errors: [],
    checks: [{ group: 'diagnosis', name: 'diagnosis', result: 'failed', tookMs: 0 }],
    probes: [],
    diagnosis: { causes, recoveryMs: 17_000 }
  }
  const result = scenarioResultOf(name, judgeExperiment(report, { acceptedIds: [], replay: 'again' }))
  return { ...result, calls: 1_913, failedCalls, clusterLongestOutageMs: 43_000 }
}

const patch = { description: 'Run two.', result: 'The outage falls from 41s to none.', isOffered: true }
const outcome = {
  scenarios: [
    run('drain', cause('one-replica', 'web', 311, { outageMs: 41_000, atMs: 0 }), cause('one-replica', 'db', 127)),
    run('rollout', cause('traffic-after-stopping', 'web', 19), cause('rollout-stuck', 'db'), {
      ...cause('node-detection', '', 53),
      isAvoidable: false
    })
  ],
  additions: new Map([['one-replica:deployment/web', { patch }]]),
  startupCauses: [],
  assumptions: ['The cluster has 6 nodes.'],
  warnings: ['The images were only simulated.'],
  errors: [],
  tookMs: 29_000
}

const reportOf = (more = {}, acceptedIds = []) =>
  scenariosReportOf({ ...outcome, ...more }, { acceptedIds, replay: 'again' })
const formatTable = (head, rows) => [head, ...rows].map(cells => cells.join(' | ')).join('\n')
const textOf = (report, isVerbose = false) => scenariosText(report, { width: 80, isVerbose, formatTable })

t.test('the text begins with the important findings, and gives each ordinary kind one line', async t => {
  t.strictSame(textOf(reportOf()).split('\n'), [
    'FINDING 1  The rollout-stuck of deployment/db.',
    '  evidence seen in rollout',
    '  id       rollout-stuck:deployment/db',
    '  replay   again',
    '',
    'Other findings (an id is KIND:OBJECT, and * marks those with a patch)',
    '- one-replica: A Service fails with its only pod. deployment/web*, deployment/db',
    '- traffic-after-stopping: Pods stop too early without a preStop sleep.',
    '  deployment/web',
    '',
    'Assumptions',
    '- The cluster has 6 nodes.',
    'Limits of this run',
    '- The images were only simulated.',
    '',
    'To fail only on new findings, use --write-accept FILE, and then --accept FILE.',
    'FAILED: 2 of 2 scenarios with 4 findings after 29s'
  ])
})

t.test('a cause that keeps the application from starting is important, whatever its kind', async t => {
  t.match(
    textOf(reportOf({ scenarios: [], startupCauses: [cause('liveness-probe', 'web')] })),
    /^FINDING 1 {2}The liveness-probe/
  )
})

t.test('the page and the full text have the same numbers, and the short text has no others', async t => {
  const numbersOf = text => [...new Set(text.replace(/FINDING \d+/g, '').match(/\d[\w.]*\w|\d/g))].sort()
  const report = reportOf()
  // The page goes on with a section for each run.
  const [, page] = /<body>(.*?)<section>/s.exec(scenariosHtml('app', report))
  const numbers = numbersOf(page.replace(/<.*?>|&#\d+;/g, ' '))
  t.strictSame(numbersOf(textOf(report, true)), numbers)
  t.match(numbers, ['127', '17s', '19', '1913'])
  for (const number of numbersOf(textOf(report))) t.ok(numbers.includes(number), number)
})

t.test('an interrupted run says in every format that it was cut short, even if it has findings', async t => {
  const formats = report => [
    textOf(report),
    textOf(report, true),
    scenariosHtml('app', report),
    formatScenariosJunit('app', report)
  ]
  const interrupted = reportOf({ isInterrupted: true })
  for (const text of formats(interrupted)) t.match(text, /cut short/)
  for (const text of formats(reportOf())) t.notMatch(text, /cut short/)
  t.hasStrict(interrupted, { isInterrupted: true, result: 'failed' })
})

t.test('JUnit has a finding that no scenario showed, next to failed scenarios', async t => {
  const account = {
    findings: [{ id: 'dead:service/a', title: 'It is dead.', evidence: [] }],
    untested: [],
    objects: []
  }
  t.match(formatScenariosJunit('app', reportOf({ account })), /failures="3".*dead:service\/a/s)
})

t.test('every format says what was not tested, with or without findings', async t => {
  const account = {
    findings: [],
    untested: [{ id: 'untested:deployment/idle', title: 'It has no pod.', evidence: [] }],
    objects: []
  }
  const [drain] = outcome.scenarios
  const otherRuns = [{ ...drain.report, errors: ['first-text'], warnings: ['drain-2: second-text'] }]
  for (const [scenarios, texts] of [
    [[], ['No scenario ran.']],
    [[{ ...drain, otherRuns }], ['first-text', 'second-text']]
  ]) {
    const report = reportOf({ account, scenarios })
    const formats = [
      textOf(report),
      textOf(report, true),
      scenariosHtml('app', report),
      formatScenariosJunit('app', report)
    ]
    for (const text of [...formats, JSON.stringify(report)])
      for (const expected of ['untested:deployment/idle', ...outcome.assumptions, ...outcome.warnings, ...texts])
        t.match(text, expected)
  }
})

t.test('an outage is only a lower bound if its run skipped time', async t => {
  const skipping = cause('one-replica', 'web', 75, { outageMs: 7_400, atMs: 0, hasSkippedTime: true })
  t.match(textOf(reportOf({ scenarios: [run('node-lost', skipping)] }), true), 'an outage of at least 7.4s')
})
