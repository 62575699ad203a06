// The Deployment controller rolls out a Deployment's pods through ReplicaSets, with one ReplicaSet per pod template.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Informer, indexers, resources } from '../../client/index.js'
import type { Deployment, Pod, ReplicaSet } from '../../kinds/index.js'
import { controllerOf, isBeingDeleted, matchesLabels, objectKey, selectorOf } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  type ReconcileResult,
  usualRetriesMax
} from '../controller-framework.js'
import { applyAdoptionPlan, planAdoption } from '../pods/adoption.js'
import { isPodTerminal } from '../pods/pod-status-predicates.js'
import { Rollout } from './deployment-rollout.js'

export const deploymentController: ControllerDefinition = {
  name: 'deployment-controller',
  startTriggers: [{ resource: resources.deployments }],
  start: scope => new DeploymentController(scope)
}

class DeploymentController {
  readonly #scope: ControllerScope
  readonly #recorder
  readonly #deployments
  readonly #replicaSets
  readonly #queue
  /** Pods are watched only for the Recreate strategy, which waits until the old pods are gone. */
  #pods: Informer<Pod> | undefined

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('deployment-controller')
    this.#queue = scope.loop({
      workers: scope.options.concurrentDeploymentSyncs,
      retriesMax: usualRetriesMax,
      objectOf: key => this.#deployments.store.get(key),
      reconcile: key => this.#reconcile(key)
    })
    const enqueue = (deployment: Deployment): void => this.#queue.add(objectKey(deployment.metadata))
    this.#deployments = scope.informer({ resource: resources.deployments, indexers: { namespace: indexers.namespace } })
    this.#replicaSets = scope.informer({
      resource: resources.replicaSets,
      indexers: { namespace: indexers.namespace, controller: indexers.controller }
    })
    this.#deployments.addHandler({ add: enqueue, update: (_, deployment) => enqueue(deployment), delete: enqueue })
    scope.endHoldsOnDeletion(this.#deployments)
    this.#replicaSets.addHandler({
      add: replicaSet => this.#replicaSetChanged(replicaSet),
      update: (old, replicaSet) => {
        if (controllerOf(old)?.uid !== controllerOf(replicaSet)?.uid) this.#replicaSetChanged(old)
        this.#replicaSetChanged(replicaSet)
      },
      delete: replicaSet => this.#replicaSetChanged(replicaSet)
    })
  }

  #replicaSetChanged(replicaSet: ReplicaSet): void {
    const controller = controllerOf(replicaSet)
    const namespace = replicaSet.metadata.namespace ?? ''
    if (controller !== undefined) {
      if (controller.kind === 'Deployment') this.#queue.add(`${namespace}/${controller.name}`)
      return
    }
    for (const deployment of this.#deployments.store.byIndex('namespace', namespace)) {
      if (matchesLabels(selectorOf(deployment.spec.selector), replicaSet.metadata.labels))
        this.#queue.add(objectKey(deployment.metadata))
    }
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const deployment = this.#deployments.store.get(key)
    if (deployment === undefined) return 'done'
    const { selector } = deployment.spec
    if (Object.keys(selector.matchLabels ?? {}).length === 0 && (selector.matchExpressions ?? []).length === 0) {
      const message = 'This deployment is selecting all pods. A non-empty selector is required.'
      this.#recorder.event(deployment, 'Warning', 'SelectingAll', message)
      return 'done'
    }
    const inNamespace = this.#replicaSets.store.byIndex('namespace', deployment.metadata.namespace ?? '')
    const plan = planAdoption(deployment, inNamespace)
    const owned = yield* applyAdoptionPlan(this.#scope, deployment, resources.deployments, resources.replicaSets, plan)
    if (owned === undefined) return 'retry'
    const rollout = new Rollout(this.#scope, this.#recorder, this.#queue, deployment, owned)
    if (isBeingDeleted(deployment)) {
      this.#scope.holds.set(deployment, undefined)
      return yield* rollout.syncStatusOnly()
    }
    const arePodsGone = (replicaSets: readonly ReplicaSet[]): boolean =>
      replicaSets.every(replicaSet => this.#hasNoRunningPods(replicaSet))
    if (deployment.spec.strategy?.type === 'Recreate' && !this.#ensurePodsSynced(key)) return 'done'
    const result = yield* rollout.sync(arePodsGone)
    this.#scope.holds.set(
      deployment,
      rollout.findHold(replicaSets => this.#findRunningPod(replicaSets))
    )
    return result
  }

  #findRunningPod(replicaSets: readonly ReplicaSet[]): Pod | undefined {
    const pods = replicaSets.flatMap(
      ({ metadata }) => this.#pods?.store.byIndex('controller', metadata.uid ?? '') ?? []
    )
    return pods.findLast(pod => !isPodTerminal(pod))
  }

  /** Returns whether all pods of the ReplicaSet have stopped. A terminating pod still counts as running. */
  #hasNoRunningPods(replicaSet: ReplicaSet): boolean {
    const pods = this.#pods?.store.byIndex('controller', replicaSet.metadata.uid ?? '') ?? []
    return pods.every(({ status }) => status?.phase === 'Failed' || status?.phase === 'Succeeded')
  }

  #ensurePodsSynced(key: string): boolean {
    if (this.#pods === undefined) {
      this.#pods = this.#scope.optionalInformer({
        resource: resources.pods,
        indexers: { controller: indexers.controller }
      })
      const onPodChange = (pod: Pod): void => this.#podChanged(pod)
      this.#pods.addHandler({ update: (_, pod) => onPodChange(pod), delete: onPodChange })
    }
    if (this.#pods.synced) return true
    this.#pods.whenSynced(() => this.#queue.add(key))
    return false
  }

  #podChanged(pod: Pod): void {
    const controller = controllerOf(pod)
    if (controller?.kind !== 'ReplicaSet') return
    const replicaSet = this.#replicaSets.store.get(`${pod.metadata.namespace}/${controller.name}`)
    if (replicaSet !== undefined) this.#replicaSetChanged(replicaSet)
  }
}
