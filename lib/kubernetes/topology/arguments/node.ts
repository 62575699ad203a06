// Builds the arguments of a node's kubelet, shim and kube-proxy.

import { withGateDefaults } from '../../feature-gates/index.js'
import { clusterDnsIndex, standInLabel } from '../../names/index.js'
import { dnsAddress, serviceAddress } from '../../network/index.js'
import { apiserversOf, dnsStart, refTo } from '../actor-addresses.js'
import type { ClusterConfig } from '../cluster-config.js'
import { nodeIp, prefixesOf } from '../ip-addresses.js'
import { addedNode, workerMachineName } from '../nodes.js'
import type { ClusterEnvironment } from '../settings-provided-by-host.js'
import { hasRuntimeOnDemand } from '../start-policy.js'
import { threadGroupOf } from '../threads.js'
import { timingOf } from '../timing.js'

const leaseRenewMsMax = 10_000
/**
 * Limits how many nodes renew their leases at once. With a thousand, many temporary objects would survive the garbage
 * collector's young generation.
 */
const leaseRenewalGroupMax = 100

export const shimArgs = ({ images }: ClusterConfig) => ({ modules: images, dns: dnsStart })

export function kubeletArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const machine = workerMachineName(index, environment.member)
  const [podPrefix = '', twinPrefix] = prefixesOf(config, environment, index)
  const threadGroup = threadGroupOf(config, environment, index)
  // A kubelet renews its lease several times per grace period, as it does upstream.
  const leaseRenewMs = Math.min(leaseRenewMsMax, config.nodeGraceMs / 4)
  const added = addedNode(environment, index)
  return {
    node: machine,
    ...(config.nodeCapacity && { capacity: config.nodeCapacity }),
    ...(environment.listenAfterMs !== undefined && { listenAfterMs: environment.listenAfterMs }),
    ...(added && { labels: added.labels, taints: added.taints, capacity: added.capacity }),
    ...(environment.isAdvertised && { labels: { ...added?.labels, [standInLabel]: 'true' } }),
    podPrefix,
    twinPrefix,
    ...(config.allowHostPorts.length > 0 && { hasHostAlias: true }),
    clusterDns: serviceAddress(environment, config.serviceCidr, clusterDnsIndex),
    ...(config.runtime === 'runc' && { nodeDns: dnsAddress(environment, config.serviceCidr) }),
    apiservers: apiserversOf(config, environment),
    runtime: config.runtime,
    hasRuntimeOnDemand: hasRuntimeOnDemand(config, environment, index),
    ...(environment.runc !== undefined && { runc: environment.runc }),
    ...(environment.mounts !== undefined && { mounts: environment.mounts }),
    ...(config.podDelayMs > 0 && { podDelayMs: config.podDelayMs }),
    images: config.images,
    ...(environment.runsMocks && config.runtime === 'stand-in' && { runsMocks: true }),
    unknownImages: config.unknownImages === 'fail' ? ('refuse' as const) : ('simulate' as const),
    supervisor: `root/${machine}`,
    ...(config.zones.length > 0 && { isOfCloud: true }),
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
    leaseRenewMs,
    // Groups of nodes renew their leases in turn.
    ...(threadGroup !== undefined && {
      togetherAtMs: Math.round(
        (leaseRenewMs * (index - ((index - threadGroup.first) % leaseRenewalGroupMax))) / config.nodes
      )
    })
  }
}

export function kubeProxyArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const ownAddress = nodeIp(config, environment, index)
  return {
    node: workerMachineName(index, environment.member),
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
