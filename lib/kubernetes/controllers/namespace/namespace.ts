// The namespace controller deletes the content of a terminating namespace, and removes the namespace's finalizer once
// it is empty.
//
// Pods are deleted before everything else (OrderedNamespaceDeletion), so that the objects that protect pods outlive
// them. While objects remain, the controller looks again after half the time that they may need.

import type { Flow } from '../../../runtime/actor/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import { type ApiError, type ApiResult, forEachPage, lastChangeOf, ok, resources } from '../../client/index.js'
import type { Namespace } from '../../kinds/index.js'
import { type ApiObject, isBeingDeleted, parseTime, semanticEqual } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { type DiscoveredResource, discover } from '../discovery.js'
import { holdOfNamespace } from './namespace-hold.js'
import { recheckDelayMs } from './recheck-delay.js'
import { type NamespaceContentReport, namespaceConditions, type RemainingObjects } from './termination-conditions.js'

export const namespaceController: ControllerDefinition = {
  name: 'namespace-controller',
  startTriggers: [
    { resource: resources.namespaces, filter: ({ metadata }) => metadata.deletionTimestamp !== undefined }
  ],
  rateFactors: { qps: 20, burst: 100 },
  start: scope => new NamespaceController(scope)
}

const finalizer = 'kubernetes'
const backOffMaxMs = 60_000 // The maximum retry delay after failures, which matches upstream.

