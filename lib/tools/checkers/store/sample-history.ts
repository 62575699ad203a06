// Generates a valid store history from a seed, with sequential clients, lost responses and watches, to test and
// benchmark checkers.

import { assert, integerBelow, type Random, seededRandom } from '../../../runtime/std/index.js'
import type { StoreOp, StoreTxn } from '../../../store/storage/index.js'
import type { StoreHistory, StoreOperation, WatchRecord } from './history.js'
import { StoreModel } from './model.js'

export interface SampleHistoryOptions {
  readonly seed: number
  readonly operations: number
  readonly clients: number
  readonly keys: number
  /** The fraction of responses that are lost. Half of those writes take effect, some much later. */
  readonly lostShare: number
  /** How many watches there are. Each covers all keys. */
  readonly watches: number
}

const keyPrefix = 'k/'
const keyEnd = 'k0'
const thinkUs = 400
const latencyUsMax = 2_000
const lateUs = 100_000 // Some lost writes take effect up to this much later.
const batchRevisionsMax = 20
const narrowRangeKeyCount = 10

interface OperationTiming {
  readonly client: number
  readonly from: number
  readonly effectUs: number
  readonly to: number
  readonly isLost: boolean
}

const lostOutcome = { ok: false, error: { code: 'timeout', definite: false, detail: '' } } as const
const encoder = new TextEncoder()

export function sampleHistory(options: SampleHistoryOptions): StoreHistory {
  const random = seededRandom(options.seed)
  const model = new StoreModel()
  const operations: StoreOperation[] = []
  const reachedUs: number[] = [0, 0] // When each revision was reached.
  for (const timing of generateTimings(options, random)) {
    const before = model.revision
    operations.push(generateOperation(timing, options, random, model))
    if (model.revision > before) reachedUs[model.revision] = timing.effectUs
  }
  operations.sort((a, b) => a.invokedUs - b.invokedUs)
  const watches = Array.from({ length: options.watches }, (_, index) => generateWatch(index, random, model, reachedUs))
  return { operations, watches }
}

/** Generates the times of all operations, sorted by when they take effect. */
function generateTimings({ operations, clients, lostShare }: SampleHistoryOptions, random: Random): OperationTiming[] {
  assert(clients > 0, 'a history has clients')
  const clientFreeUs = new Array<number>(clients).fill(0)
  const timings = Array.from({ length: operations }, (_, index) => {
    const client = index % clients
    const from = (clientFreeUs[client] as number) + integerBelow(random, 2 * thinkUs)
    const effectUs = from + 1 + integerBelow(random, latencyUsMax)
    const to = effectUs + 1 + integerBelow(random, latencyUsMax)
    clientFreeUs[client] = to + 1
    const isLost = random() < lostShare
    const isLate = isLost && random() < 0.2
    return { client, from, effectUs: isLate ? effectUs + integerBelow(random, lateUs) : effectUs, to, isLost }
  })
  return timings.sort((a, b) => a.effectUs - b.effectUs)
}

function generateOperation(
  { client, from, to, effectUs, isLost }: OperationTiming,
  { keys }: SampleHistoryOptions,
  random: Random,
  model: StoreModel
): StoreOperation {
  const invocation = {
    client: `c${client}`,
    to: `m${client % 3}`,
    invokedUs: from,
    returnedUs: isLost ? Number.POSITIVE_INFINITY : to
  }
  const roll = random()
  const key = keyOf(integerBelow(random, keys))
  if (roll < 0.4) {
    const end =
      roll < 0.02
        ? keyEnd
        : roll < 0.1
          ? keyOf(Math.min(keys, Number(key.slice(keyPrefix.length)) + narrowRangeKeyCount))
          : undefined
    const query = { key, end, ...(roll < 0.02 ? { limit: narrowRangeKeyCount } : {}) }
    if (isLost) return { ...invocation, kind: 'range', query, outcome: lostOutcome }
    const { kvs, count, more } = model.range(query, model.revision)
    return {
      ...invocation,
      kind: 'range',
      query,
      outcome: { ok: true, value: { kvs, count, more, revision: model.revision } }
    }
  }
  if (roll < 0.42 && !isLost)
    return { ...invocation, kind: 'revision', outcome: { ok: true, value: { revision: model.revision } } }
  const txn = generateTxn(roll, key, `${invocation.client}.${effectUs}.${from}`, model)
  const response = isLost && random() < 0.5 ? undefined : model.apply(txn)
  if (isLost || response === undefined) return { ...invocation, kind: 'txn', txn, outcome: lostOutcome }
  return { ...invocation, kind: 'txn', txn, outcome: { ok: true, value: response } }
}

function generateTxn(roll: number, key: string, name: string, model: StoreModel): StoreTxn {
  const put: StoreOp = { type: 'put', key, value: encoder.encode(name) }
  const deletion: StoreOp = { type: 'delete', key, prevKv: true }
  if (roll < 0.5) return { compares: [], success: [deletion], failure: [] }
  if (roll < 0.9) return { compares: [], success: [put], failure: [] }
  // Half of the conditional writes compare against the key's current `modRevision`, and so succeed.
  const operand = roll < 0.95 ? (model.at(key, model.revision)?.modRevision ?? 0) : 1
  return {
    compares: [{ key, target: 'mod', result: 'equal', operand }],
    success: [put],
    failure: [{ type: 'range', key }]
  }
}

const keyOf = (index: number): string => `${keyPrefix}${String(index).padStart(5, '0')}`

function generateWatch(index: number, random: Random, model: StoreModel, reachedUs: readonly number[]): WatchRecord {
  const request = { key: keyPrefix, end: keyEnd, startRevision: 1, prevKv: true }
  const watch: WatchRecord = {
    client: `w${index}`,
    to: `m${index % 3}`,
    request,
    openedUs: 0,
    batches: [],
    ended: undefined
  }
  for (let revision = 1; revision < model.revision;) {
    const last = Math.min(model.revision, revision + 1 + integerBelow(random, batchRevisionsMax))
    const events = []
    while (revision < last) events.push(...model.events(++revision))
    watch.batches.push({
      atUs: (reachedUs[last] as number) + integerBelow(random, latencyUsMax),
      revision: last,
      events
    })
  }
  return watch
}
