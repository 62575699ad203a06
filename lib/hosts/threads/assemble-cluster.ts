// Assembles a cluster before any actor runs: its configuration, certificates, membership, topology and runtime.

import { existsSync } from 'node:fs'
import { totalmem } from 'node:os'
import { checkFuse } from '../../containers/faulty-volume/node/index.js'
import { controlSocketPath } from '../../io/control/node/index.js'
import { allowHostPorts } from '../../io/network/index.js'
import { defaultVersion, resolveGates } from '../../kubernetes/feature-gates/index.js'
import {
  addedNodesError,
  buildTopology,
  type ClusterConfig,
  type ClusterTopology,
  defaultClusterConfig,
  leaderElectionError,
  type MachineSpec,
  type NodeChanges,
  nodesError,
  noNodeChanges,
  storeTimingError,
  withRangesRecorded
} from '../../kubernetes/topology/index.js'
import { requireUnix } from '../../runtime/platform/index.js'
import { readAddedControllers } from './added-controllers.js'
import {
  apiAddressesOf,
  checkAdvertised,
  openNetwork,
  relayAdvertised,
  routedRangesOf,
  withServiceRange
} from './address-configuration.js'
import { checkAllowedPorts } from './allowed-host-ports.js'
import { finishRestore } from './backup/staged-restore.js'
import { catalogUrl, monitoredCatalogUrl, workerUrl } from './bundle-urls.js'
import { checkVersionedSettings } from './check-settings-against-kubernetes-version.js'
import { type ClusterOptions, pickConfigOptions } from './cluster-options.js'
import { ClusterRuntime } from './cluster-runtime.js'
import { dashboardToken } from './control/dashboard.js'
import { makeDriverFolders } from './csi-dra-directories.js'
import { type ClusterFacts, readFacts, resumeClusterMs } from './data-dir.js'
import { withExportedNodes } from './exported-config.js'
import { heapLimitsOf, storeQuotaOf } from './heap-limits.js'
import { checkMounts, grantMounts } from './host-mount-validation.js'
import { keptVolumeLines } from './kept-volumes.js'
import { versionToStart } from './kubernetes-version.js'
import type { Membership } from './members/membership.js'
import { type ClusterCredentials, resolveCredentials, sharedKeysFile } from './pki/credentials.js'
import { writeKubeconfigs } from './pki/kubeconfig.js'
import type { Pki } from './pki/pki.js'
import { nodeChangeLines, readStoredCluster, type StoredCluster, withRuntime } from './read-cluster-metadata.js'
import { loadDirectoryImages } from './read-images-from-folders.js'
import type { HostResources } from './reserve-directory-addresses-and-ports.js'
import { withAddedImages } from './saved-host-program-images.js'

export interface ClusterAssembly {
  readonly stored: StoredCluster
  readonly resources: HostResources
  readonly pki: Pki | undefined
  readonly signingKeyPem: string
  readonly token: string
  readonly membership: Membership | undefined
  readonly runtime: ClusterRuntime
  readonly config: ClusterConfig
  readonly topology: ClusterTopology
  /** The machines of the topology, with what only their first start has. */
  readonly initialMachines: readonly MachineSpec[]
  readonly buildTopology: (nodes: NodeChanges) => ClusterTopology
}

export const portDefault = 6443
export const historyAddress = 'root/history'

/** Applies defaults to the options and validates them. Errors include advice for the user. */
export function resolveClusterConfig(options: ClusterOptions): ClusterConfig {
  const given = { ...defaultClusterConfig, ...pickConfigOptions(options), kubernetesVersion: versionToStart(options) }
  const requested = withExportedNodes(given, options)
  if (requested.etcd === undefined && options.dataDir !== undefined && existsSync(sharedKeysFile(options.dataDir)))
    throw new Error(
      `${options.dataDir} belongs to a member of a cluster on an external etcd: pass its --etcd-servers, or choose another --data-dir`
    )
  const initialStores =
    options.dataDir === undefined || requested.etcd !== undefined ? 0 : (readFacts(options.dataDir)?.stores ?? 0)
  const config: ClusterConfig = {
    ...requested,
    stores: initialStores || requested.stores,
    images: loadDirectoryImages(requested.images)
  }
  if (config.stores !== requested.stores)
    options.onProgress?.(
      `this store was created with --stores ${initialStores} and keeps its size: \`kabuki store\` adds and removes members`
    )
  const { errors, ignored } = resolveGates(config)
  for (const reason of [...errors, ...ignored]) throw new Error(reason)
  const timingError = storeTimingError(config)
  if (timingError !== undefined) throw new Error(timingError)
  if (config.kubeletRoot !== undefined) requireUnix('--kubelet-root-dir')
  const electionError = leaderElectionError(config)
  if (electionError !== undefined) throw new Error(electionError)
  const poolsError = nodesError(config)
  if (poolsError !== undefined) throw new Error(poolsError)
  checkMounts(config, options.dataDir)
  checkAllowedPorts(config)
  checkDefaultStorageClass(config)
  checkVersionedSettings(config, options.credentials?.clientCaPem)
  return config.etcd === undefined ? { ...config, storeQuotaBytes: storeQuotaOf(config, memoryBytes()) } : config
}

