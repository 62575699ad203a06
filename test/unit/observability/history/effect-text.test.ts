// Tests how a tree of effects is cut to one screen.

import t from 'tap'
import { formatEffects } from '../../../../lib/observability/history/why/effect-text.js'

const effect = (kind, text, effects = [], fields = {}) => ({
  type: 'write',
  timeMs: 0,
  count: 2,
  objects: [`${kind}/default/a`],
  text,
  effects,
  ...fields
})
const secrets = (count, fields = {}) =>
  Array.from({ length: count }, (_, index) => effect('Secret', `Change ${index}.`, [], fields))
const linesOf = (effects, { waiting = [], isComplete = false } = {}) =>
  formatEffects({ origins: [effect('Node', 'Origin.', effects)], waiting } as never, { isComplete }).split('\n')

t.test('the branches continue beside wrapped lines', async t => {
  const long = `${'word '.repeat(15)}end.`
  const effects = [
    effect('Pod', long, secrets(1, { otherFaults: ['cut-2'] })),
    effect('Pod', 'B.', [], { reason: 'C' })
  ]
  t.strictSame(linesOf(effects), [
    '00:00:00  Origin.',
    `00:00:00  ├ ${'word '.repeat(13).trim()}`,
    '          │ │ word word end.',
    '00:00:00  │ └ Change 0. (also caused by cut-2)',
    '00:00:00  └ B, because C.'
  ])
})

t.test('reasons are left out before changes', async t => {
  const lines = linesOf(secrets(20, { reason: 'long '.repeat(20) }))
  t.equal(lines.length, 21)
  t.notMatch(lines.join(), /because|--all/)
})

t.test('a pod keeps its line and that of its cause, and the rest is counted', async t => {
  const effects = [...secrets(40), effect('ConfigMap', 'Cause.', [effect('Pod', 'Pod.')])]
  const lines = linesOf(effects)
  t.equal(lines.length, 22)
  t.strictSame(lines.slice(-3), ['00:00:00  └ Cause.', '00:00:00    └ Pod.', '`--all` shows 44 more changes: Secret.'])
  t.equal(linesOf(effects, { isComplete: true }).length, 43)
})

t.test('waits share the screen with the tree, and the rest is counted', async t => {
  const waiting = Array.from({ length: 30 }, (_, index) => ({ text: `Wait ${index}.`, objects: ['a', 'b'] }))
  const lines = linesOf(secrets(40), { waiting })
  t.equal(lines.length, 22)
  t.equal(lines.at(-6), 'Still waiting because of this (`--all` shows 50 more objects):')
})
