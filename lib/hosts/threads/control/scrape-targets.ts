// Lists the endpoints that Prometheus can scrape, and issues its client certificate.
//
// A component that is down stays on the list, because the alerts depend on its failed scrapes.

import { existsSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import type { SupervisorProtocol } from '../../../../actors/catalog.js'
import { statusPorts } from '../../../kubernetes/proxy/index.js'
import {
  type ActorArgsByName,
  type ChildSpec,
  clusterSupervisor,
  isMonitoredActor,
  metricsPortOf
} from '../../../kubernetes/topology/index.js'
import { type ScrapeCredentials, type ScrapeTarget, scrapeConfigOf } from '../../../observability/monitoring/index.js'
import { machineOf, type Ref } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { type ClientIdentity, writeFileAtomically } from '../pki/pki.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'

interface ScrapedCluster extends ClusterInfo {
  certify(client: ClientIdentity): Promise<{ readonly cert: string; readonly key: string }>
}

const requestTimeoutMs = 5_000
const kubeletPort = 10_250

export async function describeScraping(cluster: ScrapedCluster): Promise<object> {
  const { metricsPort } = cluster.config
  if (metricsPort === 0)
    throw new Error('this cluster serves no metrics ports: start it with --metrics-port, such as --metrics-port 9400')
  const children = cluster.topology.machines.flatMap(machine => machine.children)
  const components = [...(await storesOf(cluster, children)), ...children.filter(({ actor }) => actor !== 'store')]
  const controlPlane = components.flatMap(({ actor, address }): ScrapeTarget[] =>
    isMonitoredActor(actor)
      ? [{ actor, machine: machineOf(address), endpoint: `127.0.0.1:${metricsPortOf(metricsPort, address)}` }]
      : []
  )
  return scrapeConfigOf([...controlPlane, ...nodeTargetsOf(cluster, children)], await writeCredentials(cluster))
}

/** Returns the store's current members. The topology has only the initial ones. */
async function storesOf(
  { runtime }: ClusterInfo,
  children: readonly ChildSpec[]
): Promise<Pick<ChildSpec, 'actor' | 'address'>[]> {
  const placed = await runtime.call(clusterSupervisor as Ref<SupervisorProtocol>, requestTimeoutMs, 'placed', {
    actor: 'store'
  })
  if (!placed.ok || placed.value.length === 0) return children.filter(({ actor }) => actor === 'store')
  return placed.value.toSorted().map(address => ({ actor: 'store', address }))
}

/** Simulated nodes have no servers, and the host cannot reach those of nodes with real containers. */
function nodeTargetsOf({ config, runtime }: ClusterInfo, children: readonly ChildSpec[]): ScrapeTarget[] {
  if (config.runtime !== 'stand-in') return []
  const proxies = children
    .filter(({ actor }) => actor === 'kube-proxy')
    .map(({ args }) => args as ActorArgsByName['kube-proxy'])
  const endpointOf = (address: string, port: number): string => {
    const served = runtime.addresses.wayTo('TCP', address, port) ?? { address, port }
    return joinHostPort(served.address, served.port)
  }
  return proxies.flatMap(({ node, address }): ScrapeTarget[] => [
    { actor: 'kubelet', machine: node, endpoint: endpointOf(address, kubeletPort) },
    { actor: 'kube-proxy', machine: node, endpoint: endpointOf(address, statusPorts.metrics) }
  ])
}

/**
 * The group `system:monitoring` may read metrics and health checks. The key is kept, so that a running Prometheus never
 * reads half of a new pair.
 */
async function writeCredentials(cluster: ScrapedCluster): Promise<ScrapeCredentials> {
  const fileOf = (name: string): string => path.join(cluster.dataDir, 'pki', name)
  const files = { caFile: fileOf('ca.crt'), certFile: fileOf('prometheus.crt'), keyFile: fileOf('prometheus.key') }
  const kept = existsSync(files.keyFile) && { keyPem: readFileSync(files.keyFile, 'utf8') }
  const { cert, key } = await cluster.certify({ user: 'prometheus', groups: ['system:monitoring'], ...kept })
  writeFileAtomically(files.keyFile, key)
  writeFileAtomically(files.certFile, cert)
  return files
}