function checkDefaultStorageClass({ defaultStorageClass, runtime }: ClusterConfig): void {
  if (defaultStorageClass !== 'faulty') return
  if (runtime !== 'runc') throw new Error('the StorageClass faulty needs real containers: add --runtime runc')
  checkFuse()
}

/** Returns the machine's memory, or the limit of this process's cgroup if that is lower. */
const memoryBytes = (): number => Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)

/** Prepares everything that the cluster's actors need. Errors include advice for the user. */
export async function assembleCluster(
  resources: HostResources,
  config: ClusterConfig,
  options: ClusterOptions,
  signal: AbortSignal,
  membership?: Membership
): Promise<ClusterAssembly> {
  const { dataDir, port } = resources
  const progress = options.onProgress ?? (() => undefined)
  reportAddressFallbacks(resources, options, progress)
  await checkAdvertised(config, port)
  finishRestore(dataDir)
  const onDisk = readStoredCluster(dataDir, config.etcd === undefined ? config.stores : 0)
  const addedError = addedNodesError(config, onDisk.facts.nodes ?? noNodeChanges)
  if (addedError !== undefined) throw new Error(addedError)
  const { kubernetesVersion: previousVersion = defaultVersion, isNew } = onDisk.facts
  if (isNew !== true && previousVersion !== config.kubernetesVersion)
    progress(`upgrading from Kubernetes ${previousVersion} to ${config.kubernetesVersion}`)
  const stored = withRuntime(withServiceRange(onDisk, config), config, dataDir)
  const addresses = {
    ...resources.addresses,
    routed: routedRangesOf(stored.facts, config),
    isAdvertised: config.advertiseAddress !== undefined
  }
  const [credentials, kernel, runc] = await Promise.all([
    resolveCredentials(options.credentials ?? {}, dataDir, apiAddressesOf(addresses, config), membership?.keys),
    openNetwork(addresses, config),
    config.runtime === 'runc'
      ? import('./runc-node-info.js').then(({ readRuncNodeInfo }) => readRuncNodeInfo())
      : undefined
  ])
  progress('certificates ready')
  signal.throwIfAborted()
  const { pki, signingKeyPem } = credentials
  const facts = (await membership?.join(dataDir, stored.facts, port, credentials)) ?? stored.facts
  const member = membership?.number
  const nodes = withRangesRecorded(config, { nodeChanges: facts.nodes ?? noNodeChanges, member })
  const source = options.export
  const metadata = { ...facts, nodes, ...(source && { exportedNodes: source.nodes, clusterMs: source.takenAtMs }) }
  const token = pki === undefined ? '' : dashboardToken(pki)
  const provided = {
    ...environmentOf(resources, options, credentials, token),
    clusterId: metadata.id,
    ...(config.mounts.length > 0 && { mounts: grantMounts(config, dataDir) }),
    knownMembers: stored.knownMembers,
    ...(membership && { member: membership.number, startId: membership.startId }),
    routed: addresses.routed,
    isAdvertised: addresses.isAdvertised,
    ...(runc !== undefined && { runc }),
    // The pods of an export take as long to start as in the simulator.
    ...(config.exportedNodes !== undefined && { listenAfterMs: 0 })
  }
  const topologyOf = (nodeChanges: NodeChanges): ClusterTopology =>
    buildTopology(withAddedImages(config, dataDir), {
      ...provided,
      nodeChanges,
      controllers: readAddedControllers(dataDir)
    })
  const topology = topologyOf(nodes)
  const { machines } = topology
  const initialMachines =
    source === undefined
      ? machines
      : await (await import('./backup/restore-export.js')).writeExport(source, {
          dataDir,
          facts: metadata,
          config,
          addresses,
          machines
        })
  for (const line of nodeChangeLines(config, nodes, member)) progress(line)
  for (const line of keptVolumeLines(dataDir, topology)) progress(line)
  makeDriverFolders(topology, config.kubeletRoot)
  writeKubeconfigs(dataDir, `https://127.0.0.1:${port}`, credentials, config)
  await kernel?.set({ machines: topology.machineRanges })
  const runtime = await startRuntime(resources, config, options, metadata)
  if (addresses.loopback === 'one') runtime.addresses.confine()
  if (kernel !== undefined) runtime.useKernel(kernel)
  for (const place of topology.addressRanges) runtime.addresses.place(place)
  // Register the API's port, so that no pod binds it and pods are allowed to reach it.
  for (const host of [options.apiHost === undefined ? '127.0.0.1' : undefined, config.advertiseAddress])
    if (host !== undefined) runtime.addresses.note('TCP', host, port, port)
  await relayAdvertised(config, port, runtime.addresses)
  if (config.allowHostPorts.length > 0) await allowHostPorts(runtime, config.allowHostPorts)
  const updated = { ...stored, facts: metadata }
  return {
    stored: updated,
    resources,
    pki,
    signingKeyPem,
    token,
    membership,
    runtime,
    config,
    topology,
    initialMachines,
    buildTopology: topologyOf
  }
}

