// Tests that the field comparison has the coverage that it claims, and that a failing trial is shrunk.

import t from 'tap'
import { areEquivalent } from '../difference.js'
import { fieldTrials, titleOf } from './generate-trials.js'
import { valueAt } from './schema-fields.js'
import { shrink } from './shrink-failing-trial.js'

const trials = [1, 2, 3].flatMap(seed => fieldTrials({ seed, kind: undefined, field: undefined, isExhaustive: false }))

/**
 * Groups the trials by `keyOf`, and returns the keys of the groups that have fewer distinct steps than `countOf`
 * requires.
 */
function incomplete(keyOf, stepOf, countOf): string[] {
  const seen = new Map()
  for (const trial of trials) {
    const key = keyOf(trial)
    if (!seen.has(key)) seen.set(key, { steps: new Set(), count: countOf(trial) })
    for (const step of trial.steps) seen.get(key).steps.add(stepOf(step))
  }
  return [...seen].filter(([, { steps, count }]) => steps.size < count).map(([key]) => key)
}

t.test('the API field tests generated from three seeds cover every kind of value, method and subresource', async t => {
  t.strictSame(
    trials
      .slice(0, 1000)
      .filter(({ sample, field }) => valueAt(sample, field.path) === undefined)
      .map(titleOf),
    [],
    'every sample contains the field under test'
  )
  const table = [
    [titleOf, step => step.value, () => 5],
    [titleOf, step => step.subresource, trial => trial.subject.subresources.length],
    [trial => trial.field.declaration, step => `${step.value} ${step.method}`, () => 30]
  ]
  for (const row of table) t.strictSame(incomplete(...row), [])
})

t.test('a failing API field test shrinks to the steps and fields that reproduce the failure', async t => {
  const trial = {
    field: { path: ['spec', 'a'] },
    sample: { spec: { a: 1, b: 1, c: 1 }, status: {} },
    steps: [1, 2, 3, 4, 5, 6]
  }
  const { steps, sample } = await shrink(
    trial,
    async candidate => candidate.steps.includes(2) && candidate.sample.spec.c === 1
  )
  t.strictSame([steps, sample], [[2, 6], { spec: { a: 1, c: 1 } }])
})

t.test('the fast comparison ignores only server-generated values', async t => {
  t.ok(areEquivalent({ metadata: { resourceVersion: '1' } }, { metadata: { resourceVersion: '2' } }))
  for (const other of [{}, { a: null }, { a: [] }, { a: { b: 1 } }])
    t.notOk(areEquivalent({ a: {} }, other), JSON.stringify(other))
})
