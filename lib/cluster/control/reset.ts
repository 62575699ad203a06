// Restores the store to a saved baseline between tests. The baseline is kept as unparsed bytes.
//
// Watchers see ordinary updates and deletions. Writes that were already in flight are undone too. Events and the Leases
// of components are left alone.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Ref } from '../../runtime/actor/index.js'
import { survey } from '../../runtime/threads/index.js'
import type { StoreMemberProtocol } from '../../store/member/index.js'
import type { StoreKeyValue, StoreOp, StoreRangeAnswer, StoreRef, StoreTxnAnswer } from '../../store/storage/index.js'
import type { NodeChanges } from '../../topology/index.js'
import type { Followers } from './followers.js'
import type { History } from './history.js'
import type { ChangeableCluster } from './machines.js'
import { storesOf } from './store-members.js'

export interface ResettableCluster extends ChangeableCluster {
  readonly history: History
  followers: Followers | undefined
  inTurn<V>(change: () => Promise<V>): Promise<V>
  keepFacts(): void
  ready(): Promise<void>
}

export interface Remembered {
  readonly revision: number
  /** The changes after this revision belong to the current test. */
  since: number
  readonly values: ReadonlyMap<string, Uint8Array>
  /** The store's history has been compacted up to this revision. */
  compacted: number
  /** The revision at which each key was last restored. */
  readonly restored: Map<string, number>
  readonly nodes: NodeChanges
  /** How far the cluster's clock was ahead of `performance.now()`. */
  readonly aheadMs: number
}

export interface ResetOptions {
  /** Set the clock back by the time that was skipped. */
  readonly clock?: boolean
  /** Heal all faults first. */
  readonly faults?: boolean
}

const askMs = 10_000
const retryMs = 50
const passing = ['no leader', 'leader lost', 'unreachable', 'down']
const opsPerTxn = 100 // The store accepts at most 128 operations per transaction.
const root = '/registry/'
const rootEnd = '/registry0' // The first key after all keys with the prefix `/registry/`.
const ofNow = /^\/registry\/(leases|events)\//
/** Controllers create these objects. They are deleted after their owners, so that they are not recreated. */
const madeByOthers = /^\/registry\/(pods|replicasets|jobs|controllerrevisions|endpointslices|services\/endpoints)\//

const completeTimeoutMs = 30_000
/** The number of passes is limited, because a program that is still running would write again after each. */
const passesMax = 3
const compactEveryRevisions = 1_000
const stillTimeoutMs = 1_000
/** We only wait for timers up to this long. Longer ones are retries, which will see the state after the reset. */
const momentMs = 4
/** A clock offset below this is measurement noise, not skipped time. */
const clockSlackMs = 50

/**
 * Waits for the objects that an API server creates shortly after it starts serving, such as the default roles. They
 * belong in the baseline.
 */
async function completed({ plan, runtime }: ResettableCluster): Promise<void> {
  const servers = plan.machines.flatMap(({ children }) => children.filter(({ actor }) => actor === 'apiserver').map(one => one.address))
  const isComplete = (): boolean => servers.some(address => runtime.facts.of(address)?.complete === true)
  await new Promise<void>((resolve, reject) => {
    const finish = (then: () => void): void => {
      clearTimeout(late)
      stopListening()
      then()
    }
    const late = setTimeout(() => finish(() => reject(new Error('the default roles were not written in time'))), completeTimeoutMs)
    const stopListening = runtime.facts.listen(() => void (isComplete() && finish(resolve)))
    if (isComplete()) finish(resolve)
  })
}

export async function remember(cluster: ResettableCluster): Promise<Remembered> {
  await completed(cluster)
  const { kvs, revision } = await inStore<StoreRangeAnswer>(cluster, 'range', { key: root, end: rootEnd })
  const values = new Map(kvs.map(({ key, value }) => [key, value]))
  return {
    revision,
    since: revision,
    compacted: revision,
    values,
    restored: new Map(),
    nodes: cluster.nodeChanges,
    aheadMs: aheadMsOf(cluster)
  }
}

const aheadMsOf = ({ runtime }: ResettableCluster): number => runtime.clock.nowMs() - performance.now()

