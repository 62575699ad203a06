// Tests the API checkers on small histories that each violate one guarantee, and then on a model API server with and without bugs.

import t from 'tap'
import { type ApiHistory, type ApiOperation, type ApiOutcome, apiGuarantees, checkApi, violationPage } from '../../lib/checkers/index.js'
import { cases, lost, type Op, prefix } from './api-cases.js'
import { type ApiFault, apiFaults, runModel } from './api-model.js'

function operations(ops: readonly Op[]): ApiOperation[] {
  return ops.map(([verb, name, invokedUs, to, result, more], at) => {
    const outcome: ApiOutcome = 'key' in result ? { kind: 'object', state: result } : result
    const returnedUs = outcome === lost ? Number.POSITIVE_INFINITY : to
    const mark = verb === 'get' || verb === 'list' || verb === 'delete' ? {} : { mark: String(at + 1) }
    return { id: at + 1, client: 'c', verb, key: `${prefix}${name}`, ...mark, ...more, invokedUs, returnedUs, outcome }
  })
}

t.test('each invalid history violates its expected guarantee, and valid histories violate none', async t => {
  for (const { name, ops = [], sessions = [], broken, store } of cases) {
    const changes = store?.map(one =>
      Array.isArray(one)
        ? { key: one[0] as string, revision: one[1] as number, state: undefined }
        : { key: one.key, revision: one.revision, state: one }
    )
    const history: ApiHistory = {
      operations: operations(ops),
      sessions,
      store: changes === undefined ? undefined : { resources: new Set(['configmaps']), changes },
      written: [prefix],
      lived: []
    }
    const violations = checkApi(history, true)
    if (broken === undefined) {
      t.strictSame(violations, [], name)
      continue
    }
    t.ok(
      violations.some(({ guarantee }) => guarantee === broken),
      `${name}: ${JSON.stringify(violations)}`
    )
    t.match(violationPage({ title: name, violations, history }), / marked/, 'the HTML report highlights the offending operations')
  }
})

t.test('every API guarantee has a history that violates it', async t => {
  const broken = new Set(cases.map(one => one.broken))
  for (const guarantee of Object.values(apiGuarantees)) t.ok(broken.has(guarantee), guarantee)
})

t.test('a correct server violates no guarantee, with or without the history of its store', async t => {
  let operations = 0
  for (let seed = 1; seed <= 60; seed++) {
    for (const withStore of [true, false]) {
      const { violations, exercised } = runModel(seed, undefined, withStore)
      t.strictSame(violations, [], `seed ${seed}${withStore ? '' : ' without the store'}`)
      operations += exercised.operations
    }
  }
  t.ok(operations > 10_000, `more than 10,000 operations were checked (got ${operations})`)
})

t.test('the checker detects each planted server bug', async t => {
  for (const fault of Object.keys(apiFaults) as ApiFault[]) {
    for (const withStore of [true, false]) {
      let found = 0
      const guarantees = new Set<string>()
      for (let seed = 1; seed <= 20 && !guarantees.has(apiFaults[fault]); seed++) {
        const { violations } = runModel(seed, fault, withStore)
        if (violations.length > 0) found++
        for (const { guarantee } of violations) guarantees.add(guarantee)
      }
      t.ok(found > 0, `${fault}${withStore ? '' : ' without the store'}: ${found} seeds: ${[...guarantees].join('; ')}`)
      t.ok(guarantees.has(apiFaults[fault]), `the bug "${fault}" violates "${apiFaults[fault]}" (reported: ${[...guarantees].join('; ')})`)
    }
  }
})
