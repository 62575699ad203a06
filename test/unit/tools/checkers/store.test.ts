import t from 'tap'
import type { Outcome } from '../../../../lib/runtime/actor/index.js'
import { integerBelow, seededRandom } from '../../../../lib/runtime/std/index.js'
import type {
  StoreEvent,
  StoreKeyValue,
  StoreOp,
  StoreTxn,
  StoreTxnResponse
} from '../../../../lib/store/storage/index.js'
import {
  checkOperations,
  checkStore,
  guarantees,
  StoreModel,
  type StoreOperation,
  type StoreVerdict,
  sampleHistory,
  type WatchRecord
} from '../../../../lib/tools/checkers/index.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const put = (key: string, value: string): StoreOp => ({ type: 'put', key, value: bytes(value) })
const del = (key: string): StoreOp => ({ type: 'delete', key })
const kv = (
  key: string,
  value: string,
  modRevision: number,
  createRevision = modRevision,
  version = 1
): StoreKeyValue => ({
  key,
  value: bytes(value),
  modRevision,
  createRevision,
  version,
  lease: 0
})

const event = (current: StoreKeyValue, prev?: StoreKeyValue): StoreEvent => ({
  type: 'put',
  kv: current,
  ...(prev === undefined ? {} : { prev })
})
const deletion = (key: string, modRevision: number): StoreEvent => ({
  type: 'delete',
  kv: { ...kv(key, '', modRevision), createRevision: 0, version: 0 }
})

const lost: Outcome<never> = { ok: false, error: { code: 'timeout', definite: false, detail: '' } }
const rejected: Outcome<never> = { ok: false, error: { code: 'no leader', definite: true, detail: '' } }
const invocation = (from: number, to: number) => ({ client: 'c', to: 'm', invokedUs: from, returnedUs: to })
const succeeded = (
  revision: number,
  results: StoreTxnResponse['results'] = [{ type: 'put' }]
): Outcome<StoreTxnResponse> => ({
  ok: true,
  value: { succeeded: true, revision, results }
})

/** Builds a transaction with a single operation and the given start and end times. */
function write(from: number, to: number, op: StoreOp, outcome: Outcome<StoreTxnResponse>): StoreOperation {
  const returns = outcome.ok || outcome.error.definite ? to : Number.POSITIVE_INFINITY
  return { ...invocation(from, returns), kind: 'txn', txn: { compares: [], success: [op], failure: [] }, outcome }
}

const read = (
  from: number,
  to: number,
  revision: number,
  kvs: readonly StoreKeyValue[],
  serializable = false
): StoreOperation => ({
  ...invocation(from, to),
  kind: 'range',
  query: { key: 'a', end: 'z', serializable },
  outcome: { ok: true, value: { kvs, count: kvs.length, more: false, revision } }
})

const at = (to: string, operation: StoreOperation): StoreOperation => ({ ...operation, to })
const watch = (
  startRevision: number,
  batches: [revision: number, ...StoreEvent[]][],
  overrides: Partial<WatchRecord> = {}
): WatchRecord => ({
  client: 'w',
  to: 'm',
  request: { key: 'a', end: 'z', startRevision, prevKv: true },
  openedUs: 0,
  batches: batches.map(([revision, ...events], at) => ({ atUs: 1000 + at, revision, events })),
  ended: undefined,
  ...overrides
})

