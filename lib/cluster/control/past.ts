// Returns the changes in the store since a revision. Objects are passed on as text, without being parsed.

import type { ServerProtocol } from '../../kubernetes/apiserver/index.js'
import { ask, type Flow, open, type Ref } from '../../runtime/actor/index.js'
import type { StoreEvent, StoreRef } from '../../store/storage/index.js'
import { control } from '../../topology/index.js'
import type { ClusterInfo } from '../cluster-info.js'
import type { Remembered } from './reset.js'
import { storesOf } from './store-members.js'

export interface PastParams {
  /** The revision to read after. If it is absent, the reply holds the objects of the state that `reset` restores. */
  readonly after?: number
}

export interface PastReply {
  readonly revision: number
  /** Whether there are more changes after `revision`. */
  readonly more: boolean
  readonly changes: readonly PastChange[]
}

/** A change without an `object` is a deletion. */
export interface PastChange {
  readonly key: string
  readonly revision: number
  readonly object?: string
}

interface Change {
  readonly key: string
  readonly revision: number
  readonly value?: Uint8Array
}

interface Changes extends Omit<PastReply, 'changes'> {
  readonly changes: readonly Change[]
}

const askMs = 5_000
const idleMs = 2_000
const window = 1_024
const bytesMax = 16 << 20 // The size limit for one response.
const root = '/registry/'
/** We watch all keys, not only API objects, so that every revision produces an event. */
const everyKey = { key: '\0', end: '\0' }
const decoder = new TextDecoder()

export async function pastOf(cluster: ClusterInfo, remembered: Remembered | undefined, { after }: PastParams): Promise<PastReply> {
  if (remembered === undefined) throw new Error('there is no remembered state to start from')
  if (after === undefined) {
    const changes = [...remembered.values].map(([key, value]) => ({ key, revision: remembered.revision, value }))
    return revealed(cluster, { revision: remembered.since, more: true, changes })
  }
  let failure = 'this cluster has no store of its own'
  for (const store of storesOf(cluster)) {
    const read = await cluster.runtime.perform(() => changesAfter(store as string as StoreRef, after))
    if (typeof read !== 'string') return revealed(cluster, read)
    failure = `${store}: ${read}`
  }
  throw new Error(`the store's history cannot be read: ${failure}`)
}

/**
 * Returns the changes up to the last write that was acknowledged before this call, or as many as fit. Returns an error
 * message on failure.
 */
function* changesAfter(store: StoreRef, after: number): Flow<Changes | string> {
  const newest = yield* ask(store, askMs, 'revision')
  if (!newest.ok) return newest.error.detail
  const changes: Change[] = []
  if (newest.value.revision <= after) return { revision: after, more: false, changes }
  const opened = yield* open(store, askMs, 'watch', { ...everyKey, startRevision: after + 1 }, window)
  if (!opened.ok) return opened.error.code === 'compacted' ? forgotten : opened.error.detail
  let revision = after
  let bytes = 0
  while (revision < newest.value.revision && bytes < bytesMax) {
    const batch = yield* opened.value.next(idleMs)
    if (batch.kind === 'failed') return batch.error.code === 'compacted' ? forgotten : batch.error.detail
    if (batch.kind !== 'items') {
      opened.value.close()
      return 'it does not respond'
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

const forgotten = 'the history since the start was compacted: call reset() before each test, and check() after it'

function changeOf({ type, kv: { key, modRevision: revision, value } }: StoreEvent): Change | undefined {
  if (!key.startsWith(root)) return undefined
  return type === 'delete' ? { key, revision } : { key, revision, value }
}

const encryptedHead = 'k8s:enc:'
const isEncrypted = ({ value }: Change): boolean => decoder.decode(value?.subarray(0, encryptedHead.length)) === encryptedHead

/** Converts the values to text. Encrypted values are first sent to an API server to be decrypted. */
async function revealed({ runtime, member }: ClusterInfo, { changes, ...reply }: Changes): Promise<PastReply> {
  const encrypted = changes.filter(isEncrypted)
  const values = new Map(changes.map(change => [change, change.value]))
  if (encrypted.length > 0) {
    const asked = encrypted.map(({ key, value }) => ({ key, value: value as Uint8Array }))
    const answer = await runtime.call(`${control(0, member)}/apiserver` as Ref<ServerProtocol>, askMs, 'reveal', asked)
    if (!answer.ok) throw new Error(`encrypted objects cannot be checked: ${answer.error.detail}`)
    for (const [index, change] of encrypted.entries()) {
      const value = answer.value[index]
      if (value === undefined || value === null) throw new Error(`${change.key} cannot be decrypted, so it cannot be checked`)
      values.set(change, value)
    }
  }
  const shown = changes.map((change): PastChange => {
    const value = values.get(change)
    return { key: change.key, revision: change.revision, ...(value !== undefined && { object: decoder.decode(value) }) }
  })
  return { ...reply, changes: shown }
}
