// Tests how the anomalies of update plans are confirmed and grouped, with scripted runs instead of clusters.

import t from 'tap'
import { learnReference } from '../../../lib/testing/explore/analysis/index.js'
import { UpdateTrials } from '../../../lib/testing/explore/runner/updates/update-trials.js'
import { RunScript } from './explore/fake-run-builder.js'

function runOf(created: string, updated?: object) {
  const script = new RunScript()
  script.step('start')
  script.step('create')
  script.user.put('Widget web')
  script.operator.put('ConfigMap web', { data: { key: created } })
  if (updated !== undefined) script.step('update')
  if (updated !== undefined && Object.keys(updated).length > 0) script.operator.put('ConfigMap web', updated)
  return script.run()
}

const reference = learnReference([1, 2, 3].map(() => runOf('old')))
const ignores = {}
const touches = { data: { key: 'old' } }
const applies = { data: { key: 'new' } }

/**
 * Returns the findings of `explore` for some update plans. Each argument stands for one plan, and lists what the
 * operator writes in the plan's first run and in its repetition, if any.
 */
async function findingsOf(...plans: object[][]): Promise<string[]> {
  const run = async (spec: () => any) => {
    const [{ name }] = spec().route.steps
    if (name === 'sample') return runOf('old')
    return name === 'fresh' ? runOf('new') : runOf('old', plans[Number(name)].shift())
  }
  const trials = new UpdateTrials(
    { trials: { reference, setReferenceErrors() {} }, updateTimeoutMs: 1, confirmTimeoutFor: () => 2, run },
    [{ name: 'sample', run() {} }]
  )
  await Promise.all(
    plans.map(async (_, at) => {
      const routes = {
        fresh: [{ name: 'fresh' }],
        updated: [{ name: String(at) }],
        steps: { update: 'update', fresh: 'create' }
      }
      const plan: any = { id: `field:${at}`, text: '', step: 'create', field: `.f${at}`, routes: () => routes }
      await trials.confirmAnomalies(plan, await trials.runPlan(plan))
    })
  )
  t.strictSame(plans.flat(), [], 'every scripted run is used')
  return trials.findings.map(({ verdict, change, otherPlans }) => [verdict, change?.id, ...otherPlans].join(' '))
}

t.strictSame(await findingsOf([applies]), [], 'a correct update is not repeated')
t.strictSame(
  await findingsOf([ignores, ignores], [ignores]),
  ['finding field:0 field:1'],
  'plans with the same cause are confirmed only once'
)
t.strictSame(
  await findingsOf([ignores, ignores], [touches]),
  ['finding field:0 field:1'],
  'symptoms with the same id form one finding'
)
t.strictSame(await findingsOf([ignores, applies]), ['note field:0'], 'an anomaly that does not recur becomes a note')
t.strictSame(
  await findingsOf([ignores, applies], [ignores, ignores]),
  ['finding field:1', 'note field:0'],
  "an anomaly that does not recur does not hide another plan's finding"
)
