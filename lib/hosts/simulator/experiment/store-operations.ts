// Performs the operations of an experiment's `store` steps in a simulated cluster.

import type { SimulatedCluster } from '../../../faults/sim/index.js'
import { clusterSupervisor } from '../../../kubernetes/topology/index.js'
import type { ObjectRecorder } from '../../../observability/history/cluster/index.js'
import { type StoreOperation, type StoreOperationResult, StoreOperator } from '../../../store/operations/index.js'
import type { PendingResult } from '../../../tools/chaos/experiment/index.js'
import { SimulatedRestore } from './live-restore.js'

export class SimulatedStoreOperations {
  readonly #cluster: SimulatedCluster
  readonly #operator: StoreOperator
  readonly #restore: SimulatedRestore

  constructor(cluster: SimulatedCluster, recorder: ObjectRecorder) {
    const { world, placement } = cluster
    this.#cluster = cluster
    this.#operator = new StoreOperator({
      nowMs: () => world.nowMs,
      runningMembers: () => placement.addressesOf('store').filter(address => world.isRunning(address)),
      claimsToLead: address =>
        cluster.controlPlaneParts().some(part => part.address === address && part.standing === 'leader'),
      record: entry => world.record('root/main', entry)
    })
    this.#restore = new SimulatedRestore(cluster, this.#operator, recorder)
  }

  perform(operation: StoreOperation): PendingResult<StoreOperationResult> {
    if (operation.action === 'restore') return this.#restore.perform(operation)
    if (operation.action === 'save') return this.#cluster.ask(() => this.#operator.save(operation.backup))
    this.#cluster.placement.start(clusterSupervisor)
    return this.#cluster.ask(() => this.#operator.changeMembers(operation))
  }
}
