// Starts an actor of a tool in its own thread, and stops it when it has not been used for a while.

import type { SupervisorProtocol } from '../../../../actors/catalog.js'
import { rootSupervisor } from '../../../kubernetes/topology/index.js'
import type { Ref } from '../../../runtime/actor/index.js'
import type { ClusterWithFaults } from '../faults/fault-injector-driver.js'

const supervisor: Ref<SupervisorProtocol> = rootSupervisor
export const actorStartMs = 20_000
export const actorRetryMs = 20
const idleTimers = new WeakMap<object, Map<string, NodeJS.Timeout>>()

/** The actor is at `root/ACTOR`. It may still be starting when this resolves. */
export async function keepActorRunning(
  cluster: ClusterWithFaults,
  actor: string,
  args: object,
  idleMs: number
): Promise<void> {
  const [{ runtime }, address] = [cluster, `root/${actor}`]
  const stop = (): void => void (cluster.isStopping || runtime.call(supervisor, actorStartMs, 'drop', { address }))
  const timers = idleTimers.getOrInsertComputed(runtime, () => new Map())
  clearTimeout(timers.get(actor))
  timers.set(actor, setTimeout(stop, idleMs).unref())
  if (runtime.where.of(address) === undefined)
    await runtime.call(supervisor, actorStartMs, 'add', { address, actor, args, thread: address })
}
