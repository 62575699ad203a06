// The pod garbage collector deletes pods that no other component will: excess terminated pods, pods on nodes that are
// gone or out of service, and terminating pods that were never scheduled. A pod that is not yet terminal is marked as
// Failed first.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'
import { disrupt, fail } from '../pods/pod-disruption.js'
import { isPodTerminal } from '../pods/pod-state.js'
import { type Doomed, planPodGc } from './pod-gc-plan.js'

export const podGcController: ControllerDefinition = {
  name: 'pod-garbage-collector',
  interests: [{ resource: resources.pods }, { resource: resources.nodes, wants: (_, deleted) => deleted }],
  needs: [],
  startDelayMs: 10_000,
  start: scope => new PodGcController(scope)
}

const sweep = 'sweep'

class PodGcController {
  readonly #scope: ControllerScope
  readonly #pods
  readonly #nodes
  readonly #queue
  readonly #missing = new Map<string, { readonly sinceMs: number; gone: boolean }>()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#pods = scope.informer({ resource: resources.pods })
    this.#nodes = scope.informer({ resource: resources.nodes })
    this.#queue = scope.loop({ workers: 1, reconcile: () => this.#sweep() })
    this.#queue.add(sweep)
    this.#pods.addHandler({ add: pod => this.#seen(pod), update: (_, pod) => this.#seen(pod) })
    this.#nodes.addHandler({ delete: () => this.#queue.add(sweep) })
  }

  // A terminating pod that was never scheduled triggers a sweep immediately. Otherwise the user who deleted it would
  // see it hang until the next periodic sweep.
  #seen(pod: Pod): void {
    if (isBeingDeleted(pod) && (pod.spec.nodeName ?? '') === '') this.#queue.add(sweep)
  }

  *#sweep(): Flow<Reconciled> {
    const { options } = this.#scope
    this.#queue.addAfter(sweep, options.podGcPeriodMs, 'cluster')
    yield* this.#verifyNodes()
    const isGone = (name: string): boolean => this.#missing.get(name)?.gone === true
    const doomed = planPodGc([...this.#pods.store.values()], options.terminatedPodsMax, isGone, name => this.#nodes.store.get(name))
    const results: boolean[] = []
    for (const one of doomed) results.push(yield* this.#end(one))
    return results.every(ended => ended) ? 'done' : 'retry'
  }

  /**
   * Marks a node as gone once it has been missing from the cache for the quarantine period and a live read confirms
   * that it does not exist.
   */
  *#verifyNodes(): Flow<void> {
    const { ctx, client, options } = this.#scope
    const named = new Set([...this.#pods.store.values()].map(({ spec }) => spec.nodeName ?? ''))
    named.delete('')
    for (const name of this.#missing.keys()) if (!named.has(name) || this.#nodes.store.get(name) !== undefined) this.#missing.delete(name)
    for (const name of named) {
      if (this.#nodes.store.get(name) !== undefined) continue
      const missing = this.#missing.get(name) ?? { sinceMs: ctx.clusterMs, gone: false }
      this.#missing.set(name, missing)
      const leftMs = missing.sinceMs + options.orphanQuarantineMs - ctx.clusterMs
      if (missing.gone) continue
      if (leftMs > 0) {
        this.#queue.addAfter(sweep, leftMs, 'cluster')
        continue
      }
      const live = yield* client.get(resources.nodes, { name })
      if (!live.ok && live.error.reason === 'NotFound') missing.gone = true
    }
  }

  *#end({ pod, why }: Doomed): Flow<boolean> {
    const { client, ctx } = this.#scope
    if (!isPodTerminal(pod)) {
      const said =
        why === 'orphaned'
          ? yield* disrupt(this.#scope, pod, 'DeletionByPodGC', 'PodGC: node no longer exists', { phase: 'Failed' })
          : yield* fail(this.#scope, pod)
      if (!said) return false
    }
    ctx.log('pod ended', { namespace: pod.metadata.namespace, name: pod.metadata.name, why })
    const deletion = { gracePeriodSeconds: 0, preconditions: { uid: pod.metadata.uid ?? '' } }
    const result = yield* client.delete(resources.pods, pod.metadata, deletion)
    return result.ok || result.error.reason === 'NotFound' || result.error.reason === 'Conflict'
  }
}
