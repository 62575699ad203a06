// Restores the store to a saved baseline between tests. The baseline is kept as unparsed bytes.
//
// Watchers see ordinary updates and deletions. Writes that were already in flight are undone too. Events and Leases
// that are in the baseline are not restored, but newer ones are deleted.

import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeChanges } from '../../../kubernetes/topology/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import { errorWithCode, noResponseCode, timeoutCodeOf } from '../../../runtime/std/index.js'
import { confirmActivity } from '../../../runtime/threads/index.js'
import type { StoreMemberProtocol } from '../../../store/member/index.js'
import type {
  StoreKeyValue,
  StoreOp,
  StoreRangeResponse,
  StoreRef,
  StoreTxnResponse
} from '../../../store/storage/index.js'
import { volumeKeyPrefix } from '../kept-volumes.js'
import type { ClockFollowers } from './clock-follower-coordinator.js'
import type { RequestHistory } from './request-history.js'
import { deleteVolumes, findDeletableVolumes } from './reset-volumes.js'
import type { ChangeableCluster } from './start-stop-machines.js'
import { runningStoreMembers } from './store-members.js'
import { backOffSkipsMax } from './wait-until-idle.js'

export interface ResettableCluster extends ChangeableCluster {
  readonly clockOffsetMs: number
  readonly history: RequestHistory
  followers: ClockFollowers | undefined
  enqueueChange<V>(change: () => Promise<V>): Promise<V>
  saveMetadata(): void
  ready(): Promise<void>
}

export interface ResetBaseline {
  readonly revision: number
  /** The changes after this revision belong to the current test. */
  since: number
  readonly values: ReadonlyMap<string, Uint8Array>
  /** The store's history has been compacted up to this revision. */
  compacted: number
  /** The revision at which each key was last restored. */
  readonly restored: Map<string, number>
  readonly nodes: NodeChanges
  readonly clockOffsetMs: number
  /** Set once the store has been restored from a backup, after which these revisions mean other changes. */
  isOutdated?: boolean
}

export const outdatedBaselineMessage =
  'the store has been restored from a backup since its state was remembered: launch a new cluster'

export interface ResetOptions {
  /** Set the clock back by the time that was skipped. */
  readonly clock?: boolean
  /** Heal all faults first. */
  readonly faults?: boolean
}

const requestTimeoutMs = 10_000
const retryMs = 50
const transientErrors = ['no leader', 'leader lost', 'unreachable', 'down']
const opsPerTxn = 100 // The store accepts at most 128 operations per transaction.
const root = '/registry/'
const rootEnd = '/registry0' // The first key after all keys with the prefix `/registry/`.
const ephemeralKeys = /^\/registry\/(leases|events)\//
/** Controllers create these objects. They are deleted after their owners, so that they are not recreated. */
const controllerCreatedKeys =
  /^\/registry\/(pods|replicasets|jobs|controllerrevisions|endpointslices|services\/endpoints)\//

const completeTimeoutMs = 30_000
/** The number of passes is limited, because a program that is still running would write again after each. */
const passesMax = 3
const compactEveryRevisions = 1_000
const idleTimeoutMs = 1_000
/** We only wait for timers up to this long. Longer ones are retries, which will see the state after the reset. */
const shortWaitMs = 4
/** A clock offset below this is measurement noise, not skipped time. */
const clockSlackMs = 50

/**
 * Waits for the objects that an API server creates shortly after it starts serving, such as the default roles. They
 * belong in the baseline.
 */
async function waitForBootstrap({ topology, runtime }: ResettableCluster): Promise<void> {
  const servers = topology.machines.flatMap(({ children }) =>
    children.filter(({ actor }) => actor === 'apiserver').map(child => child.address)
  )
  const isComplete = (): boolean => servers.some(address => runtime.facts.of(address)?.complete === true)
  await new Promise<void>((resolve, reject) => {
    const finish = (settle: () => void): void => {
      clearTimeout(timeout)
      stopListening()
      settle()
    }
    const timeout = setTimeout(
      () => finish(() => reject(errorWithCode('the default roles were not written in time', noResponseCode))),
      completeTimeoutMs
    )
    const stopListening = runtime.facts.listen(() => void (isComplete() && finish(resolve)))
    if (isComplete()) finish(resolve)
  })
}

export async function captureBaseline(cluster: ResettableCluster): Promise<ResetBaseline> {
  await waitForBootstrap(cluster)
  const { kvs, revision } = await callStore<StoreRangeResponse>(cluster, 'range', { key: root, end: rootEnd })
  const values = new Map(kvs.map(({ key, value }) => [key, value]))
  return {
    revision,
    since: revision,
    compacted: revision,
    values,
    restored: new Map(),
    nodes: cluster.nodeChanges,
    clockOffsetMs: cluster.clockOffsetMs
  }
}

/** Resolves to the revision after which the next test begins. */
export async function reset(
  cluster: ResettableCluster,
  baseline: ResetBaseline,
  { clock = false, faults = false }: ResetOptions
): Promise<number> {
  if (baseline.isOutdated === true) throw new Error(outdatedBaselineMessage)
  if (faults) await healAll(cluster)
  if (cluster.nodeChanges !== baseline.nodes)
    await cluster.enqueueChange(async () =>
      (await import('./add-remove-nodes.js')).changeMachines(cluster, baseline.nodes)
    )
  const skippedMs = cluster.clockOffsetMs - baseline.clockOffsetMs
  if (clock && skippedMs > clockSlackMs) {
    await cluster.runtime.setClockBack(skippedMs)
    await cluster.followers?.synchronize()
  }
  await compact(cluster, baseline)
  await restoreBaseline(cluster, baseline)
  for (let pass = 1; pass < passesMax; pass++) {
    await waitUntilIdle(cluster)
    if (!(await restoreBaseline(cluster, baseline))) break
  }
  if (clock) cluster.saveMetadata() // The earlier time is saved only when the later objects are gone.
  await cluster.history.clear()
  return baseline.since
}