/** Resolves to the revision after which the next test begins. */
export async function reset(
  cluster: ResettableCluster,
  then: Remembered,
  { clock = false, faults = false }: ResetOptions
): Promise<number> {
  if (faults) await healAll(cluster)
  if (cluster.nodeChanges !== then.nodes) await cluster.inTurn(async () => (await import('./nodes.js')).changeMachines(cluster, then.nodes))
  const skippedMs = aheadMsOf(cluster) - then.aheadMs
  if (clock && skippedMs > clockSlackMs) {
    await cluster.runtime.setClockBack(skippedMs)
    await cluster.followers?.synchronize()
    cluster.keepFacts()
  }
  await compact(cluster, then)
  await takeBack(cluster, then)
  for (let pass = 1; pass < passesMax; pass++) {
    await stillness(cluster)
    if (!(await takeBack(cluster, then))) break
  }
  await cluster.history.clear()
  return then.since
}

async function healAll(cluster: ResettableCluster): Promise<void> {
  const driver = cluster.faultsIfAny
  if (driver === undefined) return
  await driver.inject({ action: 'heal', targets: [], all: true })
  await cluster.ready()
}

/**
 * Compacts the history from before the test that just ended, which is no longer read. Otherwise a thousand tests would
 * fill the store's history and log.
 */
async function compact(cluster: ResettableCluster, then: Remembered): Promise<void> {
  if (then.since - then.compacted < compactEveryRevisions) return
  then.compacted = then.since
  // The store rejects this if it has already compacted further.
  await inStore(cluster, 'compact', { revision: then.since }).catch(() => undefined)
  await Promise.all(storesOf(cluster).map(store => cluster.runtime.call(store as Ref<StoreMemberProtocol>, askMs, 'freshSnapshot')))
}

/** Returns false if the store already matched the baseline. */
async function takeBack(cluster: ResettableCluster, then: Remembered): Promise<boolean> {
  const { kvs, revision } = await inStore<StoreRangeAnswer>(cluster, 'range', { key: root, end: rootEnd, keysOnly: true })
  const ops = changesBack(then, kvs)
  then.since = revision
  for (let at = 0; at < ops.length; at += opsPerTxn) {
    const success = ops.slice(at, at + opsPerTxn)
    then.since = (await inStore<StoreTxnAnswer>(cluster, 'txn', { compares: [], success, failure: [], mayUseReserve: true })).revision
    for (const op of success) if (op.type === 'put') then.restored.set(op.key, then.since)
  }
  return ops.length > 0
}

/** Resolves when all components have received the changes and their resulting writes are stored. */
async function stillness({ runtime }: ResettableCluster): Promise<void> {
  for (const untilMs = performance.now() + stillTimeoutMs; performance.now() < untilMs; await sleep(momentMs)) {
    const { isMoving, waits } = await survey(runtime.where)
    if (!isMoving && waits.every(({ delayMs }) => delayMs > momentMs)) return
  }
}

function changesBack({ revision, values, restored }: Remembered, now: readonly Pick<StoreKeyValue, 'key' | 'modRevision'>[]): StoreOp[] {
  const there = new Set(now.map(({ key }) => key))
  const added = now.filter(({ key }) => !values.has(key)).map(({ key }): StoreOp => ({ type: 'delete', key }))
  const changed = now
    .filter(({ key, modRevision }) => modRevision > (restored.get(key) ?? revision) && values.has(key))
    .map(({ key }) => key)
  const gone = [...values.keys()].filter(key => !there.has(key))
  const back = [...changed, ...gone]
    .filter(key => !ofNow.test(key))
    .map((key): StoreOp => ({ type: 'put', key, value: values.get(key) as Uint8Array }))
  const isLater = ({ key = '' }: { key?: string }): boolean => madeByOthers.test(key)
  return [...back, ...added.filter(op => !isLater(op as { key: string })), ...added.filter(op => isLater(op as { key: string }))]
}

/** Tries the store members in turn while one is down or an election is in progress. All of these requests are safe to repeat. */
async function inStore<T>(cluster: ResettableCluster, type: 'range' | 'txn' | 'compact', body: object): Promise<T> {
  const stores = storesOf(cluster)
  if (stores.length === 0) throw new Error('this cluster has no store of its own: it cannot be reset')
  for (let tries = 0, untilMs = performance.now() + askMs; ; await sleep(retryMs)) {
    const store = stores[tries++ % stores.length] as string as StoreRef
    const answer = await cluster.runtime.call(store, askMs, type, body as never)
    if (answer.ok) return answer.value as T
    const { code, detail } = answer.error
    if (!passing.includes(code) || performance.now() > untilMs) throw new Error(`${store}: ${code}, ${detail}`)
  }
}
