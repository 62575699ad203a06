// Builds the arguments of the dashboard and the fabric, which run on the root machine.

import { versionedResourceName } from '../../feature-gates/index.js'
import { apiserverAddress, dnsAddress, standInRange } from '../../network/index.js'
import {
  apiserversOf,
  clusterSupervisor,
  dashboard,
  dnsStart,
  etcdStorage,
  refTo,
  rootSupervisor,
  storesOf,
  upTo
} from '../actor-addresses.js'
import type { ClusterConfig } from '../cluster-config.js'
import { hasDns } from '../dns.js'
import { apiHost, prefixesOf } from '../ip-addresses.js'
import { controlMachineName } from '../machine-names.js'
import { type ClusterNode, hasPodNetwork } from '../nodes.js'
import { nodeCountOf } from '../pools.js'
import type { ClusterEnvironment } from '../settings-provided-by-host.js'

export function dashboardArgs(
  config: ClusterConfig,
  environment: ClusterEnvironment,
  { token, controlSocket, client }: NonNullable<ClusterEnvironment['page']>
) {
  const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`
  const stores = storesOf(config)
  return {
    token,
    title: `kabuki up: ${count(nodeCountOf(config), 'node')}, ${config.etcd === undefined ? count(stores.length, 'store') : 'stored in etcd'}`,
    controlSocket,
    schemas: versionedResourceName(config.kubernetesVersion, 'schemas.json'),
    stores: (config.etcd === undefined
      ? stores
      : upTo(config.apiservers).map(index => etcdStorage(index, environment))
    ).map(refTo),
    ...(config.etcd === undefined ? { supervisor: clusterSupervisor } : {}),
    apiservers: apiserversOf(config, environment),
    ...(client && {
      api: {
        address: apiHost(environment),
        port: environment.apiPort,
        trust: { serverName: 'kubernetes.default', caPem: environment.rootCaPem ?? environment.tls.clientCaPem, client }
      }
    })
  }
}

export function fabricArgs(config: ClusterConfig, environment: ClusterEnvironment, nodes: readonly ClusterNode[]) {
  const networked = hasPodNetwork(config, environment) ? nodes : []
  return {
    proxyMode: config.proxyMode,
    nodes: networked.map(({ name, index }) => ({
      proxy: refTo(`${name}/kube-proxy`),
      prefix: prefixesOf(config, environment, index)[0] as string
    })),
    ...(config.apiservers === 1 ? {} : { api: apiListeners(config, environment) }),
    ...(environment.isAdvertised === true &&
      config.runtime !== 'runc' && { exposed: standInRange(environment.member ?? 0) }),
    ...(hasDns(config, environment) && { dns: { ...dnsStart, address: dnsAddress(environment, config.serviceCidr) } }),
    ...(environment.page && {
      page: { listen: { address: '127.0.0.1', port: environment.page.port }, dashboard, supervisor: rootSupervisor }
    })
  }
}

function apiListeners(config: ClusterConfig, environment: ClusterEnvironment) {
  const port = environment.apiPort
  return {
    listen: { address: '127.0.0.1', port },
    ...(config.advertiseAddress !== undefined && { advertised: { address: config.advertiseAddress, port } }),
    apiservers: upTo(config.apiservers).map(index => ({
      actor: refTo(`${controlMachineName(index, environment.member)}/apiserver`),
      at: { address: apiserverAddress(environment, index), port }
    }))
  }
}
