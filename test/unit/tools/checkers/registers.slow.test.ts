// Compares the register checker with a brute-force one that tries every order. It also tests limits and shrinking.

import t from 'tap'
import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  checkRegisters,
  type RegisterOperation,
  searchRegister,
  shrinkRegisters
} from '../../../../lib/tools/checkers/index.js'

/** Tries every order that respects real time. */
function isLinearizable(operations: readonly RegisterOperation[]): boolean {
  const all = operations.filter(
    ({ outcome, kind }) => outcome !== 'failed' && !(outcome === 'unknown' && kind === 'read')
  )
  const search = (remaining: readonly RegisterOperation[], state: string | null): boolean => {
    if (remaining.every(({ outcome }) => outcome === 'unknown')) return true
    const firstReturn = Math.min(...remaining.map(({ returnedUs }) => returnedUs))
    return remaining.some(next => {
      if (next.invokedUs > firstReturn) return false
      const rest = remaining.filter(other => other !== next)
      if (next.kind === 'read') return state === next.value && search(rest, state)
      if (next.kind === 'write') return search(rest, next.value)
      if (next.outcome === 'differed') return state !== next.expected && search(rest, state)
      return state === next.expected && search(rest, next.value)
    })
  }
  return search(all, null)
}

/**
 * Generates concurrent register operations. Each read returns the correct value with probability
 * `correctReadProbability`, and otherwise a random one.
 */
function randomOperations(random: Random, count: number, correctReadProbability: number): RegisterOperation[] {
  let state: string | null = null
  const value = (): string => String(integerBelow(random, 3))
  return Array.from({ length: count }, (_, index) => {
    const point = index * 10
    const invokedUs = Math.max(0, point - integerBelow(random, 40))
    const kind = (['read', 'read', 'write', 'cas'] as const)[integerBelow(random, 4)] as RegisterOperation['kind']
    const isLost = kind !== 'read' && random() < 0.2
    const returnedUs = isLost ? Number.POSITIVE_INFINITY : point + 1 + integerBelow(random, 40)
    const expected = kind === 'cas' ? value() : null
    const takesEffect = !isLost || random() < 0.5
    const swaps = kind === 'cas' && state === expected
    const newValue = value()
    const read = random() < correctReadProbability ? state : value()
    if (takesEffect && (kind === 'write' || swaps)) state = newValue
    const outcome = isLost ? 'unknown' : kind === 'cas' && !swaps ? (random() < 0.5 ? 'differed' : 'failed') : 'ok'
    return {
      client: `p${index}`,
      key: 'x',
      invokedUs,
      returnedUs,
      kind,
      value: kind === 'read' ? read : newValue,
      expected,
      outcome
    }
  })
}

t.test('the checker agrees with a brute-force search on valid and invalid histories', async t => {
  const counts = { passed: 0, violated: 0 }
  const disagreeing: number[] = []
  for (let seed = 0; seed < 3000; seed++) {
    const random = seededRandom(seed)
    const operations = randomOperations(random, 4 + integerBelow(random, 6), random() < 0.5 ? 1 : 0.7)
    const { verdict } = searchRegister(operations, null)
    const expectedVerdict = isLinearizable(operations) ? 'passed' : 'violated'
    counts[expectedVerdict]++
    if (verdict !== expectedVerdict) disagreeing.push(seed)
  }
  t.strictSame(disagreeing, [], 'no seed gives different verdicts')
  t.ok(counts.passed > 300 && counts.violated > 300, JSON.stringify(counts))
})

t.test('a shrunk invalid history is still not linearizable', async t => {
  let shrunk = 0
  for (let seed = 0; seed < 400; seed++) {
    const operations = randomOperations(seededRandom(seed), 10, 0.7)
    const history = { kind: 'register', initial: null, operations } as const
    if (isLinearizable(operations)) continue
    const smallest = shrinkRegisters(history)
    t.notOk(isLinearizable(smallest.operations), `seed ${seed}`)
    if (smallest.operations.length < operations.length) shrunk++
  }
  t.ok(shrunk > 50, `more than 50 histories became smaller (got ${shrunk})`)
})

t.test(
  'the register checker passes a long history, and gives up on a highly concurrent one at its search limit',
  async t => {
    const long = randomOperations(seededRandom(7), 20_000, 1).map(operation => ({
      ...operation,
      outcome: operation.outcome
    }))
    t.equal(searchRegister(long, null).verdict, 'passed')
    // Many concurrent writes and swaps are followed by an impossible read, so the search would have to try every order.
    const base = { client: 'p', key: 'x', expected: null, outcome: 'ok' } as const
    const hard: RegisterOperation[] = []
    for (let index = 0; index < 24; index++) {
      hard.push({ ...base, kind: 'write', value: `${index}`, invokedUs: index, returnedUs: 1000 + index })
      hard.push({
        ...base,
        kind: 'cas',
        expected: `${index}`,
        value: `${(index * 7 + 5) % 24}`,
        invokedUs: index,
        returnedUs: 1000 + index
      })
    }
    hard.push({ ...base, kind: 'read', value: 'never', invokedUs: 2000, returnedUs: 2001 })
    const { violations, unknown } = checkRegisters({ kind: 'register', initial: null, operations: hard }, 20_000)
    t.strictSame(violations, [])
    t.match(unknown, /gave up after 20000 steps/)
  }
)
