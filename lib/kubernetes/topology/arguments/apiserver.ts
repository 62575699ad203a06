// Builds the arguments of an API server.

import { withGateDefaults } from '../../feature-gates/index.js'
import { apiserverAddress, apiserverClusterAddress, serviceRanges } from '../../network/index.js'
import { clusterSupervisor, etcdStorage, refTo, storesOf, upTo } from '../actor-addresses.js'
import { type ClusterConfig, isSharedCluster } from '../cluster-config.js'
import { hasDns, nameServerOf } from '../dns.js'
import { apiHost } from '../ip-addresses.js'
import { hasNodes } from '../nodes.js'
import { restartTimesOf } from '../restart-timing.js'
import type { ClusterEnvironment } from '../settings-provided-by-host.js'
import { storeTimingOf } from '../store-timing.js'
import { timingOf } from '../timing.js'

/**
 * A single apiserver listens directly on the address that clients use. If there are several, each has its own address
 * and the fabric forwards connections to them.
 */
export function apiserverArgs(config: ClusterConfig, environment: ClusterEnvironment, index: number) {
  const addressOf = (at: number): string =>
    config.apiservers === 1 ? apiHost(environment) : apiserverAddress(environment, at)
  const isRouted = environment.routed?.pods !== undefined
  const advertisedOf = (at: number): string =>
    config.advertiseAddress ??
    (isRouted ? apiserverAddress(environment, at) : apiserverClusterAddress(config.serviceCidr, addressOf(at), at))
  return {
    stores: (config.etcd === undefined ? storesOf(config) : [etcdStorage(index, environment)]).map(refTo),
    ...(config.etcd === undefined ? { supervisor: clusterSupervisor } : {}),
    storeTiming: { electionTimeoutMs: storeTimingOf(config).electionTimeoutMs, ...timingOf(config).storeClient },
    warmUpMs: restartTimesOf(config).apiserverWarmUpMs,
    listen: { address: addressOf(index), port: environment.apiPort, tls: environment.tls },
    advertised: advertisedOf(index),
    ...(config.apiservers > 1 && { replicas: upTo(config.apiservers).map(advertisedOf) }),
    isRouted,
    ...(isSharedCluster(config) && { isShared: true }),
    ...(config.advertiseAddress !== undefined && {
      network: { isListening: config.apiservers === 1, member: environment.member ?? 0 }
    }),
    ranges: { serviceCidrs: serviceRanges(environment, config.serviceCidr), nodePortFirst: 30000, nodePortLast: 32767 },
    hasNodes: hasNodes(config, environment),
    controllers: config.controllers,
    storageClasses: { hasFaulty: config.runtime === 'runc', defaultName: config.defaultStorageClass },
    ...(config.runtime === 'runc' && { runtimeClasses: ['runc', 'stand-in'] }),
    ...(environment.rootCaPem !== undefined && { rootCaPem: environment.rootCaPem }),
    ...(environment.kubelets && {
      kubeletClient: {
        ...environment.kubelets.client,
        caPem: environment.tls.clientCaPem,
        isAdvertised: config.advertiseAddress !== undefined
      }
    }),
    ...(environment.frontProxy && { frontProxy: environment.frontProxy }),
    ...(environment.controlSocket !== undefined && { controlSocket: environment.controlSocket }),
    ...(environment.history !== undefined && { history: refTo(environment.history) }),
    ...(hasDns(config, environment) && { nameServer: nameServerOf(config, environment) }),
    listedTokens: config.listedTokens,
    admissionPlugins: environment.isAdvertised ? [...config.admissionPlugins, 'StandIns'] : config.admissionPlugins,
    disabledAdmissionPlugins: config.disabledAdmissionPlugins,
    settings: { ...settingsOf(config), ...(environment.isAdvertised && { bootstrapTokens: true }) },
    gates: withGateDefaults(config),
    allowsAll: config.allowsAll,
    signingKeyPem: environment.signingKeyPem,
    issuers: environment.issuers
  }
}

function settingsOf({ settings, schedulerConfiguration }: ClusterConfig): ClusterConfig['settings'] {
  const { leaderElection } = (schedulerConfiguration ?? {}) as {
    readonly leaderElection?: { readonly resourceName?: string } | null
  }
  return leaderElection?.resourceName ? { ...settings, schedulerLease: leaderElection.resourceName } : settings
}