const a1 = write(0, 10, put('a', '1'), succeeded(2))
const a2 = write(20, 30, put('a', '2'), succeeded(3))
const histories: {
  name: string
  operations: StoreOperation[]
  watches?: WatchRecord[]
  violates?: string
  compactedMax?: number
}[] = [
  { name: 'nothing', operations: [] },
  { name: 'sequential writes and reads are valid', operations: [a1, a2, read(40, 50, 3, [kv('a', '2', 3, 2, 2)])] },
  {
    name: 'a read that is concurrent with a write may return the old value',
    operations: [a1, a2, read(15, 25, 2, [kv('a', '1', 2)])]
  },
  { name: 'a serializable read may be stale', operations: [a1, a2, read(40, 50, 2, [kv('a', '1', 2)], true)] },
  {
    name: 'serializable reads may advance',
    operations: [
      a1,
      a2,
      at('m2', read(40, 50, 2, [kv('a', '1', 2)], true)),
      at('m2', read(60, 70, 3, [kv('a', '2', 3, 2, 2)], true))
    ]
  },
  {
    name: 'a serializable read at another member may be older',
    operations: [
      a1,
      a2,
      at('m2', read(40, 50, 3, [kv('a', '2', 3, 2, 2)], true)),
      at('m3', read(60, 70, 2, [kv('a', '1', 2)], true))
    ]
  },
  {
    name: 'serializable reads that go backwards at one member are a violation',
    operations: [
      a1,
      a2,
      at('m2', read(40, 50, 3, [kv('a', '2', 3, 2, 2)], true)),
      at('m2', read(60, 70, 2, [kv('a', '1', 2)], true))
    ],
    violates: guarantees.serializableForward
  },
  {
    name: 'concurrent serializable reads may return in any order',
    operations: [
      a1,
      a2,
      at('m2', read(40, 60, 3, [kv('a', '2', 3, 2, 2)], true)),
      at('m2', read(50, 70, 2, [kv('a', '1', 2)], true))
    ]
  },
  {
    name: 'an indeterminate write may take effect',
    operations: [a1, write(12, 14, put('a', 'x'), lost), read(40, 50, 3, [kv('a', 'x', 3, 2, 2)])]
  },
  {
    name: 'an indeterminate write may take effect much later',
    operations: [a1, write(1, 2, put('b', 'x'), lost), a2, read(40, 50, 4, [kv('a', '2', 3, 2, 2), kv('b', 'x', 4)])]
  },
  { name: 'an indeterminate write may have no effect', operations: [a1, write(1, 2, put('b', 'x'), lost), a2] },
  {
    name: 'two indeterminate deletes of one key may produce a single revision',
    operations: [a1, write(11, 12, del('a'), lost), write(13, 14, del('a'), lost), read(40, 50, 3, [])]
  },
  {
    name: 'a later read determines the order of two indeterminate writes',
    operations: [
      write(0, 1, put('a', 'x'), lost),
      write(0, 1, put('a', 'y'), lost),
      write(0, 10, put('b', '1'), succeeded(4)),
      read(40, 50, 4, [kv('a', 'x', 3, 2, 2), kv('b', '1', 4)])
    ]
  },

  {
    name: 'a stale linearizable read is a violation',
    operations: [a1, a2, read(40, 50, 2, [kv('a', '1', 2)])],
    violates: guarantees.realTime
  },
  {
    name: 'a write with a lower revision than a completed write is a violation',
    operations: [write(0, 10, put('a', '1'), succeeded(3)), write(20, 30, put('b', '1'), succeeded(2))],
    violates: guarantees.realTime
  },
  {
    name: 'two writes with the same revision are a violation',
    operations: [a1, write(5, 15, put('b', '1'), succeeded(2))],
    violates: guarantees.uniqueRevision
  },
  {
    name: 'reading a value that was never written is a violation',
    operations: [a1, read(20, 30, 2, [kv('a', '9', 2)])],
    violates: guarantees.noLostWrite
  },
  {
    name: 'a read that misses a write is a violation',
    operations: [a1, a2, read(40, 50, 3, [kv('a', '1', 2)])],
    violates: guarantees.values
  },
  {
    name: 'a wrong key version is a violation',
    operations: [a1, a2, read(40, 50, 3, [kv('a', '2', 3, 2, 3)])],
    violates: guarantees.noLostWrite
  },
  {
    name: 'a revision that no client wrote is a violation',
    operations: [a1, read(20, 30, 3, [kv('a', '1', 2)])],
    violates: guarantees.noInvention
  },
  {
    name: 'a rejected write that takes effect is a violation',
    operations: [a1, write(12, 14, put('a', 'x'), rejected)],
    watches: [watch(2, [[3, event(kv('a', '1', 2)), event(kv('a', 'x', 3, 2, 2), kv('a', '1', 2))]])],
    violates: guarantees.refusedIsNothing
  },
  {
    name: 'a write that takes effect twice is a violation',
    operations: [a1, write(12, 14, put('a', 'x'), lost)],
    watches: [watch(2, [[4, event(kv('a', '1', 2)), event(kv('a', 'x', 3, 2, 2)), event(kv('a', 'x', 4, 2, 3))]])],
    violates: guarantees.atMostOnce
  },
  {
    name: 'an indeterminate write that takes effect before it was sent is a violation',
    operations: [
      a1,
      a2,
      read(40, 45, 3, [kv('a', '2', 3, 2, 2)]),
      write(50, 60, put('b', 'x'), lost),
      read(70, 80, 3, [kv('a', '2', 3, 2, 2)])
    ],
    watches: [watch(2, [[2, event(kv('b', 'x', 2))]])],
    violates: guarantees.noLostWrite
  },
  {
    name: 'deleting a key that did not exist is a violation',
    operations: [write(0, 10, del('a'), succeeded(2, [{ type: 'delete', deleted: 1, prevs: [] }]))],
    violates: guarantees.values
  },
  {
    name: 'rejecting an existing revision as a future revision is a violation',
    operations: [
      a1,
      {
        ...invocation(20, 30),
        kind: 'range',
        query: { key: 'a', revision: 2 },
        outcome: { ok: false, error: { code: 'future revision', definite: true, detail: '' } }
      }
    ],
    violates: guarantees.future
  },
  {
    name: 'rejecting a revision as compacted without a compaction is a violation',
    operations: [
      a1,
      {
        ...invocation(20, 30),
        kind: 'range',
        query: { key: 'a', revision: 1 },
        outcome: { ok: false, error: { code: 'compacted', definite: true, detail: '' } }
      }
    ],
    violates: guarantees.compactedOnlyIfAsked
  }
]

