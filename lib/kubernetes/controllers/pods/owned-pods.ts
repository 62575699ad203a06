// `OwnedPods` indexes the pods of one workload kind, and queues the workloads that a pod change affects.
//
// A pod's owner is queued whenever the pod is added, updated or deleted. If the owner changes, both the old and the new
// owner are queued. For an orphan, every workload that selects it is queued.

import { type Informer, indexers, resources, type WorkQueue } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { type ApiObject, controllerOf, objectKey } from '../../object/index.js'
import type { ControllerScope } from '../controller-framework.js'

export interface OwnedPodsOptions<T extends ApiObject> {
  readonly kind: string // The kind of the owners, such as `ReplicaSet`.
  readonly owners: Informer<T> // This informer must be indexed by namespace.
  readonly selects: (owner: T, pod: Pod) => boolean
  readonly queue: Pick<WorkQueue, 'add'>
}

const orphansByNamespace = (pod: Pod): readonly string[] =>
  controllerOf(pod) === undefined ? indexers.namespace(pod) : []

export class OwnedPods<T extends ApiObject> {
  readonly informer: Informer<Pod>
  readonly #options: OwnedPodsOptions<T>

  constructor(scope: ControllerScope, options: OwnedPodsOptions<T>) {
    this.#options = options
    this.informer = scope.informer({
      resource: resources.pods,
      indexers: { orphan: orphansByNamespace, controller: indexers.controller }
    })
    this.informer.addHandler({
      add: pod => this.#enqueueOwners(pod),
      update: (old, pod) => {
        if (old === pod) return
        if (controllerOf(old)?.uid !== controllerOf(pod)?.uid) this.#enqueueOwners(old)
        this.#enqueueOwners(pod)
      },
      delete: pod => this.#enqueueOwners(pod)
    })
  }

  /**
   * Returns the pods that the owner may keep, release or adopt. These are the pods in its namespace that it controls or
   * that have no controller.
   */
  claimable(owner: ApiObject): Pod[] {
    const { namespace } = owner.metadata
    return this.controlledBy(owner)
      .filter(({ metadata }) => metadata.namespace === namespace)
      .concat(this.orphansInNamespaceOf(owner))
  }

  orphansInNamespaceOf({ metadata }: ApiObject): Pod[] {
    return this.informer.store.byIndex('orphan', metadata.namespace ?? '')
  }

  controlledBy({ metadata }: ApiObject): Pod[] {
    return this.informer.store.byIndex('controller', metadata.uid ?? '')
  }

  #enqueueOwners(pod: Pod): void {
    const { kind, owners, selects, queue } = this.#options
    const { namespace = '' } = pod.metadata
    const controller = controllerOf(pod)
    if (controller?.kind === kind) queue.add(`${namespace}/${controller.name}`)
    if (controller !== undefined) return
    for (const owner of owners.store.byIndex('namespace', namespace))
      if (selects(owner, pod)) queue.add(objectKey(owner.metadata))
  }
}
