// Sends the statuses of a node's pods to the API, and removes the pods that have finished terminating, as upstream's
// status manager does (pkg/kubelet/status).
//
// One flow does all of that, one request at a time, so a slow request holds up every pod of the node. It works in
// batches. A batch has the latest status of each pod that has an unwritten one, and any new status begins the next
// batch. A periodic sync also repeats failed requests, and restores statuses that another client has overwritten. Its
// timer runs only if it will have something to do.

import {
  type Attribution,
  delay,
  type Flow,
  type FlowHandle,
  sleep,
  sleepBeforeRetry
} from '../../../runtime/actor/index.js'
import {
  type ApiClient,
  type ApiError,
  type ClientContext,
  Holds,
  lastChangeOf,
  resources
} from '../../client/index.js'
import type { Pod, PodStatus } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { PodHistory } from '../pod-history.js'
import { untilNextTickMs } from '../timing.js'
import { mergeStatus, statusPatch } from './patch.js'

export interface StatusOwner {
  readonly uid: string
  /** The pod as the kubelet's watch has last shown it. */
  readonly pod: Pod
  readonly history: PodHistory
}

/** One version of a pod's status. */
interface Report {
  readonly status: PodStatus
  /** Whether the node has released all that the pod had, so that its object may go. */
  readonly isFinal: boolean
}

interface Entry {
  readonly owner: StatusOwner
  report: Report
  /** The pod's revision after the last successful sync. */
  syncedRevision: number
}

interface Update extends Report {
  readonly entry: Entry
  readonly why: Attribution
}

type Wait = (delayMs: number) => Flow<void>

const syncPeriodMs = 10_000
/** A shorter wait is not worth an entry in the history. */
const publishedWaitMsMin = 200
const unwrittenHold = { text: 'has not written the new status of {} yet' }
/** A denial may last for ever, so no test waits for its end. */
const sleepAfterDenial: Wait = delayMs => sleep('cluster', delayMs)
const revisionOf = ({ metadata }: Pod): number => Number(metadata.resourceVersion ?? 0)

export class StatusQueue {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #line: Holds
  readonly #startedMs: number
  readonly #entries = new Map<string, Entry>()
  /** The pods of the next batch, in their order. */
  readonly #unwritten = new Set<Entry>()
  /** The rest of the current batch. The first update is being written. */
  #batch: Update[] = []
  #isWriting = false
  #hasNewStatus = false
  #isSyncDue = false
  #isLinePublished = false
  readonly #syncTimers = new Map<Wait, FlowHandle>()

  constructor(ctx: ClientContext, client: ApiClient) {
    this.#ctx = ctx
    this.#client = client
    this.#line = new Holds(ctx, ctx.self, 'statuses')
    this.#startedMs = ctx.clusterMs
  }

