// Tests when a reference from an earlier exploration may be used again.

import t from 'tap'
import { controlsNeeded, isCurrent, learn, runsToKeep } from '../../lib/explore/analysis/index.js'
import { Script } from './scripted-run.js'

function played({ token = '', size = '1', writesTwice = false, log = '' } = {}) {
  const script = new Script()
  script.step('start')
  script.step('create')
  script.user.put('Widget web')
  if (writesTwice) script.operator.put('ConfigMap web')
  script.operator.put('ConfigMap web', { data: { size, token: token || script.word() } })
  script.facts.log = log
  return script.run()
}

const { reference } = learn([played(), played(), played()])
const holdsFor = (change: object, comparesPlans: boolean) => isCurrent(reference, [played(change), played(change)], comparesPlans)

t.test('a cached reference is valid only while the state, masks and plans are unchanged', async t => {
  t.ok(holdsFor({}, true))
  t.notOk(holdsFor({ size: '2' }, false), 'a different state invalidates the reference')
  t.notOk(holdsFor({ token: 'fixed' }, false), 'a masked value that is no longer random invalidates the reference')
  t.notOk(holdsFor({ writesTwice: true }, true), 'a new write invalidates the reference, because it would get no plan')
  t.ok(holdsFor({ writesTwice: true }, false), 'a new write does not matter for a replay')
})

t.test('one control run is enough only for a replay without random values', async t => {
  const plain = learn([1, 2, 3].map(() => played({ token: 'fixed' }))).reference
  t.strictSame([controlsNeeded(plain, false), controlsNeeded(plain, true), controlsNeeded(reference, false)], [1, 2, 2])
})

t.test('a run with an anomaly is not cached', async t => {
  const runs = [played(), played(), played()]
  t.strictSame(runsToKeep(learn([...runs, played({ log: 'panic: oops' })]).reference), runs)
})
