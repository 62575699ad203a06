// A bug in a loop affects whichever object the fault hits. That must be one finding, while two bugs must stay two.

import t from 'tap'
import {
  learnReference,
  mergeIntoFindings,
  type RecordedRun,
  type Reference
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

type Children = Record<string, object>
/** The kind of defect, followed by the key of the affected child. */
type Flaw = `${'missing' | 'left' | 'wrong-x' | 'wrong-y'} ${string}`

const spec = { users: ['alice', 'bob'], queues: [{ name: 'in' }, { name: 'out' }], mode: 'tls', store: 'key' }

function buildRun(children: Children, flaw?: Flaw): RecordedRun {
  const script = new RunScript()
  script.step('create')
  if (flaw !== undefined && !flaw.startsWith('left')) script.fire()
  for (const name of ['team-a', 'team-b']) script.user.put(`Namespace ${name}`, { metadata: { namespace: null } })
  script.user.put('Widget web', { spec })
  script.user.put('Widget team-b/shop', { spec })
  for (const [key, data] of Object.entries(children)) {
    const [x, y] = ['x', 'y'].map(field => (flaw === `wrong-${field} ${key}` ? btoa('wrong') : btoa('right')))
    if (flaw !== `missing ${key}`) script.operator.put(key, { data: { x, y, ...data } })
  }
  script.step('delete')
  if (flaw?.startsWith('left')) script.fire()
  for (const key of Object.keys(children)) if (script.get(key) && flaw !== `left ${key}`) script.operator.remove(key)
  return script.run(flaw && { id: flaw, kind: 'refuse', step: script.facts.fired.step })
}

/** Returns the flaws that are grouped into each finding. */
function groupFlaws(flaws: readonly Flaw[], data: Children = {}): string[][] {
  const children = { ...Object.fromEntries(flaws.map(flaw => [flaw.replace(/^\S+ /, ''), {}])), ...data }
  const reference = learnReference([buildRun(children), buildRun(children), buildRun(children)]) as Reference
  const trials = flaws.map(flaw => ({ first: buildRun(children, flaw), replays: [], controls: [] }))
  return mergeIntoFindings(reference, trials).map(({ plan, otherPlans }) => [plan.id, ...otherPlans])
}

const [a, b] = ['Secret team-a/copy', 'Secret team-b/copy']

t.test('the same bug in similar objects is reported as one finding', async t => {
  const rows: [name: string, flaws: Flaw[], data?: Children][] = [
    ['copies that are missing', [`missing ${a}`, `missing ${b}`, 'missing Secret copy']],
    ['copies that are left over', [`left ${a}`, `left ${b}`]],
    ['the same field of copies', [`wrong-x ${a}`, `wrong-x ${b}`]],
    ['copies with different values', [`missing ${a}`, `missing ${b}`], { [a]: { z: 'MQ==' }, [b]: { z: 'Mg==' } }],
    ['children of two objects in two namespaces', ['missing Secret web-conf', 'missing Secret team-b/shop-conf']],
    ['a namespace with the same name as the object', ['missing Secret web/web-conf', 'missing Secret team-a/web-conf']],
    ['one child for each item of a list', ['missing Secret web-alice', 'missing Secret web-bob']],
    ['one child for each named list item', ['left ConfigMap in-queue', 'left ConfigMap out-queue']],
    ['one child named after each namespace', ['missing Secret token-team-a', 'missing Secret token-team-b']],
    ['names with colons', ['wrong-x ConfigMap team-a/web:reader', 'wrong-x ConfigMap team-b/web:reader']]
  ]
  for (const [name, flaws, data] of rows) t.strictSame(groupFlaws(flaws, data), [flaws], name)
})

t.test('different bugs are reported as separate findings', async t => {
  const rows: [name: string, flaws: Flaw[], data?: Children][] = [
    ['one copy is missing, another left over', [`missing ${a}`, `left ${b}`]],
    ['different fields of the copies', [`wrong-x ${a}`, `wrong-y ${b}`]],
    ['different kinds', [`missing ${a}`, 'missing ConfigMap team-b/copy']],
    ['different names', [`missing ${a}`, 'missing Secret team-b/cert']],
    ['the same name with different fields', [`missing ${a}`, `missing ${b}`], { [b]: { z: 'MQ==' } }],
    ['names from spec values that are not in a list', ['missing Secret web-tls', 'missing Secret web-key']],
    ['items of two lists', ['missing Secret web-alice', 'missing Secret web-in']],
    ['a list item and a name that the operator chose', ['missing Secret web-alice', 'missing Secret web-admin']],
    ['different children of two list items', ['missing Secret alice-password', 'missing Secret bob-cert']],
    [
      'children of list items with different fields',
      ['missing Secret web-alice', 'missing Secret web-bob'],
      { 'Secret web-bob': { z: 'MQ==' } }
    ],
    ['list items that are only substrings of the names', ['missing Secret login', 'missing Secret logout']]
  ]
  for (const [name, flaws, data] of rows)
    t.strictSame(
      groupFlaws(flaws, data),
      flaws.map(flaw => [flaw]),
      name
    )
})

t.test('two bugs that each occur in two namespaces are grouped by bug', async t => {
  t.strictSame(groupFlaws([`missing ${a}`, `left ${a}`, `missing ${b}`, `left ${b}`]), [
    [`missing ${a}`, `missing ${b}`],
    [`left ${a}`, `left ${b}`]
  ])
})
