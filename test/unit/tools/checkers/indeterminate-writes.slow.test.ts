// Compares the checker's search over indeterminate writes with a brute-force search that tries every assignment.

import t from 'tap'
import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import type { StoreCompare, StoreKeyValue, StoreOp, StoreTxn } from '../../../../lib/store/storage/index.js'
import {
  checkOperations,
  checkStore,
  collectWatchObservations,
  hasWritten,
  StoreModel,
  type StoreOperation,
  sampleHistory,
  type TxnOperation,
  type WatchObservations,
  type WatchRecord
} from '../../../../lib/tools/checkers/index.js'
import type { LeafOp } from '../../../../lib/tools/checkers/store/history.js'
import { skipUnlessLong } from '../../../support/long.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const lost = { ok: false, error: { code: 'timeout', definite: false, detail: '' } } as const

/**
 * Whether some assignment of indeterminate writes to the unclaimed revisions explains all responses and watch events.
 */
function isLinearizable(operations: readonly StoreOperation[], observedEvents: WatchObservations['events']): boolean {
  const writes = new Map<number, StoreOperation & { kind: 'txn' }>()
  const reads = new Map<number, StoreOperation[]>()
  const indeterminate: TxnOperation[] = []
  let last = Math.max(1, ...observedEvents.keys())
  for (const operation of operations) {
    if (operation.kind === 'txn' && operation.outcome?.ok !== true) indeterminate.push(operation)
    else if (operation.outcome?.ok === true && operation.kind !== 'compact') {
      const { revision } = operation.outcome.value
      last = Math.max(last, revision)
      if (operation.kind === 'txn' && operation.outcome.ok && hasWritten(operation.txn, operation.outcome.value)) {
        if (revision < 2 || writes.has(revision)) return false
        writes.set(revision, operation)
      } else reads.set(revision, [...(reads.get(revision) ?? []), operation])
    }
  }
  const completions = operations.map(({ returnedUs, outcome, kind }) => ({
    returnedUs,
    revision: outcome?.ok === true && kind !== 'compact' ? outcome.value.revision : 0
  }))
  const revisionFloorAt = (us: number): number =>
    Math.max(0, ...completions.filter(({ returnedUs }) => returnedUs < us).map(({ revision }) => revision))
  for (const { invokedUs, outcome, kind } of operations)
    if (outcome?.ok === true && kind !== 'compact' && outcome.value.revision < revisionFloorAt(invokedUs)) return false
  const model = new StoreModel()
  const serialize = (value: unknown): string =>
    JSON.stringify(value, (_, part: unknown) => (part instanceof Uint8Array ? [...part].join('.') : part))
  const holds = (revision: number): boolean => {
    const events = observedEvents.get(revision)
    if (
      events !== undefined &&
      serialize(events.map(({ type, kv }) => [type, kv])) !==
        serialize(model.events(revision).map(({ type, kv }) => [type, kv]))
    )
      return false
    return (reads.get(revision) ?? []).every(operation => {
      if (operation.outcome?.ok !== true) return true
      if (operation.kind === 'range')
        return serialize({ ...model.range(operation.query, revision), revision }) === serialize(operation.outcome.value)
      if (operation.kind !== 'txn') return true
      const response = model.apply(operation.txn)
      const matches = model.revision === revision && serialize(response) === serialize(operation.outcome.value)
      model.undoTo(revision)
      return matches
    })
  }
  const search = (revision: number, remaining: readonly TxnOperation[]): boolean => {
    if (revision > last) return true
    const write = writes.get(revision)
    const candidates = write === undefined ? remaining : [write]
    for (const candidate of candidates) {
      if (revisionFloorAt(candidate.invokedUs) >= revision) continue
      const response = model.apply(candidate.txn)
      const matches =
        model.revision === revision &&
        (write === undefined || (write.outcome?.ok && serialize(response) === serialize(write.outcome.value)))
      const rest = remaining.filter(other => other !== candidate)
      if (matches && holds(revision) && search(revision + 1, rest)) return true
      model.undoTo(revision - 1)
    }
    return false
  }
  return holds(1) && search(2, indeterminate)
}

const keys = ['a', 'b', 'c']

