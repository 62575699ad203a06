// Tests the rule that tells a difference from noise.

import t from 'tap'
import { separationOf, significantLead } from '../../../../../lib/observability/history/compare/index.js'
import { seededRandom } from '../../../../../lib/runtime/std/index.js'

const never = Number.POSITIVE_INFINITY

t.test('a side leads by the runs that reach a value before those of the other side do', async t => {
  for (const [a, b, margin, lower, lead] of [
    [[1, 2, 3], [never, never, never], 0, 'A', 3],
    [[never, never, never], [never, 9, never], 0, 'B', 1],
    [[10, 9, 100], [20, 21, 22], 1, 'A', 2],
    [[10, 10, 10], [11, 11, 11], 1, 'A', 0],
    [[3, 2, 1], [1, 2, 3], 0, 'A', 0],
    [[never], [never], 0, 'A', 0]
  ])
    t.strictSame(separationOf({ a, b, margin }), { lower, lead }, `${a} against ${b}`)
})

t.test('equal sides reach the significant lead in about one of 100 comparisons', async t => {
  const random = seededRandom(1)
  const [runs, seriesCount, trials] = [30, 5, 2_000]
  const draw = () => Array.from({ length: runs }, random)
  const leads = Array.from({ length: trials }, () =>
    Math.max(...Array.from({ length: seriesCount }, () => separationOf({ a: draw(), b: draw(), margin: 0 }).lead))
  )
  const shareWith = lead => leads.filter(found => found >= lead).length / trials
  const lead = significantLead(runs, seriesCount)
  t.ok(shareWith(lead) <= 0.015, 'the rule is strict enough')
  t.ok(shareWith(lead - 2) > 0.015, 'it is not much stricter than that')
})

t.test('too few runs have no significant lead', async t => {
  t.strictSame([significantLead(4, 1), significantLead(5, 1), significantLead(5, 2)], [5, 5, 6])
})
