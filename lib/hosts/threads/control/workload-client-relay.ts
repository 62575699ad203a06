// Passes a batch of a workload's operations to the workload-clients actor, which the first batch starts.

import { setTimeout as sleep } from 'node:timers/promises'
import type { WorkloadClientsProtocol } from '../../../../actors/catalog.js'
import type { Ref } from '../../../runtime/actor/index.js'
import type { ClientBatch, ClientBatchResult } from '../../../tools/chaos/clients/index.js'
import type { ClusterWithFaults } from '../faults/fault-injector-driver.js'
import { actorRetryMs, actorStartMs, keepActorRunning } from './on-demand-actor.js'

const address = 'root/workload-clients' as Ref<WorkloadClientsProtocol>
/** This is longer than any operation. */
const idleMs = 90_000

export async function performOperations(cluster: ClusterWithFaults, batch: ClientBatch): Promise<ClientBatchResult> {
  for (const untilMs = performance.now() + actorStartMs; ; await sleep(actorRetryMs)) {
    await keepActorRunning(cluster, 'workload-clients', {}, idleMs)
    const outcome = await cluster.runtime.call(address, batch.firstTimeoutMs + actorStartMs, 'perform', batch)
    if (outcome.ok) return outcome.value
    if (!outcome.error.definite || cluster.isStopping || performance.now() > untilMs)
      throw new Error(`${address} failed (${outcome.error.code}): \`kabuki status --all\` shows its state`)
  }
}