function randomTxn(random: Random, name: string, model: StoreModel, style: number): StoreTxn {
  const key = (): string => keys[integerBelow(random, keys.length)] as string
  const value = (): Uint8Array => bytes(style % 2 === 0 ? name : String(integerBelow(random, 2)))
  const op = (): LeafOp => {
    const roll = random()
    if (roll < 0.6) return { type: 'put', key: key(), value: value() }
    if (roll < 0.85) return { type: 'delete', key: key(), prevKv: random() < 0.5 }
    return roll < 0.95 ? { type: 'delete', key: 'a', end: 'c', prevKv: random() < 0.5 } : { type: 'range', key: key() }
  }
  const compare = (): StoreCompare => {
    const comparedKey = key()
    const current = model.at(comparedKey, model.revision)
    if (random() < 0.2)
      return { key: comparedKey, target: 'value', result: 'equal', operand: current?.value ?? bytes('x') }
    const target = (['mod', 'create', 'version'] as const)[integerBelow(random, 3)] as 'mod'
    const actual =
      current === undefined
        ? 0
        : { mod: current.modRevision, create: current.createRevision, version: current.version }[target]
    const result = (['equal', 'equal', 'notEqual', 'less', 'greater'] as const)[integerBelow(random, 5)] as 'equal'
    return { key: comparedKey, target, result, operand: random() < 0.7 ? actual : integerBelow(random, 6) }
  }
  const ops = (): StoreOp[] => {
    const first = op()
    const second = op()
    // As in etcd, a transaction must not put a key twice, or both delete and put it.
    return random() < 0.3 &&
      first.type !== 'range' &&
      first.type !== 'delete' &&
      second.type !== 'delete' &&
      second.key !== first.key
      ? [first, second]
      : [first]
  }
  const isPlain = style >= 2 || random() < 0.6
  if (isPlain) return { compares: [], success: ops(), failure: [] }
  const comparison = compare()
  const txn = {
    compares: [random() < 0.2 ? { ...comparison, end: 'c' } : comparison],
    success: ops(),
    failure: random() < 0.5 ? ops() : []
  }
  return random() < 0.2
    ? { compares: random() < 0.5 ? [compare()] : [], success: [{ type: 'txn', ...txn }], failure: [] }
    : txn
}

interface Run {
  readonly operations: StoreOperation[]
  readonly watches: WatchRecord[]
}

/**
 * Generates a history of concurrent clients in which some responses are lost. If `isCorrupted` is set, some responses
 * are also corrupted.
 */
function randomRun(random: Random, isCorrupted: boolean): Run {
  const model = new StoreModel()
  const operations: StoreOperation[] = []
  const style = integerBelow(random, 4)
  const count = 5 + integerBelow(random, 9)
  for (let at = 0; at < count; at++) {
    const point = at * 10
    const invocation = {
      client: `c${at}`,
      to: 'm',
      invokedUs: Math.max(0, point - 2 * integerBelow(random, 30)),
      returnedUs: point + 1 + 2 * integerBelow(random, 15)
    }
    if (random() < 0.35) {
      const isAll = random() < 0.3
      const query = {
        key: isAll ? 'a' : (keys[integerBelow(random, 3)] as string),
        end: isAll ? 'd' : undefined,
        limit: random() < 0.3 ? 1 : 0,
        countOnly: random() < 0.2
      }
      const value = { ...model.range(query, model.revision), revision: model.revision }
      operations.push({ ...invocation, kind: 'range', query, outcome: { ok: true, value } })
      continue
    }
    const txn = randomTxn(random, `v${at}`, model, style)
    const isLost = random() < 0.5
    const value = isLost && random() < 0.5 ? undefined : model.apply(txn)
    if (isLost || value === undefined)
      operations.push({ ...invocation, returnedUs: Number.POSITIVE_INFINITY, kind: 'txn', txn, outcome: lost })
    else operations.push({ ...invocation, kind: 'txn', txn, outcome: { ok: true, value } })
  }
  if (isCorrupted)
    for (let corruptions = 1 + integerBelow(random, 2); corruptions > 0; corruptions--)
      corruptResponse(random, operations)
  const watches: WatchRecord[] = []
  if (random() < 0.3) {
    const batches = []
    const from = 2 + integerBelow(random, model.revision)
    for (let revision = from; revision <= model.revision; revision++)
      batches.push({ atUs: 10_000 + revision, revision, events: [...model.events(revision)] })
    watches.push({
      client: 'w',
      to: 'm',
      request: { key: 'a', end: 'z', startRevision: from },
      openedUs: 0,
      batches,
      ended: undefined
    })
  }
  return { operations, watches }
}

