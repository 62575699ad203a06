// The namespace controller deletes the content of a terminating namespace, and removes the namespace's finalizer once
// it is empty.
//
// Pods are deleted before everything else (OrderedNamespaceDeletion), so that the objects that protect pods outlive
// them. While objects remain, the controller polls only their kinds, at growing intervals. When they are gone, it
// checks all kinds once more.

import type { Flow } from '../../../runtime/actor/index.js'
import { forEachPage, ok, type Result, resources } from '../../client/index.js'
import type { Namespace } from '../../kinds/index.js'
import { type ApiObject, semanticEqual } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { type Discovered, discover } from '../discovery.js'
import { type ContentReport, namespaceConditions, type Remaining } from './namespace-plan.js'

export const namespaceController: ControllerDefinition = {
  name: 'namespace-controller',
  interests: [{ resource: resources.namespaces, wants: ({ metadata }, deleted) => !deleted && metadata.deletionTimestamp !== undefined }],
  needs: [],
  start: scope => new NamespaceController(scope)
}

const finalizer = 'kubernetes'
// The controller does not watch the remaining objects, so it polls. The delay is a quarter of the time that it has
// already waited, on the real clock.
const lookAgainShare = 0.25
const lookAgainMinMs = 20
const lookAgainMaxMs = 8_000 // Upstream waits equally long for finalizers.
const backOffMaxMs = 60_000 // The maximum retry delay after failures, which matches upstream.

interface Waiting {
  readonly sinceMs: number
  readonly kinds: readonly Discovered[] // The kinds that still had objects at the last check.
}

class NamespaceController {
  readonly #scope: ControllerScope
  readonly #namespaces
  readonly #queue
  readonly #waiting = new Map<string, Waiting>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    // The worker count is upstream's default for `--concurrent-namespace-syncs`.
    this.#queue = scope.loop({ workers: 10, backOffMaxMs, reconcile: key => this.#reconcile(key) })
    this.#namespaces = scope.informer({ resource: resources.namespaces })
    const changed = ({ metadata }: Namespace): void => {
      if (metadata.deletionTimestamp !== undefined) this.#queue.add(metadata.name ?? '')
    }
    this.#namespaces.addHandler({
      add: changed,
      update: (_, namespace) => changed(namespace),
      delete: ({ metadata }) => void this.#waiting.delete(metadata.name ?? '')
    })
  }

  *#reconcile(name: string): Flow<Reconciled> {
    const { client, ctx } = this.#scope
    const read = yield* client.get(resources.namespaces, { name })
    if (!read.ok) return doneIf(read)
    let namespace = read.value
    if (namespace.metadata.deletionTimestamp === undefined || !(namespace.spec?.finalizers ?? []).includes(finalizer)) return 'done'
    const report = yield* this.#empty(name)
    const failures = [...report.discoveryFailures, ...report.deletionFailures]
    this.#wait(name, report.remaining, failures.length > 0)
    const conditions = [...namespaceConditions(namespace.status?.conditions, report, ctx.clusterMs)]
    const status = { ...namespace.status, phase: 'Terminating', conditions }
    if (!semanticEqual(status, namespace.status)) {
      const updated = yield* client.updateStatus(resources.namespaces, { ...namespace, status })
      if (!updated.ok) return 'retry'
      namespace = updated.value
    }
    if (failures.length > 0) return { heldUp: `cannot empty namespace ${name}: ${failures[0]}` }
    if (report.remaining.length > 0) return 'done'
    const finalizers = (namespace.spec?.finalizers ?? []).filter(one => one !== finalizer)
    const result = yield* client.update(
      resources.namespaces,
      { ...namespace, spec: { ...namespace.spec, finalizers } },
      { subresource: 'finalize' }
    )
    return doneIf(result)
  }

  /**
   * Schedules the next check of the remaining kinds. After a failure, the queue's backoff sets the time instead, and
   * all kinds are checked.
   */
  #wait(name: string, remaining: readonly Remaining[], hasFailed: boolean): void {
    const { nowMs } = this.#scope.ctx
    const sinceMs = this.#waiting.get(name)?.sinceMs ?? nowMs
    const kinds = remaining.map(({ resource }) => resource)
    this.#waiting.set(name, { sinceMs, kinds: hasFailed ? [] : kinds })
    if (hasFailed || kinds.length === 0) return
    this.#queue.addAfter(name, Math.min(lookAgainMaxMs, Math.max(lookAgainMinMs, (nowMs - sinceMs) * lookAgainShare)), 'real')
  }

  *#empty(namespace: string): Flow<ContentReport> {
    const known = yield* this.#emptyOf(namespace, this.#waiting.get(namespace)?.kinds ?? [])
    if (known.remaining.length > 0) return { ...known, discoveryFailures: [] }
    const { resources: served, failures } = yield* discover(this.#scope.client)
    const discoveryFailures = failures.map(({ text }) => text)
    const deletable = served.filter(({ namespaced, verbs }) => namespaced && verbs.includes('delete') && verbs.includes('list'))
    const isPods = ({ group, plural }: Discovered): boolean => group === '' && plural === 'pods'
    const first = yield* this.#emptyOf(namespace, deletable.filter(isPods))
    // A discovery failure does not stop the deletion here. It can hide other workload kinds, but never pods.
    if (first.remaining.length > 0 || first.deletionFailures.length > 0) return { ...first, discoveryFailures }
    const rest = yield* this.#emptyOf(
      namespace,
      deletable.filter(resource => !isPods(resource))
    )
    return { ...rest, discoveryFailures }
  }

  *#emptyOf(namespace: string, kinds: readonly Discovered[]): Flow<Omit<ContentReport, 'discoveryFailures'>> {
    const parts = yield* this.#scope.all(kinds.map(resource => this.#emptyKind(namespace, resource)))
    return {
      deletionFailures: parts.filter(part => typeof part === 'string'),
      remaining: parts.filter(part => typeof part !== 'string').filter(({ objects }) => objects.length > 0)
    }
  }

  /** Deletes all objects of one kind in the namespace. Returns the objects that remain, or an error message. */
  *#emptyKind(namespace: string, resource: Discovered): Flow<Remaining | string> {
    const { client } = this.#scope
    const before = yield* this.#objectsOf(namespace, resource)
    if (!before.ok) return before.error.code === 404 || before.error.code === 405 ? { resource, objects: [] } : before.error.message
    if (before.value.length === 0) return { resource, objects: [] }
    const deletion = { propagationPolicy: 'Background' }
    if (resource.verbs.includes('deletecollection')) {
      const deleted = yield* forEachPage(page => client.deleteCollection(resource, { namespace, heads: true, ...page }, deletion))
      if (!deleted.ok) return deleted.error.message
    } else {
      for (const { metadata } of before.value) {
        const deleted = yield* client.delete(resource, metadata, deletion)
        if (!deleted.ok && deleted.error.reason !== 'NotFound') return deleted.error.message
      }
    }
    const after = yield* this.#objectsOf(namespace, resource)
    return after.ok ? { resource, objects: after.value } : after.error.message
  }

  /** Lists the metadata of all objects of one kind. Annotations are dropped because they may be large. */
  *#objectsOf(namespace: string, resource: Discovered): Flow<Result<readonly ApiObject[]>> {
    const objects: ApiObject[] = []
    const listed = yield* forEachPage(
      page => this.#scope.client.list(resource, { namespace, heads: true, ...page }),
      items => objects.push(...items.map(({ metadata: { annotations: _, ...metadata }, ...head }) => ({ ...head, metadata })))
    )
    return listed.ok ? ok(objects) : listed
  }
}
