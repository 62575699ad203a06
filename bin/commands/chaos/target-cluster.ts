// Finds or starts the cluster that `kabuki chaos run` injects faults into.

import type { ClusterControls, TargetCluster } from '../../../lib/chaos/runner/index.js'
import { advanceClockInSteps, Cluster, type ClusterOptions, handleControlRequest } from '../../../lib/cluster/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../../lib/io/control/node/index.js'
import { writeError } from '../../output.js'

const controlTimeoutMs = 60_000 // Advancing the clock can be slow.

/** Returns a target for a cluster that runs in another process. */
export const remoteTarget = (dataDir: string, stop: TargetCluster['stop']): TargetCluster => ({
  call: call => callControl(controlSocketPath(dataDir), call, controlTimeoutMs),
  stop
})

export async function findOrStartTarget(dataDir: string, options: ClusterOptions): Promise<TargetCluster> {
  const socket = controlSocketPath(dataDir)
  try {
    await callControl(socket, { method: 'ready', params: {} }, controlTimeoutMs)
    return remoteTarget(dataDir, async () => undefined)
  } catch (error) {
    if (!(error instanceof NotRunning)) throw error
  }
  writeError(`no cluster is running in ${dataDir}: starting a temporary one\n`)
  return startTarget(options)
}

export async function startTarget(options: ClusterOptions): Promise<TargetCluster> {
  const cluster = await Cluster.start(options)
  await cluster.ready().catch(async error => {
    await cluster.stop()
    throw error
  })
  return { call: call => handleControlRequest(cluster, call), stop: () => cluster.stop() }
}

export function controlsOf(target: TargetCluster, signal: AbortSignal): ClusterControls {
  const control = (method: string, params: object): Promise<unknown> => target.call({ method, params })
  const advanceClock = (byMs: number) =>
    advanceClockInSteps(
      params => control('clock', params),
      byMs,
      () => !signal.aborted
    )
  return { signal, control, advanceClock }
}
