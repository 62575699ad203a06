// Returns the changes in the store since a revision. Objects are passed on as text, without being parsed.

import type { ServerProtocol } from '../../../kubernetes/apiserver/index.js'
import { controlMachineName } from '../../../kubernetes/topology/index.js'
import { ask, type Failure, type Flow, open, type Ref } from '../../../runtime/actor/index.js'
import { errorWithCode, timeoutCodeOf } from '../../../runtime/std/index.js'
import type { StoreEvent, StoreRef } from '../../../store/storage/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { outdatedBaselineMessage, type ResetBaseline } from './reset-to-baseline.js'
import { runningStoreMembers } from './store-members.js'

export interface StoreChangesParams {
  /** The revision to read after. If it is absent, the reply holds the objects of the state that `reset` restores. */
  readonly after?: number
}

export interface StoreChangesReply {
  readonly revision: number
  /** Whether there are more changes after `revision`. */
  readonly more: boolean
  readonly changes: readonly StoreChangeText[]
}

/** A change without an `object` is a deletion. */
export interface StoreChangeText {
  readonly key: string
  readonly revision: number
  readonly object?: string
}

interface Change {
  readonly key: string
  readonly revision: number
  readonly value?: Uint8Array
}

interface Changes extends Omit<StoreChangesReply, 'changes'> {
  readonly changes: readonly Change[]
}

type ReadFailure = Pick<Failure, 'code' | 'detail'>

const requestTimeoutMs = 5_000
const idleMs = 2_000
const window = 1_024
const bytesMax = 16 << 20 // The size limit for one response.
const root = '/registry/'
/** We watch all keys, not only API objects, so that every revision produces an event. */
const everyKey = { key: '\0', end: '\0' }
const decoder = new TextDecoder()

export async function readStoreChanges(
  cluster: ClusterInfo,
  baseline: ResetBaseline | undefined,
  { after }: StoreChangesParams
): Promise<StoreChangesReply> {
  if (baseline === undefined) throw new Error('there is no remembered state to start from')
  if (baseline.isOutdated === true) throw new Error(outdatedBaselineMessage)
  if (after === undefined) {
    const changes = [...baseline.values].map(([key, value]) => ({ key, revision: baseline.revision, value }))
    return decodeChanges(cluster, { revision: baseline.since, more: true, changes })
  }
  let failure: ReadFailure = { code: 'no store', detail: 'this cluster has no store of its own' }
  for (const store of runningStoreMembers(cluster)) {
    const result = await cluster.runtime.perform(() => changesAfter(store as string as StoreRef, after))
    if ('changes' in result) return decodeChanges(cluster, result)
    failure = {
      code: result.code,
      detail: `${store}: ${result.code === 'compacted' ? compactedMessage : result.detail}`
    }
  }
  throw errorWithCode(`the store's history cannot be read: ${failure.detail}`, timeoutCodeOf(failure))
}

/** Returns the changes up to the last write that was acknowledged before this call, or as many as fit. */
function* changesAfter(store: StoreRef, after: number): Flow<Changes | ReadFailure> {
  const newest = yield* ask(store, requestTimeoutMs, 'revision')
  if (!newest.ok) return newest.error
  const changes: Change[] = []
  if (newest.value.revision <= after) return { revision: after, more: false, changes }
  const opened = yield* open(store, requestTimeoutMs, 'watch', { ...everyKey, startRevision: after + 1 }, window)
  if (!opened.ok) return opened.error
  let revision = after
  let bytes = 0
  while (revision < newest.value.revision && bytes < bytesMax) {
    const batch = yield* opened.value.next(idleMs)
    if (batch.kind === 'failed') return batch.error
    if (batch.kind !== 'items') {
      opened.value.close()
      return { code: 'timeout', detail: 'it does not respond' }
    }
    for (const { events, revision: upTo } of batch.items) {
      for (const event of events) {
        const change = changeOf(event)
        if (change === undefined) continue
        changes.push(change)
        bytes += change.value?.length ?? 0
      }
      revision = Math.max(revision, upTo)
    }
  }
  opened.value.close()
  return { revision, more: revision < newest.value.revision, changes }
}

const compactedMessage =
  'the history since the start was compacted: call reset() before each test, and check() after it'

function changeOf({ type, kv: { key, modRevision: revision, value } }: StoreEvent): Change | undefined {
  if (!key.startsWith(root)) return undefined
  return type === 'delete' ? { key, revision } : { key, revision, value }
}

const encryptedPrefix = 'k8s:enc:'
const isEncrypted = ({ value }: Change): boolean =>
  decoder.decode(value?.subarray(0, encryptedPrefix.length)) === encryptedPrefix

/** Converts the values to text. Encrypted values are first sent to an API server to be decrypted. */
async function decodeChanges(
  { runtime, member }: ClusterInfo,
  { changes, ...reply }: Changes
): Promise<StoreChangesReply> {
  const encrypted = changes.filter(isEncrypted)
  const values = new Map(changes.map(change => [change, change.value]))
  if (encrypted.length > 0) {
    const entries = encrypted.map(({ key, value }) => ({ key, value: value as Uint8Array }))
    const decrypted = await runtime.call(
      `${controlMachineName(0, member)}/apiserver` as Ref<ServerProtocol>,
      requestTimeoutMs,
      'reveal',
      entries
    )
    if (!decrypted.ok)
      throw errorWithCode(
        `encrypted objects cannot be checked: ${decrypted.error.detail}`,
        timeoutCodeOf(decrypted.error)
      )
    for (const [index, change] of encrypted.entries()) {
      const value = decrypted.value[index]
      if (value === undefined || value === null)
        throw new Error(`${change.key} cannot be decrypted, so it cannot be checked`)
      values.set(change, value)
    }
  }
  const decoded = changes.map((change): StoreChangeText => {
    const value = values.get(change)
    return { key: change.key, revision: change.revision, ...(value !== undefined && { object: decoder.decode(value) }) }
  })
  return { ...reply, changes: decoded }
}
