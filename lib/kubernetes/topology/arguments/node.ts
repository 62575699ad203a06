// Builds the arguments of a node's kubelet, shim and kube-proxy.

import { withGateDefaults } from '../../feature-gates/index.js'
import { clusterDnsIndex, defaultPoolName, nodeCapacityDefault, standInLabel } from '../../names/index.js'
import { dnsAddress, serviceAddress } from '../../network/index.js'
import { milliValue, quantity } from '../../object/index.js'
import { apiserversOf, dnsStart, refTo } from '../actor-addresses.js'
import type { ClusterConfig } from '../cluster-config.js'
import { nodeIp, prefixesOf } from '../ip-addresses.js'
import type { ClusterNode } from '../nodes.js'
import { isCloudInstance } from '../pools.js'
import type { ClusterEnvironment } from '../settings-provided-by-host.js'
import { hasRuntimeOnDemand } from '../start-policy.js'
import { timingOf } from '../timing.js'

/** A node that offers pods no CPU still starts those that request none. */
const coresMin = 0.1
const leaseRenewMsMax = 10_000

export function simulatedShimArgs(config: ClusterConfig, { capacity }: ClusterNode) {
  const cores = milliValue(quantity(capacity.cpu ?? (nodeCapacityDefault.cpu as string))) / 1000
  return { cpu: { cores: Math.max(coresMin, cores), ...timingOf(config).nodeCpu } }
}

export const shimArgs = (config: ClusterConfig, node: ClusterNode) => ({
  ...simulatedShimArgs(config, node),
  modules: config.images,
  dns: dnsStart
})

export function kubeletArgs(config: ClusterConfig, environment: ClusterEnvironment, node: ClusterNode) {
  const { name: machine, index, taints, capacity, allocatable } = node
  const labels = environment.isAdvertised ? { ...node.labels, [standInLabel]: 'true' } : node.labels
  const [podPrefix = '', twinPrefix] = prefixesOf(config, environment, index)
  // A kubelet renews its lease several times per grace period, as it does upstream.
  const leaseRenewMs = Math.min(leaseRenewMsMax, config.nodeGraceMs / 4)
  return {
    node: machine,
    ...(node.pool !== defaultPoolName && { pool: node.pool }),
    labels,
    taints,
    capacity,
    ...(allocatable !== undefined && { allocatable }),
    ...(environment.listenAfterMs !== undefined && { listenAfterMs: environment.listenAfterMs }),
    podPrefix,
    twinPrefix,
    ...(config.allowHostPorts.length > 0 && { hasHostAlias: true }),
    clusterDns: serviceAddress(environment, config.serviceCidr, clusterDnsIndex),
    ...(config.runtime === 'runc' && { nodeDns: dnsAddress(environment, config.serviceCidr) }),
    apiservers: apiserversOf(config, environment),
    runtime: config.runtime,
    hasRuntimeOnDemand: hasRuntimeOnDemand(config),
    ...(environment.runc !== undefined && { runc: environment.runc }),
    ...(environment.mounts !== undefined && { mounts: environment.mounts }),
    ...(config.podDelayMs > 0 && { podDelayMs: config.podDelayMs }),
    images: config.images,
    ...(environment.runsMocks && config.runtime === 'stand-in' && { runsMocks: true }),
    unknownImages: config.unknownImages === 'fail' ? ('refuse' as const) : ('simulate' as const),
    supervisor: `root/${machine}`,
    ...(isCloudInstance(config, node) && { isOfCloud: true }),
    gates: withGateDefaults(config),
    ...(config.podManifests !== undefined && { manifests: config.podManifests }),
    ...(config.manifestUrl !== undefined && {
      manifestUrl: { url: config.manifestUrl, headers: config.manifestUrlHeaders }
    }),
    ...(config.kubeletRoot !== undefined && { root: `${config.kubeletRoot}/${machine}` }),
    ...(environment.kubelets !== undefined &&
      config.runtime !== 'simulated' && {
        tls: { ...environment.kubelets.server, clientCaPem: environment.tls.clientCaPem }
      }),
    clientTiming: timingOf(config).client,
    timing: timingOf(config).kubelet,
    leaseRenewMs
  }
}

export function kubeProxyArgs(config: ClusterConfig, environment: ClusterEnvironment, { name, index }: ClusterNode) {
  const ownAddress = nodeIp(config, environment, index)
  return {
    node: name,
    nodeAddresses: ['127.0.0.1', ownAddress],
    apiservers: apiserversOf(config, environment),
    fabric: refTo('root/fabric'),
    address: ownAddress,
    mode: config.proxyMode,
    clientTiming: timingOf(config).client,
    timing: timingOf(config).proxy,
    gates: withGateDefaults(config),
    ...(environment.routed?.pods !== undefined && { podRange: environment.routed.pods })
  }
}
