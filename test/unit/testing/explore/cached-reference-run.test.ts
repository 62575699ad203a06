// Tests when a reference from an earlier exploration may be used again.

import t from 'tap'
import {
  cacheableRuns,
  controlRunsNeeded,
  isReferenceCurrent,
  learnReference
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

function buildRun({ token = '', size = '1', writesTwice = false, log = '' } = {}) {
  const script = new RunScript()
  script.step('start')
  script.step('create')
  script.user.put('Widget web')
  if (writesTwice) script.operator.put('ConfigMap web')
  script.operator.put('ConfigMap web', { data: { size, token: token || script.randomSuffix() } })
  script.facts.log = log
  return script.run()
}

const reference = learnReference([buildRun(), buildRun(), buildRun()])
const isValidFor = (change: object, comparesPlans: boolean) =>
  isReferenceCurrent(reference, [buildRun(change), buildRun(change)], comparesPlans)

t.test(
  'a change in the state, the random fields or the fault plans invalidates the cached fault-free runs',
  async t => {
    t.ok(isValidFor({}, true))
    t.notOk(isValidFor({ size: '2' }, false), 'a different state invalidates the reference')
    t.notOk(isValidFor({ token: 'fixed' }, false), 'a masked value that is no longer random invalidates the reference')
    t.notOk(
      isValidFor({ writesTwice: true }, true),
      'a new write invalidates the reference, because it would get no plan'
    )
    t.ok(isValidFor({ writesTwice: true }, false), 'a new write does not matter for a replay')
  }
)

t.test('validating the cache takes one run for a replay without random values, and two runs otherwise', async t => {
  const plain = learnReference([1, 2, 3].map(() => buildRun({ token: 'fixed' })))
  t.strictSame(
    [controlRunsNeeded(plain, false), controlRunsNeeded(plain, true), controlRunsNeeded(reference, false)],
    [1, 2, 2]
  )
})

t.test('a run with an anomaly is not cached', async t => {
  const runs = [buildRun(), buildRun(), buildRun()]
  t.strictSame(cacheableRuns(learnReference([...runs, buildRun({ log: 'panic: oops' })])), runs)
})