async function healAll(cluster: ResettableCluster): Promise<void> {
  const driver = cluster.loadedFaults
  if (driver === undefined) return
  await driver.inject({ action: 'heal', targets: [], all: true })
  await cluster.ready()
}

/**
 * Compacts the history from before the test that just ended, which is no longer read. Otherwise a thousand tests would
 * fill the store's history and log.
 */
async function compact(cluster: ResettableCluster, baseline: ResetBaseline): Promise<void> {
  if (baseline.since - baseline.compacted < compactEveryRevisions) return
  baseline.compacted = baseline.since
  // The store rejects this if it has already compacted further.
  await callStore(cluster, 'compact', { revision: baseline.since }).catch(() => undefined)
  await Promise.all(
    runningStoreMembers(cluster).map(store =>
      cluster.runtime.call(store as Ref<StoreMemberProtocol>, requestTimeoutMs, 'freshSnapshot')
    )
  )
}

/** Returns false if the store already matched the baseline. */
async function restoreBaseline(cluster: ResettableCluster, baseline: ResetBaseline): Promise<boolean> {
  const { kvs, revision } = await callStore<StoreRangeResponse>(cluster, 'range', {
    key: root,
    end: rootEnd,
    keysOnly: true
  })
  const ops = restoreOps(baseline, kvs)
  const addedVolumes = kvs
    .filter(({ key }) => key.startsWith(volumeKeyPrefix) && !baseline.values.has(key))
    .map(({ key }) => key.slice(volumeKeyPrefix.length))
  const deletable = addedVolumes.length === 0 ? [] : await findDeletableVolumes(cluster, addedVolumes)
  baseline.since = revision
  for (let at = 0; at < ops.length; at += opsPerTxn) {
    const success = ops.slice(at, at + opsPerTxn)
    baseline.since = (
      await callStore<StoreTxnResponse>(cluster, 'txn', { compares: [], success, failure: [], mayUseReserve: true })
    ).revision
    for (const op of success) if (op.type === 'put') baseline.restored.set(op.key, baseline.since)
  }
  deleteVolumes(cluster, deletable)
  return ops.length > 0
}

/**
 * Resolves when all components have received the changes and their resulting writes are stored, or after
 * `idleTimeoutMs`.
 */
async function waitUntilIdle({ runtime }: ResettableCluster): Promise<void> {
  let backOffSkips = 0
  for (const untilMs = performance.now() + idleTimeoutMs; performance.now() < untilMs; await sleep(shortWaitMs)) {
    const { isMoving, waits, isBackingOff } = await confirmActivity(runtime.where)
    if (isMoving || waits.some(({ delayMs }) => delayMs <= shortWaitMs)) continue
    if (!isBackingOff || backOffSkips++ === backOffSkipsMax) return
    await runtime.skipBackOffs()
  }
}

function restoreOps(
  { revision, values, restored }: ResetBaseline,
  now: readonly Pick<StoreKeyValue, 'key' | 'modRevision'>[]
): StoreOp[] {
  const existing = new Set(now.map(({ key }) => key))
  const added = now.filter(({ key }) => !values.has(key)).map(({ key }): StoreOp => ({ type: 'delete', key }))
  const changed = now
    .filter(({ key, modRevision }) => modRevision > (restored.get(key) ?? revision) && values.has(key))
    .map(({ key }) => key)
  const deleted = [...values.keys()].filter(key => !existing.has(key))
  const puts = [...changed, ...deleted]
    .filter(key => !ephemeralKeys.test(key))
    .map((key): StoreOp => ({ type: 'put', key, value: values.get(key) as Uint8Array }))
  const isDeletedLast = ({ key = '' }: { key?: string }): boolean => controllerCreatedKeys.test(key)
  return [
    ...puts,
    ...added.filter(op => !isDeletedLast(op as { key: string })),
    ...added.filter(op => isDeletedLast(op as { key: string }))
  ]
}

/**
 * Tries the store members in turn while one is down or an election is in progress. All of these requests are safe to
 * repeat.
 */
async function callStore<T>(cluster: ResettableCluster, type: 'range' | 'txn' | 'compact', body: object): Promise<T> {
  const stores = runningStoreMembers(cluster)
  if (stores.length === 0) throw new Error('this cluster has no store of its own: it cannot be reset')
  for (let tries = 0, untilMs = performance.now() + requestTimeoutMs; ; await sleep(retryMs)) {
    const store = stores[tries++ % stores.length] as string as StoreRef
    const reply = await cluster.runtime.call(store, requestTimeoutMs, type, body as never)
    if (reply.ok) return reply.value as T
    const { code, detail } = reply.error
    if (!transientErrors.includes(code) || performance.now() > untilMs)
      throw errorWithCode(`${store}: ${code}, ${detail}`, timeoutCodeOf(reply.error))
  }
}
