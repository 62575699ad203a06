// Finds or starts the cluster that `kabuki chaos run` injects faults into.

import { advanceClockInSteps, Cluster, handleControlRequest, kabukiCommand } from '../../../lib/hosts/threads/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../../lib/io/control/node/index.js'
import { defaultClusterConfig } from '../../../lib/kubernetes/topology/index.js'
import { ClusterProcess, type StartOptions, startClusterIn } from '../../../lib/testing/index.js'
import type { TargetCluster } from '../../../lib/tools/chaos/runner/index.js'
import { writeError } from '../../output.js'
import { findOverridingFlag, readStartOptions } from '../up/start-cluster-options.js'

export interface TargetOptions {
  readonly seed: number
  readonly signal: AbortSignal
  readonly keep?: boolean | undefined
}

const controlTimeoutMs = 60_000 // Advancing the clock can be slow.
/** Only a cluster with a dashboard port keeps the trace that a failure leaves. */
const dashboardPortFirst = 7400

const targetOf = (call: TargetCluster['call'], stop: TargetCluster['stop']): TargetCluster => ({
  call,
  stop,
  advanceClock: (byMs, signal) =>
    advanceClockInSteps(
      params => call({ method: 'clock', params }),
      byMs,
      () => !signal.aborted
    )
})

const remoteTarget = (dataDir: string, stop: TargetCluster['stop']): TargetCluster =>
  targetOf(call => callControl(controlSocketPath(dataDir), call, controlTimeoutMs), stop)

export async function findOrStartTarget(
  dataDir: string,
  config: StartOptions,
  options: TargetOptions
): Promise<TargetCluster> {
  try {
    await callControl(controlSocketPath(dataDir), { method: 'ready', params: {} }, controlTimeoutMs)
    return remoteTarget(dataDir, async () => undefined)
  } catch (error) {
    if (!(error instanceof NotRunning)) throw error
  }
  writeError(`no cluster is running in ${dataDir}: starting a temporary one\n`)
  return startTarget(config, options)
}

/** The defaults are those of `kabuki up`. */
export function withDefaults(config: StartOptions): StartOptions {
  const { timing, nodes, stores, historyMs } = defaultClusterConfig
  const store = config.etcd === undefined && { stores }
  const hasPools =
    (config.pools ?? config.from) !== undefined || findOverridingFlag('pool', config.flags ?? []) !== undefined
  return { timing, ...(!hasPools && { nodes }), historyMs, ...store, pagePort: dashboardPortFirst, ...config }
}

export async function startTarget(config: StartOptions, { seed, signal, keep }: TargetOptions): Promise<TargetCluster> {
  const options = { ...withDefaults(config), seed }
  // Real containers need new namespaces, and only `startCluster` installs CRDs and images.
  const validated =
    keep === true || (options.crds ?? options.images) !== undefined ? undefined : await readStartOptions(options)
  if (validated === undefined || validated.runtime === 'runc') return startInOwnProcess(options, keep === true)
  const cluster = await Cluster.start({ ...validated, seed, signal })
  await cluster.ready().catch(async error => {
    await cluster.stop()
    throw error
  })
  const target = targetOf(
    call => handleControlRequest(cluster, call),
    () => cluster.stop()
  )
  const followFacts: TargetCluster['followFacts'] = listener => {
    const stopChanges = cluster.runtime.facts.listen(listener)
    const stopEnds = cluster.runtime.facts.listenToEnds(address => listener(address, undefined))
    return () => {
      stopChanges()
      stopEnds()
    }
  }
  return { ...target, followFacts, clusterMs: () => cluster.runtime.clock.nowMs() }
}

async function startInOwnProcess(options: StartOptions, mayKeep: boolean): Promise<TargetCluster> {
  const child = new ClusterProcess([], mayKeep)
  const cluster = await startClusterIn(child, options)
  const keep = async (): Promise<void> => {
    await child.release()
    const commands = [
      `${kabukiCommand('kubectl', cluster.dataDir)} get pods -A`,
      kabukiCommand('down', cluster.dataDir)
    ]
    writeError(`\nThe cluster is still running:\n${commands.map(command => `  ${command}\n`).join('')}`)
  }
  return { ...remoteTarget(cluster.dataDir, () => cluster.stop()), ...(mayKeep && { keep }) }
}

export const keepOrStop = (target: TargetCluster, signal: AbortSignal): Promise<void> =>
  target.keep === undefined || signal.aborted ? target.stop() : target.keep()