/** Notifies the user if the host could not provide the requested port or a range of loopback addresses. */
function reportAddressFallbacks(
  { port, addresses }: HostResources,
  options: ClusterOptions,
  progress: (line: string) => void
): void {
  if (port !== (options.port ?? portDefault))
    progress(`port ${options.port ?? portDefault} is taken: the API is on ${port}`)
  if (addresses.loopback === 'many') return
  progress('note: on this system, the host cannot reach the addresses that kubectl shows')
  progress('note: use 127.0.0.1 with a NodePort, or a moved port from `kabuki status`')
}

function environmentOf(
  { dataDir, port, pagePort, addresses }: HostResources,
  options: ClusterOptions,
  credentials: ClusterCredentials,
  token: string
) {
  const { tls, rootCaPem, signingKeyPem, issuers, pki } = credentials
  return {
    podOctet: addresses.podOctet,
    serviceOctet: addresses.serviceOctet,
    hasThreads: true as const,
    ...(options.usesMainThread === true && { usesMainThread: true as const }),
    ...(options.runsMocks === true && { runsMocks: true as const }),
    ...(options.apiHost === undefined ? {} : { apiHost: options.apiHost }),
    apiPort: port,
    controlSocket: controlSocketPath(dataDir),
    ...(options.keepsHistory === true && { history: historyAddress }),
    tls,
    rootCaPem,
    signingKeyPem,
    issuers,
    ...(pki && {
      authority: pki.authority,
      kubelets: { server: pki.kubelet, client: pki.kubeletClient },
      frontProxy: pki.frontProxy
    }),
    page:
      pagePort === undefined
        ? undefined
        : { port: pagePort, token, controlSocket: controlSocketPath(dataDir), client: pki?.admin }
  }
}

function startRuntime(
  { dataDir, pagePort }: HostResources,
  config: ClusterConfig,
  options: ClusterOptions,
  metadata: ClusterFacts
): Promise<ClusterRuntime> {
  const isMetered = config.metricsPort > 0 || options.isMetered === true
  return ClusterRuntime.start({
    dataDir,
    catalogUrl: options.catalogUrl ?? (isMetered ? monitoredCatalogUrl : catalogUrl),
    workerUrl: options.workerUrl ?? (actor => workerUrl(actor, { ...config, isMetered })),
    heapLimitsOf: actor => heapLimitsOf(config, actor),
    clusterMs: resumeClusterMs(metadata, Date.now()),
    scale: options.timeScale ?? 1,
    keepsHistory: true,
    isTraced: pagePort !== undefined, // Only the dashboard reads the trace.
    ...(options.seed === undefined ? {} : { seed: options.seed })
  })
}