const e2 = event(kv('a', '1', 2))
const e3 = event(kv('a', '2', 3, 2, 2), kv('a', '1', 2))
const e4 = event(kv('a', '3', 4, 2, 3), kv('a', '2', 3, 2, 2))
const twoWrites = [write(0, 10, put('a', '1'), succeeded(2)), write(20, 30, put('a', '2'), succeeded(3))]
const watches: { name: string; watches: WatchRecord[]; violates?: string; compactedMax?: number }[] = [
  {
    name: 'a watch that delivers all events is valid',
    watches: [
      watch(1, [
        [2, e2],
        [3, e3]
      ])
    ]
  },
  { name: 'a watch may deliver all events in one batch', watches: [watch(2, [[3, e2, e3]])] },
  { name: 'a watch may start at a later revision', watches: [watch(3, [[3, e3]])] },
  { name: 'a watch may start at the current revision', watches: [watch(0, [[3, e3]])] },
  { name: 'progress', watches: [watch(1, [[2, e2], [2], [3, e3]])] },
  { name: 'a closed watch need not catch up', watches: [watch(1, [[2, e2]], { ended: 'closed' })] },
  {
    name: 'the previous value may be missing after a compaction',
    watches: [watch(3, [[3, event(kv('a', '2', 3, 2, 2))]])],
    compactedMax: 3
  },
  {
    name: 'a compaction may end a watch',
    watches: [watch(1, [], { ended: { code: 'compacted', definite: true, detail: '' } })],
    compactedMax: 3
  },

  {
    name: 'a gap within a batch is a violation',
    watches: [watch(1, [[4, e2, e4]]), watch(1, [[4, e2, e3, e4]])],
    violates: guarantees.watchReliable
  },
  {
    name: 'a gap between batches is a violation',
    watches: [
      watch(1, [
        [2, e2],
        [4, e4]
      ])
    ],
    violates: guarantees.watchReliable
  },
  { name: 'a missing first event is a violation', watches: [watch(1, [[3, e3]])], violates: guarantees.watchResumable },
  {
    name: 'starting one revision late is a violation',
    watches: [watch(2, [[3, e3]])],
    violates: guarantees.watchResumable
  },
  {
    name: 'a batch revision beyond an undelivered event is a violation',
    watches: [watch(1, [[3, e2]])],
    violates: guarantees.watchBookmarkable
  },
  {
    name: 'a progress notification beyond an undelivered event is a violation',
    watches: [watch(1, [[2, e2], [3]])],
    violates: guarantees.watchBookmarkable
  },
  {
    name: 'a progress notification ahead of its event is a violation',
    watches: [watch(1, [[2, e2], [3], [3, e3]])],
    violates: guarantees.watchBookmarkable
  },
  {
    name: 'an event outside the key range is a violation',
    watches: [watch(1, [[3, e2, e3]], { request: { key: 'b', end: 'c', startRevision: 1 } })],
    violates: guarantees.watchFiltered
  },
  {
    name: 'an update that is reported as a create is a violation',
    watches: [watch(1, [[3, e2, event(kv('a', '2', 3, 3, 1), kv('a', '1', 2))]])],
    violates: guarantees.watchCreated
  },
  {
    name: 'version 1 with an older create revision is a violation',
    watches: [watch(1, [[3, e2, event(kv('a', '2', 3, 2, 1), kv('a', '1', 2))]])],
    violates: guarantees.watchCreated
  },
  {
    name: 'twice',
    watches: [
      watch(1, [
        [2, e2],
        [3, e2, e3]
      ])
    ],
    violates: guarantees.watchUnique
  },
  {
    name: 'a duplicate event within a batch is a violation',
    watches: [watch(1, [[3, e2, e2, e3]])],
    violates: guarantees.watchUnique
  },
  {
    name: 'events that are out of order are a violation',
    watches: [watch(1, [[3, e3, e2]])],
    violates: guarantees.watchOrdered
  },
  {
    name: 'an event before the start revision is a violation',
    watches: [watch(3, [[3, e2, e3]])],
    violates: guarantees.watchResumable
  },
  {
    name: 'an event newer than its batch is a violation',
    watches: [watch(1, [[2, e2, e3]])],
    violates: guarantees.watchAtomic
  },
  {
    name: 'an event with the wrong value is a violation',
    watches: [watch(1, [[3, e2, event(kv('a', '9', 3, 2, 2))]])],
    violates: guarantees.noLostWrite
  },
  {
    name: 'watches that disagree about a revision are a violation',
    watches: [watch(1, [[2, e2]]), watch(1, [[2, deletion('a', 2)]])],
    violates: guarantees.agreement
  },
  {
    name: 'a missing previous value is a violation',
    watches: [watch(1, [[3, e2, event(kv('a', '2', 3, 2, 2))]])],
    violates: guarantees.watchPrev
  },
  {
    name: 'a wrong previous value is a violation',
    watches: [watch(1, [[3, e2, event(kv('a', '2', 3, 2, 2), kv('a', '0', 2))]])],
    violates: guarantees.watchPrev
  },
  {
    name: 'a batch with a future revision is a violation',
    watches: [
      watch(1, [
        [2, e2],
        [9, e3]
      ])
    ],
    violates: guarantees.noInvention
  },
  { name: 'asleep', watches: [watch(1, [[2, e2]])], violates: guarantees.watchCaughtUp },
  {
    name: 'a compaction error for a watch that had caught up is a violation',
    watches: [watch(1, [[3, e2, e3]], { ended: { code: 'compacted', definite: true, detail: '' } })],
    compactedMax: 3,
    violates: guarantees.compactedOnlyIfAsked
  }
]