/**
 * Picks a random operation, and tries to corrupt its response. An operation without a successful response is left
 * unchanged.
 */
function corruptResponse(random: Random, operations: StoreOperation[]): void {
  const target = operations[integerBelow(random, operations.length)]
  if (target?.outcome?.ok !== true || target.kind === 'compact' || target.kind === 'revision') return
  const corruptKeyValue = (kv: StoreKeyValue): StoreKeyValue => {
    const field = (['modRevision', 'createRevision', 'version', 'value'] as const)[integerBelow(random, 4)] as 'version'
    if (String(field) === 'value') return { ...kv, value: bytes('0') }
    return { ...kv, [field]: Math.max(1, kv[field] + (random() < 0.5 ? 1 : -1)) }
  }
  if (target.kind === 'range') {
    const { kvs, count } = target.outcome.value
    const roll = random()
    if (roll < 0.3)
      target.outcome = {
        ok: true,
        value: { ...target.outcome.value, count: Math.max(kvs.length, count + (random() < 0.5 ? 1 : -1)) }
      }
    else if (roll < 0.6)
      target.outcome = {
        ok: true,
        value: { ...target.outcome.value, kvs: kvs.map((kv, at) => (at === 0 ? corruptKeyValue(kv) : kv)) }
      }
    else
      target.outcome = {
        ok: true,
        value: {
          ...target.outcome.value,
          revision: Math.max(1, target.outcome.value.revision + (random() < 0.5 ? 1 : -1))
        }
      }
    return
  }
  const { results } = target.outcome.value
  const next = results.map(result =>
    result.type === 'delete' ? { ...result, prevs: result.prevs.map(corruptKeyValue) } : result
  )
  if (random() < 0.5) target.outcome = { ok: true, value: { ...target.outcome.value, results: next } }
  else target.outcome = { ok: true, value: { ...target.outcome.value, succeeded: !target.outcome.value.succeeded } }
}

t.test('the checker agrees with a brute-force search on valid and invalid histories', async t => {
  const counts = { passed: 0, violated: 0 }
  const disagreeing: string[] = []
  const runs = Number(process.env.KABUKI_DOUBT_RUNS ?? 4000)
  for (let seed = 0; seed < runs; seed++) {
    const random = seededRandom(seed)
    const { operations, watches } = randomRun(random, random() < 0.5)
    const { events, seenRevisions } = collectWatchObservations(watches, () => true)
    const { violations, unknown } = checkOperations(operations, events, seenRevisions)
    const expected = isLinearizable(operations, events) ? 'passed' : 'violated'
    counts[expected]++
    const verdict = unknown !== undefined ? 'unknown' : violations.length > 0 ? 'violated' : 'passed'
    if (verdict !== expected) disagreeing.push(`${seed}: ${verdict}, is ${expected}`)
  }
  t.strictSame(disagreeing, [], 'no seed gives different verdicts')
  t.ok(counts.passed > runs / 4 && counts.violated > runs / 10, JSON.stringify(counts))
})

t.test(
  'the store checker passes a large history with many lost responses and no watches',
  { skip: skipUnlessLong },
  async t => {
    for (const seed of [1, 2]) {
      const history = sampleHistory({ seed, operations: 30_000, clients: 50, keys: 300, lostShare: 0.05, watches: 0 })
      const input = { history, coversAllKeys: () => true, compactedMax: 0, isSettled: true }
      const { violations, unknown, indeterminateResolved } = checkStore(input)
      t.strictSame({ violations, unknown }, { violations: [], unknown: undefined }, `seed ${seed}`)
      t.ok(
        indeterminateResolved > 300,
        `more than 300 indeterminate writes are resolved (got ${indeterminateResolved})`
      )
    }
  }
)
