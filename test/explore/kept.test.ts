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

t.test('it holds only while the state, the masks and the plans are the same', async t => {
  t.ok(holdsFor({}, true))
  t.notOk(holdsFor({ size: '2' }, false), 'another state')
  t.notOk(holdsFor({ token: 'fixed' }, false), 'a masked value is no longer random')
  t.notOk(holdsFor({ writesTwice: true }, true), 'a new write would get no plan')
  t.ok(holdsFor({ writesTwice: true }, false), 'which does not matter to a replay')
})

t.test('one run is enough only for a replay without random values', async t => {
  const plain = learn([1, 2, 3].map(() => played({ token: 'fixed' }))).reference
  t.strictSame([controlsNeeded(plain, false), controlsNeeded(plain, true), controlsNeeded(reference, false)], [1, 2, 2])
})

t.test('a run with an alarm is not kept', async t => {
  const runs = [played(), played(), played()]
  t.strictSame(runsToKeep(learn([...runs, played({ log: 'panic: oops' })]).reference), runs)
})
