// Tests the results, errors and costs of the CEL list functions of Kubernetes 1.35, and that none of them can exhaust
// memory.

import t from 'tap'
import { compileRule } from '../../../../lib/kubernetes/cel/index.js'
import { gatesOf } from '../../../../lib/kubernetes/feature-gates/index.js'

const gates = gatesOf({ kubernetesVersion: '1.35' })
const schema = { type: 'array', maxItems: 10, items: { type: 'integer' } }
const budget = 10_000_000

function evaluate(rule: string) {
  const result = compileRule({ schema, rule: { rule }, gates })
  if (!result.ok) return { outcome: result.errors[0]?.message }
  const evaluation = result.rule.evaluate({ self: [3, 1, 3], budget })
  return { outcome: evaluation.error?.message ?? 'holds', costs: [result.rule.costMax, budget - evaluation.budget] }
}

t.test('the list functions return the expected results and errors', async t => {
  for (const [rule, expected = 'holds'] of [
    ['self.sort() == [1, 3, 3] && self.distinct() == [3, 1] && self.slice(1, 3).reverse() == [3, 1] && self[0] == 3'],
    [
      '["bb", "c", "a"].sortBy(x, size(x)) == ["c", "a", "bb"] && [[2, 9], [3]].sortBy(l, l.sortBy(x, -x)[0])[0] == [3]'
    ],
    [
      '[[1], [], [2]].flatten() == [1, 2] && [[[1]]].flatten(2) == [1] && lists.range(2) == [0, 1] && lists.range(-1) == []'
    ],
    ['self.slice(-1, 0) == []', 'negative indexes not supported'],
    ['self.slice(2, 1) == []', 'start index must be less than or equal to end index'],
    ['self.flatten(-1) == []', 'level must be non-negative'],
    ['[dyn(1), dyn("a")].sort() == []', 'list elements must have the same type'],
    ['dyn([[1]]).sort() == []', 'list elements must be comparable'],
    ['"a".sortBy(x, x) == []', 'sortBy can only be applied to a list'],
    ['lists.range(9000000000) == []', 'cost limit exceeded'],
    ['lists.range(9000).distinct() == []', 'cost limit exceeded'],
    ['[lists.range(9000)].all(l, l.map(x, l).flatten() == [])', 'cost limit exceeded']
  ] as const)
    t.match(evaluate(rule).outcome, expected, rule)
})

t.test('the list functions have the expected estimated and actual costs', async t => {
  const table = {
    'sort()': [214, 32],
    'distinct()': [214, 32],
    'reverse()': [24, 17],
    'slice(1, 3)': [16, 16],
    'flatten(2)': [34, 20]
  }
  for (const [call, costs] of Object.entries(table)) t.strictSame(evaluate(`size(self.${call}) > 0`).costs, costs, call)
})