class NamespaceController {
  readonly #scope: ControllerScope
  readonly #namespaces
  readonly #queue
  /** When the controller first saw each namespace terminate. */
  readonly #sinceMs = new Map<string, number>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#queue = scope.loop({
      workers: scope.options.concurrentNamespaceSyncs,
      backOffMaxMs,
      objectOf: name => this.#namespaces.store.get(name),
      reconcile: name => this.#reconcile(name)
    })
    this.#namespaces = scope.informer({ resource: resources.namespaces })
    const enqueueIfTerminating = (namespace: Namespace): void => {
      if (isBeingDeleted(namespace)) this.#enqueue(namespace)
    }
    this.#namespaces.addHandler({
      add: enqueueIfTerminating,
      update(old, namespace) {
        // The reconcile that wrote a status has scheduled the next one.
        if (!isBeingDeleted(old) || semanticEqual(old.status, namespace.status)) enqueueIfTerminating(namespace)
      },
      delete: ({ metadata }) => void this.#sinceMs.delete(metadata.name ?? '')
    })
    scope.endHoldsOnDeletion(this.#namespaces)
  }

  #enqueue(namespace: Namespace): void {
    const { name = '' } = namespace.metadata
    const { ctx, options, holds } = this.#scope
    this.#queue.addAwaited(name, options.namespaceDelayMs)
    if (this.#sinceMs.has(name)) return
    this.#sinceMs.set(name, ctx.clusterMs)
    holds.set(namespace, { text: `waits ${formatDuration(options.namespaceDelayMs)} before it empties {}` })
  }

  *#reconcile(name: string): Flow<ReconcileResult> {
    const { client, ctx } = this.#scope
    const read = yield* client.get(resources.namespaces, { name })
    if (!read.ok) return doneOrRetry(read)
    let namespace = read.value
    if (namespace.metadata.deletionTimestamp === undefined || !(namespace.spec?.finalizers ?? []).includes(finalizer)) {
      this.#scope.holds.set(namespace, undefined)
      return 'done'
    }
    const causes = [lastChangeOf(namespace, 'terminating')]
    const report = yield* this.#scope.because(
      { reason: `the namespace ${name} was being deleted`, causes },
      this.#deleteAllContent(name)
    )
    this.#scope.holds.set(namespace, holdOfNamespace(report))
    const failures = [...report.discoveryFailures, ...report.deletionFailures]
    const conditions = [...namespaceConditions(namespace.status?.conditions, report, ctx.clusterMs)]
    const status = { ...namespace.status, phase: 'Terminating', conditions }
    const hasNewStatus = !semanticEqual(status, namespace.status)
    const isOverdue = failures.length === 0 && !this.#scheduleRecheck(namespace, report.remaining, hasNewStatus)
    if (hasNewStatus) {
      const updated = yield* client.updateStatus(resources.namespaces, { ...namespace, status })
      if (!updated.ok) return 'retry'
      namespace = updated.value
    }
    if (failures.length > 0) return { blockedBy: `cannot empty namespace ${name}: ${failures[0]}` }
    if (isOverdue) return { blockedBy: `the objects in namespace ${name} have outlasted their grace periods` }
    if (report.remaining.length > 0) return 'done'
    const finalizers = (namespace.spec?.finalizers ?? []).filter(candidate => candidate !== finalizer)
    const finalization = client.update(
      resources.namespaces,
      { ...namespace, spec: { ...namespace.spec, finalizers } },
      { subresource: 'finalize' }
    )
    return doneOrRetry(yield* this.#scope.because({ reason: 'it was empty', causes }, finalization))
  }

  /** Returns false if the objects are overdue, which leaves the time of the next check to the queue's backoff. */
  #scheduleRecheck({ metadata }: Namespace, remaining: readonly RemainingObjects[], hasNewStatus: boolean): boolean {
    if (remaining.length === 0) return true
    const { ctx, options } = this.#scope
    const { name = '', deletionTimestamp = '' } = metadata
    const deletedForMs = ctx.clusterMs - (parseTime(deletionTimestamp) ?? ctx.clusterMs)
    const waitedMs = Math.max(0, ctx.clusterMs - (this.#sinceMs.get(name) ?? ctx.clusterMs))
    const delayMs = recheckDelayMs(remaining, waitedMs, options.namespaceRecheckMsMax, deletedForMs)
    if (delayMs === undefined) return false
    // Upstream also queues a namespace for its own write of the status, and keeps only the earlier of the two times.
    if (hasNewStatus && options.namespaceDelayMs < delayMs) this.#queue.addAwaited(name, options.namespaceDelayMs)
    else this.#queue.addAfter(name, delayMs, 'monotonic')
    return true
  }

  *#deleteAllContent(namespace: string): Flow<NamespaceContentReport> {
    const { resources: served, failures } = yield* discover(this.#scope.discoveryClient)
    const discoveryFailures = failures.map(({ text }) => text)
    const deletable = served.filter(
      ({ namespaced, verbs }) => namespaced && verbs.includes('delete') && verbs.includes('list')
    )
    const isPods = ({ group, plural }: DiscoveredResource): boolean => group === '' && plural === 'pods'
    const podsReport = yield* this.#deleteKinds(namespace, deletable.filter(isPods))
    // A discovery failure does not stop the deletion here. It can hide other kinds, but never pods.
    if (podsReport.remaining.length > 0 || podsReport.deletionFailures.length > 0)
      return { ...podsReport, discoveryFailures }
    const othersReport = yield* this.#deleteKinds(
      namespace,
      deletable.filter(resource => !isPods(resource))
    )
    return { ...othersReport, discoveryFailures }
  }

  *#deleteKinds(
    namespace: string,
    kinds: readonly DiscoveredResource[]
  ): Flow<Omit<NamespaceContentReport, 'discoveryFailures'>> {
    const results: (RemainingObjects | ApiError)[] = []
    for (const resource of kinds) results.push(yield* this.#deleteKind(namespace, resource))
    const errors = results.filter(result => 'message' in result)
    return {
      deletionFailures: errors.map(({ message }) => message),
      causes: errors[0]?.causes,
      remaining: results.filter(result => 'objects' in result).filter(({ objects }) => objects.length > 0)
    }
  }

  /** Deletes all objects of one kind in the namespace. Returns the objects that remain, or the error. */
  *#deleteKind(namespace: string, resource: DiscoveredResource): Flow<RemainingObjects | ApiError> {
    const deleted = yield* this.#deleteObjects(namespace, resource)
    const listed = deleted.ok ? yield* this.#listMetadata(namespace, resource) : deleted
    if (listed.ok) return { resource, objects: listed.value }
    return listed.error.code === 404 || listed.error.code === 405 ? { resource, objects: [] } : listed.error
  }

  *#deleteObjects(namespace: string, resource: DiscoveredResource): Flow<ApiResult<undefined>> {
    const { client } = this.#scope
    const deletion = { propagationPolicy: 'Background' }
    if (resource.verbs.includes('deletecollection'))
      return yield* forEachPage(page =>
        client.deleteCollection(resource, { namespace, heads: true, ...page }, deletion)
      )
    const listed = yield* this.#listMetadata(namespace, resource)
    if (!listed.ok) return listed
    for (const { metadata } of listed.value) {
      const deleted = yield* client.delete(resource, metadata, deletion)
      if (!deleted.ok && deleted.error.reason !== 'NotFound') return deleted
    }
    return ok(undefined)
  }

  /** Lists the metadata of all objects of one kind. Annotations are dropped because they may be large. */
  *#listMetadata(namespace: string, resource: DiscoveredResource): Flow<ApiResult<readonly ApiObject[]>> {
    const objects: ApiObject[] = []
    const listed = yield* forEachPage(
      page => this.#scope.client.list(resource, { namespace, heads: true, ...page }),
      items =>
        objects.push(...items.map(({ metadata: { annotations: _, ...metadata }, ...head }) => ({ ...head, metadata })))
    )
    return listed.ok ? ok(objects) : listed
  }
}
