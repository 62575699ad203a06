// Builds the arguments of the components that elect a leader: the controller manager and the scheduler.

import { familyOf } from '../../../runtime/std/index.js'
import type { ControllerOptions } from '../../controllers/index.js'
import { withGateDefaults } from '../../feature-gates/index.js'
import { managerFlags, pickManagerFlags } from '../../manager-flags/index.js'
import { balancerPrefixes, realNodesMax } from '../../network/index.js'
import { localApiserverFirst, refTo } from '../actor-addresses.js'
import { type ClusterConfig, isSharedCluster } from '../cluster-config.js'
import { leaderElectionTimingOf } from '../leader-election.js'
import { hasNodes, hasPodNetwork } from '../nodes.js'
import { configuredNodes, hasCloud } from '../pools.js'
import type { ClusterEnvironment } from '../settings-provided-by-host.js'
import { timingOf } from '../timing.js'

const monitorPeriodMsMax = 5_000

/** A shorter grace period needs proportionally more frequent checks. */
const nodeTiming = ({ nodeGraceMs }: ClusterConfig): Partial<ControllerOptions> => ({
  nodeMonitorGracePeriodMs: nodeGraceMs,
  nodeMonitorPeriodMs: Math.min(monitorPeriodMsMax, nodeGraceMs / 8)
})

const zonesOf = (config: ClusterConfig): Record<string, string> =>
  Object.fromEntries(configuredNodes(config).flatMap(({ name, zone }) => (zone === undefined ? [] : [[name, zone]])))

/** Adds this process's unique start ID if a process on another machine could be using the same member names. */
const startIdOf = ({ etcd }: ClusterConfig, { isAdvertised, startId }: ClusterEnvironment) =>
  etcd !== undefined && isAdvertised === true && startId !== undefined ? { startId } : {}

function electionOf(config: ClusterConfig) {
  const election = leaderElectionTimingOf(config)
  return election !== undefined && { election }
}

export function controllerManagerArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const hasFabric = hasPodNetwork(config, environment) && hasNodes(config, environment)
  // The cluster can have pods without local nodes, because the leading controller manager also manages the nodes on
  // other machines.
  const hasPods = hasNodes(config, environment) || environment.isAdvertised === true || isSharedCluster(config)
  const options: Partial<ControllerOptions> = {
    ...timingOf(config).controllers,
    ...nodeTiming(config),
    // A burst has no effect without a rate, so it brings back the one that quick timing lifts.
    ...(config.kubeApiBurst !== undefined && { kubeApiQps: managerFlags.kubeApiQps.default }),
    ...pickManagerFlags(config),
    gates: withGateDefaults(config),
    // A cluster without nodes has no pod network.
    nodeRangeFamilies: hasPods ? config.serviceCidr.split(',').map(familyOf) : [],
    ...(hasFabric && { fabric: refTo('root/fabric') }),
    ...((hasFabric || isSharedCluster(config)) && {
      balancerPrefixes: balancerPrefixes(environment, config.serviceCidr)
    }),
    ...(isSharedCluster(config) && { isShared: true }),
    ...(environment.isAdvertised === true && { nodeRangesMax: realNodesMax }),
    rootCaPem: environment.rootCaPem ?? environment.tls.clientCaPem,
    ...(hasCloud(config) && { cloud: { zones: zonesOf(config) } }),
    ...(environment.isAdvertised && { isAdvertised: true }),
    ...(environment.authority && { authority: environment.authority })
  }
  const threads = environment.hasThreads === true &&
    config.controllerThreads === 'each' && { controllerThreads: config.controllerThreads }
  return {
    apiservers: localApiserverFirst(config, environment, index),
    controllers: config.controllers,
    options,
    ...threads,
    ...electionOf(config),
    ...startIdOf(config, environment)
  }
}

export const schedulerArgs = (config: ClusterConfig, environment: ClusterEnvironment, index: number) => ({
  apiservers: localApiserverFirst(config, environment, index),
  client: timingOf(config).client,
  gates: withGateDefaults(config),
  ...startIdOf(config, environment),
  ...electionOf(config),
  ...(config.schedulerConfiguration !== undefined && { configuration: config.schedulerConfiguration }),
  ...(config.schedulerPlugins.length > 0 && { plugins: config.schedulerPlugins })
})