const checkWith = (
  operations: readonly StoreOperation[],
  observed: readonly WatchRecord[],
  compactedMax = 0
): StoreVerdict =>
  checkStore({ history: { operations, watches: observed }, coversAllKeys: () => true, compactedMax, isSettled: true })

t.test('each history of operations gets the expected verdict', async t => {
  for (const { name, operations, watches = [], violates } of histories) {
    const { violations, unknown } = checkWith(operations, watches)
    t.equal(unknown, undefined, name)
    if (violates === undefined) t.strictSame(violations, [], name)
    else t.equal(violations[0]?.guarantee, violates, name)
  }
})

t.test('each watch history gets the expected verdict', async t => {
  for (const { name, watches: observed, violates, compactedMax } of watches) {
    const threeWrites = [...twoWrites, write(40, 50, put('a', '3'), succeeded(4))]
    const hasThree = observed.some(({ batches }) => batches.some(({ events }) => events.includes(e4)))
    const { violations } = checkWith(hasThree ? threeWrites : twoWrites, observed, compactedMax)
    if (violates === undefined) t.strictSame(violations, [], name)
    else t.equal(violations[0]?.guarantee, violates, name)
  }
  const otherKeyResult = checkWith(twoWrites, [watch(1, [[3]], { request: { key: 'b', startRevision: 1 } })])
  t.hasStrict(
    otherKeyResult.violations,
    [{ guarantee: guarantees.agreement }].slice(1),
    'a watch of another key is valid without events'
  )
})

t.test('a watch that receives only part of a transaction violates atomicity', async t => {
  const txn: StoreTxn = { compares: [], success: [put('a', '1'), put('b', '1')], failure: [] }
  const operation: StoreOperation = {
    ...invocation(0, 10),
    kind: 'txn',
    txn,
    outcome: succeeded(2, [{ type: 'put' }, { type: 'put' }])
  }
  const whole = watch(1, [[2, event(kv('a', '1', 2)), event(kv('b', '1', 2))]])
  const torn = watch(1, [[2, event(kv('a', '1', 2))]], { client: 'torn' })
  const check = (observed: WatchRecord[]) =>
    checkStore({
      history: { operations: [operation], watches: observed },
      coversAllKeys: record => record.client !== 'torn',
      compactedMax: 0,
      isSettled: true
    })
  t.strictSame(check([whole]).violations, [])
  t.hasStrict(check([whole, torn]).violations, [{ guarantee: guarantees.watchAtomic }])
})

