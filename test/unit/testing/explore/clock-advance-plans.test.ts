// Tests the plans that need the cluster's clock, and what counts as an anomaly while time passes in an idle cluster.

import t from 'tap'
import {
  findAnomalies,
  findWaitEndMs,
  generatePlans,
  learnReference,
  outlineOf,
  type Plan,
  type Reference,
  realTimeNotices
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

function buildRun(whileIdle?: (s: RunScript) => void, step = {}) {
  const s = new RunScript()
  s.step('start')
  s.step('create', step)
  s.user.put('Widget web')
  s.operator.put('ConfigMap web', { data: { count: '0' } })
  s.kubernetes.put('Pod web-0')
  s.operator.put('Pod setup', { status: { phase: 'Succeeded' } })
  s.operator.put('Job setup')
  if (whileIdle === undefined) return s.run()
  s.fire()
  whileIdle(s)
  return s.run({ kind: 'rest', step: 'create' })
}

const reference = learnReference([buildRun(), buildRun(), buildRun()]) as Reference
const writes = (times: number) => (s: RunScript) => {
  for (let count = 1; count <= times; count++) s.operator.put('ConfigMap web', { data: { count: `${count}` } })
}

t.test('write loops, restarts and deletions in an idle cluster are anomalies', async t => {
  const rows: [name: string, atRest: (s: RunScript) => void, title: string | undefined, step?: object][] = [
    ['a loop', writes(11), 'ConfigMap default/web is written in a loop while nothing changes'],
    ['a restart', s => s.kubernetes.replace('Pod web-0'), 'Pod default/web-0 restarts while nothing changes'],
    ['a deletion', s => s.operator.remove('ConfigMap web'), 'ConfigMap default/web disappears while nothing changes'],
    ['a few writes', writes(10), undefined],
    ['a daily write for a month', writes(30), undefined, { ms: 30 * 86_400_000 }],
    ['a backup', s => s.operator.put('Secret backup'), undefined],
    ['finished work is cleaned up', s => ['Job setup', 'Pod setup'].map(s.operator.remove), undefined]
  ]
  for (const [name, whileIdle, title, step] of rows)
    t.strictSame(
      findAnomalies(reference, buildRun(whileIdle, step)).map(anomaly => [anomaly.leads[0].title, anomaly.isNote]),
      title === undefined ? [] : [[title, false]],
      name
    )
})

t.test('a write loop that changes only the status subresource is reported only as a note', async t => {
  const run = buildRun(writes(11))
  for (const request of run.steps[1]?.requests.slice(-11) ?? []) Object.assign(request, { subresource: 'status' })
  t.strictSame(
    findAnomalies(reference, run).map(({ isNote }) => isNote),
    [true]
  )
})

t.test(
  'during the `silent` fault, an operator panic counts as a crash, but an exit after losing leadership does not',
  async t => {
    const oraclesOf = (output: string) => {
      const exits = [{ step: 'create', user: 'operator', code: 1, signal: null, output }]
      const run = buildRun(() => undefined)
      return findAnomalies(reference, { ...run, exits, plan: { ...(run.plan as Plan), kind: 'silent' } }).map(
        ({ leads }) => leads[0].oracle
      )
    }
    t.strictSame([oraclesOf('leader election lost'), oraclesOf('panic: nil map')], [[], ['crash']])
  }
)

t.test(
  'an operator that uses real time gets a notice in the report instead of a plan that advances the clock',
  async t => {
    const runsWithClock = reference.runs.map(run => ({ ...run, followsClock: true as const }))
    const idlePlansOf = (runs: Reference['runs']) =>
      generatePlans(outlineOf(reference, runs)).filter(({ kind }) => kind === 'rest')
    t.match(idlePlansOf(runsWithClock), [{ id: 'rest:create' }])
    t.strictSame(idlePlansOf(reference.runs), [])
    t.match(realTimeNotices(reference.runs, undefined), [/keeps real time/])
    t.strictSame([realTimeNotices(runsWithClock, undefined), realTimeNotices(reference.runs, false)], [[], []])
  }
)

t.test('time is advanced exactly to the end of a wait', async t => {
  t.strictSame(
    [findWaitEndMs(ms => ms >= 4_000, 65_000), findWaitEndMs(() => false, 65_000), findWaitEndMs(() => true, 65_000)],
    [4_000, 65_000, 1]
  )
})