  /** Queues a new status. */
  set(owner: StatusOwner, report: Report): void {
    const entry = this.#entries.getOrInsert(owner.uid, { owner, report, syncedRevision: 0 })
    entry.report = report
    this.#unwritten.add(entry)
    if (this.#isLinePublished) this.#line.set(owner.pod, unwrittenHold)
    this.#hasNewStatus = true
    this.#wake()
  }

  /** Called when the watch has shown a change of a pod. */
  observe({ uid }: StatusOwner): void {
    const entry = this.#entries.get(uid)
    if (entry !== undefined && this.#needsReconcile(entry)) this.#scheduleSync(delay)
  }

  /** Called when a pod has left the API. */
  forget({ uid, pod }: StatusOwner): void {
    const entry = this.#entries.get(uid)
    if (entry === undefined) return
    this.#entries.delete(uid)
    this.#unwritten.delete(entry)
    this.#line.set(pod, undefined)
  }

  #needsReconcile(entry: Entry): boolean {
    const { owner, report, syncedRevision } = entry
    if (revisionOf(owner.pod) <= syncedRevision || this.#unwritten.has(entry)) return false
    if (this.#batch.some(update => update.entry === entry)) return false
    return (report.isFinal && isBeingDeleted(owner.pod)) || patchOf(owner.pod, report.status) !== undefined
  }

  #untilSyncMs(): number {
    return untilNextTickMs(Math.max(0, this.#ctx.clusterMs - this.#startedMs), syncPeriodMs)
  }

  /** The kind of the wait decides whether a test may skip it. */
  #scheduleSync(wait: Wait): void {
    if (!this.#syncTimers.has(wait)) this.#syncTimers.set(wait, this.#ctx.run(this.#syncLater(wait)))
  }

  *#syncLater(wait: Wait): Flow<void> {
    yield* wait(this.#untilSyncMs())
    this.#syncTimers.delete(wait)
    this.#isSyncDue = true
    this.#wake()
  }

  #wake(): void {
    if (this.#isWriting) return
    this.#isWriting = true
    this.#ctx.run(this.#writeBatches())
  }

  *#writeBatches(): Flow<void> {
    const publication = this.#ctx.keepsHistory ? this.#ctx.run(this.#publishLineLater()) : undefined
    while (this.#hasNewStatus || this.#isSyncDue) {
      const syncAtMs = this.#ctx.clusterMs + this.#untilSyncMs()
      this.#batch = this.#takeBatch()
      for (let update = this.#batch[0]; update !== undefined; update = this.#batch[0]) {
        const error = yield* this.#syncPod(update)
        this.#batch.shift()
        this.#finishUpdate(update.entry, error)
      }
      if (this.#ctx.clusterMs >= syncAtMs) this.#isSyncDue = true
    }
    publication?.cancel()
    this.#isLinePublished = false
    this.#isWriting = false
  }

  #takeBatch(): Update[] {
    if (this.#isSyncDue) {
      for (const timer of this.#syncTimers.values()) timer.cancel()
      this.#syncTimers.clear()
      for (const entry of this.#entries.values()) if (this.#needsReconcile(entry)) this.#unwritten.add(entry)
    }
    this.#isSyncDue = false
    this.#hasNewStatus = false
    if (this.#isLinePublished) this.#publishLine()
    const entries = [...this.#unwritten]
    this.#unwritten.clear()
    return entries.map(entry => {
      const { owner, report } = entry
      return { ...report, entry, why: owner.history.attributeStatus(owner.pod, report.status) }
    })
  }

  /** Returns the error of the request that failed, if any. */
  *#syncPod({ entry, status, isFinal, why }: Update): Flow<ApiError | undefined> {
    const { owner } = entry
    const { uid } = owner
    const { namespace, name } = owner.pod.metadata
    const target = { namespace, name }
    let result = yield* this.#client.get(resources.pods, target, { responseFields: ['status'] })
    if (!result.ok) return result.error
    // Another pod may have taken the name.
    if (result.value.metadata.uid !== uid) return void this.forget(owner)
    const changes = patchOf(result.value, status)
    if (changes !== undefined) {
      this.#ctx.attribution = why
      const options = { type: 'strategic', subresource: 'status', responseFields: [] } as const
      result = yield* this.#client.patch(resources.pods, target, { metadata: { uid }, status: changes }, options)
      if (!result.ok) return result.error
      owner.history.statusWritten(why, status)
    }
    if (!isFinal || !isBeingDeleted(result.value)) {
      entry.syncedRevision = revisionOf(result.value)
      return undefined
    }
    this.#ctx.attribution = { reason: 'its containers had stopped', causes: [lastChangeOf(owner.pod, 'terminating')] }
    const deleted = yield* this.#client.delete(resources.pods, target, {
      gracePeriodSeconds: 0,
      preconditions: { uid }
    })
    return deleted.ok ? void this.forget(owner) : deleted.error
  }

  #finishUpdate(entry: Entry, error: ApiError | undefined): void {
    const { owner } = entry
    if (error?.reason === 'NotFound') this.forget(owner)
    if (!this.#entries.has(owner.uid)) return
    // A pod whose status has changed meanwhile goes to the end of the line.
    const hasChanged = this.#unwritten.delete(entry)
    if (hasChanged || error !== undefined) this.#unwritten.add(entry)
    this.#line.set(owner.pod, undefined)
    if (hasChanged && this.#isLinePublished) this.#line.set(owner.pod, unwrittenHold)
    if (error === undefined) return this.observe(owner)
    const { namespace, name } = owner.pod.metadata
    const { code, message, retryable } = error
    if (!retryable) this.#ctx.log('status refused', { pod: `${namespace}/${name}`, code, message })
    this.#scheduleSync(retryable ? sleepBeforeRetry : sleepAfterDenial)
  }

  *#publishLineLater(): Flow<void> {
    yield* sleep('monotonic', publishedWaitMsMin)
    this.#isLinePublished = true
    this.#publishLine()
  }

  #publishLine(): void {
    for (const { owner } of [...this.#batch.map(({ entry }) => entry), ...this.#unwritten])
      if (this.#entries.has(owner.uid)) this.#line.set(owner.pod, unwrittenHold)
  }
}

const patchOf = ({ status: stored = {} }: Pod, status: PodStatus): Record<string, unknown> | undefined =>
  statusPatch(stored, mergeStatus(stored, status))
