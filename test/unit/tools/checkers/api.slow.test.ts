// Tests the API checkers on small valid and invalid histories, and then on a model API server with and without bugs.

import t from 'tap'
import {
  type ApiHistory,
  type ApiOperation,
  type ApiOutcome,
  apiGuarantees,
  checkApi,
  renderViolationReport
} from '../../../../lib/tools/checkers/index.js'
import { isLong } from '../../../support/long.js'
import { cases, lost, type Op, prefix } from './api-cases.js'
import { type ApiBug, apiBugs, runModel } from './api-model.js'

function operations(ops: readonly Op[]): ApiOperation[] {
  return ops.map(([verb, name, invokedUs, to, result, overrides], index) => {
    const outcome: ApiOutcome = 'key' in result ? { kind: 'object', state: result } : result
    const returnedUs = outcome === lost ? Number.POSITIVE_INFINITY : to
    const mark = verb === 'get' || verb === 'list' || verb === 'delete' ? {} : { mark: String(index + 1) }
    return {
      id: index + 1,
      client: 'c',
      verb,
      key: `${prefix}${name}`,
      ...mark,
      ...overrides,
      invokedUs,
      returnedUs,
      outcome
    }
  })
}

t.test('each invalid history violates its expected guarantee, and valid histories violate none', async t => {
  for (const { name, ops = [], sessions = [], violates, store } of cases) {
    const changes = store?.map(entry =>
      Array.isArray(entry)
        ? { key: entry[0] as string, revision: entry[1] as number, state: undefined }
        : { key: entry.key, revision: entry.revision, state: entry }
    )
    const history: ApiHistory = {
      operations: operations(ops),
      sessions,
      store: changes === undefined ? undefined : { resources: new Set(['configmaps']), changes },
      written: [prefix],
      lived: []
    }
    const violations = checkApi(history, true)
    if (violates === undefined) {
      t.strictSame(violations, [], name)
      continue
    }
    t.ok(
      violations.some(({ guarantee }) => guarantee === violates),
      `${name}: ${JSON.stringify(violations)}`
    )
    t.match(
      renderViolationReport({ title: name, violations, history }),
      / marked/,
      'the HTML report highlights the offending operations'
    )
  }
})

t.test('every API guarantee has a history that violates it', async t => {
  const violates = new Set(cases.map(entry => entry.violates))
  for (const guarantee of Object.values(apiGuarantees)) t.ok(violates.has(guarantee), guarantee)
})

t.test('a correct server violates no guarantee, with or without the history of its store', async t => {
  const seeds = isLong ? 60 : 15
  let operations = 0
  for (let seed = 1; seed <= seeds; seed++) {
    for (const withStore of [true, false]) {
      const { violations, exercised } = runModel(seed, undefined, withStore)
      t.strictSame(violations, [], `seed ${seed}${withStore ? '' : ' without the store'}`)
      operations += exercised.operations
    }
  }
  t.ok(operations > 166 * seeds, `enough operations were checked (got ${operations})`)
})

t.test('the checker detects each planted server bug', async t => {
  for (const bug of Object.keys(apiBugs) as ApiBug[]) {
    for (const withStore of [true, false]) {
      let failingSeeds = 0
      const guarantees = new Set<string>()
      for (let seed = 1; seed <= 20 && !guarantees.has(apiBugs[bug]); seed++) {
        const { violations } = runModel(seed, bug, withStore)
        if (violations.length > 0) failingSeeds++
        for (const { guarantee } of violations) guarantees.add(guarantee)
      }
      t.ok(
        failingSeeds > 0,
        `${bug}${withStore ? '' : ' without the store'}: ${failingSeeds} seeds: ${[...guarantees].join('; ')}`
      )
      t.ok(
        guarantees.has(apiBugs[bug]),
        `the bug "${bug}" violates "${apiBugs[bug]}" (reported: ${[...guarantees].join('; ')})`
      )
    }
  }
})