// Previous values and watches of a partial key range also count as evidence.
t.test('the checker uses watch events to decide which of two unanswered writes took effect', async t => {
  const operations = [
    write(0, 10, put('a', '1'), lost),
    write(5, 10, put('a', '2'), lost),
    write(20, 30, put('a', '3'), succeeded(3)),
    read(40, 50, 3, [kv('a', '3', 3, 2, 2)])
  ]
  const check = (value: string) =>
    ['whole', 'narrow'].map(client => {
      const before = event(kv('a', value, 2))
      const observed = event(kv('a', '3', 3, 2, 2), before.kv)
      const watchRecord =
        client === 'whole' ? watch(3, [[3, observed]], { client }) : watch(2, [[3, before, observed]], { client })
      return checkStore({
        history: { operations, watches: [watchRecord] },
        coversAllKeys: watch => watch.client === 'whole',
        compactedMax: 0,
        isSettled: false
      })
    })
  for (const value of ['1', '2'])
    for (const { violations, unknown } of check(value)) t.strictSame([violations, unknown], [[], undefined])
  for (const { violations } of check('4')) t.equal(violations.length, 1, 'a value that no client wrote is a violation')
})

t.test('a history that exceeds the search limit is undecided and does not pass', async t => {
  const { operations } = sampleHistory({
    seed: 1,
    operations: 20_000,
    clients: 50,
    keys: 1000,
    lostShare: 0.1,
    watches: 0
  })
  const { violations, unknown } = checkOperations(operations, new Map(), [], 100)
  t.strictSame(violations, [])
  t.match(unknown, /gave up/)
})

t.test('random histories of a correct store pass, and no longer pass with one corrupted response', async t => {
  let found = 0
  for (let seed = 0; seed < 60; seed++) {
    const { operations, corruptRead } = randomRun(seed)
    t.strictSame(checkWith(operations, []).violations, [], `seed ${seed}`)
    corruptRead()
    const { violations, unknown } = checkWith(operations, [])
    if (violations.length > 0 || unknown !== undefined) found++
  }
  t.equal(found, 60)
})

/** Generates concurrent operations on a store that applies each one atomically between its request and its response. */
function randomRun(seed: number): { operations: StoreOperation[]; corruptRead: () => void } {
  const random = seededRandom(seed)
  const model = new StoreModel()
  const operations: StoreOperation[] = []
  const plans = Array.from({ length: 120 }, (_, at) => {
    const from = integerBelow(random, 2000)
    const point = from + 1 + integerBelow(random, 50)
    return { at, from, point, to: point + 1 + integerBelow(random, 50) }
  }).sort((a, b) => a.point - b.point)
  for (const { at, from, to } of plans) {
    const key = String.fromCharCode(97 + integerBelow(random, 4))
    const roll = random()
    if (roll < 0.4) {
      const { kvs, count, more } = model.range({ key: 'a', end: 'z' }, model.revision)
      operations.push({
        ...invocation(from, to),
        kind: 'range',
        query: { key: 'a', end: 'z' },
        outcome: { ok: true, value: { kvs, count, more, revision: model.revision } }
      })
      continue
    }
    const ops = roll < 0.55 ? [del(key)] : [put(key, `${at}`)]
    const txn: StoreTxn = { compares: [], success: ops, failure: [] }
    const takesEffect = random() < 0.8
    const response = takesEffect ? model.apply(txn) : undefined
    const isAcknowledged = response !== undefined && random() < 0.8
    operations.push({
      ...invocation(from, isAcknowledged ? to : Number.POSITIVE_INFINITY),
      kind: 'txn',
      txn,
      outcome: isAcknowledged ? { ok: true, value: response } : lost
    })
  }
  const corruptRead = (): void => {
    const reads = operations.filter(
      operation =>
        operation.kind === 'range' && operation.outcome?.ok === true && operation.outcome.value.kvs.length > 0
    )
    const target = reads[integerBelow(random, reads.length)] as StoreOperation & { kind: 'range' }
    if (target.outcome?.ok !== true) return
    const [first, ...rest] = target.outcome.value.kvs as [StoreKeyValue, ...StoreKeyValue[]]
    target.outcome = {
      ok: true,
      value: { ...target.outcome.value, kvs: [{ ...first, value: bytes('changed') }, ...rest] }
    }
  }
  return { operations, corruptRead }
}
