// Assembles a cluster before any actor runs: its configuration, certificates, membership, topology and runtime.

import { existsSync } from 'node:fs'
import { totalmem } from 'node:os'
import { controlSocketPath } from '../io/control/node/index.js'
import { allowHostPorts } from '../io/network/index.js'
import { decideGates, defaultVersion } from '../kubernetes/gates/index.js'
import { type ClusterPlan, type ClusterShape, defaultShape, type NodeChanges, noNodeChanges, plan } from '../topology/index.js'
import { readAddedControllers } from './added-controllers.js'
import { withAddedImages } from './added-images.js'
import { checkAllowedPorts } from './allowed-ports.js'
import { type ClusterOptions, definedOf } from './cluster-options.js'
import { pageToken } from './control/page.js'
import { type ClusterFacts, readFacts, resumeClusterMs } from './data-dir.js'
import { makeDriverFolders } from './driver-folders.js'
import type { Ground } from './ground.js'
import { heapLimitsOf, storeQuotaOf } from './heaps.js'
import { ClusterRuntime } from './host.js'
import { withFolders } from './image-folders.js'
import { versionToStart } from './kubernetes-version.js'
import type { Membership } from './members/membership.js'
import { rosterUrl, workerUrl } from './modules.js'
import { checkMounts, grantMounts } from './mounts.js'
import { apiAddressesOf, checkAdvertised, openNetwork, relayAdvertised, routedOf, withServiceRange } from './network.js'
import { type Credentials, credentialsOf, sharedKeysFile } from './pki/credentials.js'
import { writeKubeconfigs } from './pki/kubeconfig.js'
import type { Pki } from './pki/pki.js'
import { nodeChangeLines, readStoredCluster, type StoredCluster, withRuntime } from './stored-cluster.js'
import { checkSettings } from './versioned-settings.js'

export interface Parts {
  readonly stored: StoredCluster
  readonly ground: Ground
  readonly pki: Pki | undefined
  readonly signingKeyPem: string
  readonly token: string
  readonly membership: Membership | undefined
  readonly runtime: ClusterRuntime
  readonly shape: ClusterShape
  readonly plan: ClusterPlan
  readonly planOf: (nodes: NodeChanges) => ClusterPlan
}

export const portDefault = 6443
export const historyAddress = 'root/history'

/** Applies defaults to the options and validates them. Errors include advice for the user. */
export function shapeOf(options: ClusterOptions): ClusterShape {
  const given: ClusterShape = {
    ...defaultShape,
    ...definedOf(options),
    kubernetesVersion: versionToStart(options)
  }
  if (given.etcd === undefined && options.dataDir !== undefined && existsSync(sharedKeysFile(options.dataDir)))
    throw new Error(
      `${options.dataDir} belongs to a member of a cluster on an external etcd: pass its --etcd-servers, or choose another --data-dir`
    )
  const founded = options.dataDir === undefined || given.etcd !== undefined ? 0 : (readFacts(options.dataDir)?.stores ?? 0)
  const shape: ClusterShape = { ...given, stores: founded || given.stores, images: withFolders(given.images) }
  if (shape.stores !== given.stores)
    options.onProgress?.(`this store was created with --stores ${founded} and keeps its size: \`kabuki store\` adds and removes members`)
  const { refused, idle } = decideGates(shape)
  for (const why of [...refused, ...idle]) throw new Error(why)
  checkMounts(shape, options.dataDir)
  checkAllowedPorts(shape)
  checkSettings(shape, options.credentials?.clientCaPem)
  return shape.etcd === undefined ? { ...shape, storeQuotaBytes: storeQuotaOf(shape, memoryBytes()) } : shape
}

/** Returns the machine's memory, or the limit of this process's cgroup if that is lower. */
const memoryBytes = (): number => Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)

/** Prepares everything that the cluster's actors need. Errors include advice for the user. */
export async function partsOf(
  ground: Ground,
  shape: ClusterShape,
  options: ClusterOptions,
  signal: AbortSignal,
  membership?: Membership
): Promise<Parts> {
  const { dataDir, port } = ground
  const progress = options.onProgress ?? (() => undefined)
  if (port !== (options.port ?? portDefault)) progress(`port ${options.port ?? portDefault} is taken: the API is on ${port}`)
  if (ground.addresses.loopback === 'one')
    progress('this system has no loopback address but 127.0.0.1: NodePorts listen there, and events show where pods and services are')
  await checkAdvertised(shape, port)
  const read = readStoredCluster(dataDir, shape.etcd === undefined ? shape.stores : 0)
  const { kubernetesVersion: before = defaultVersion, isNew } = read.facts
  if (isNew !== true && before !== shape.kubernetesVersion) progress(`upgrading from Kubernetes ${before} to ${shape.kubernetesVersion}`)
  const stored = withRuntime(withServiceRange(read, shape), shape, dataDir)
  const addresses = { ...ground.addresses, routed: routedOf(stored.facts, shape), isAdvertised: shape.advertiseAddress !== undefined }
  const [credentials, kernel, runc] = await Promise.all([
    credentialsOf(options.credentials ?? {}, dataDir, apiAddressesOf(addresses, shape), membership?.keys),
    openNetwork(addresses, shape),
    shape.runtime === 'runc' ? import('./runc-facts.js').then(({ runcFacts }) => runcFacts()) : undefined
  ])
  progress('certificates ready')
  signal.throwIfAborted()
  const { pki, signingKeyPem } = credentials
  const facts = (await membership?.enter(dataDir, stored.facts, port, credentials)) ?? stored.facts
  const token = pki === undefined ? '' : pageToken(pki)
  const provided = {
    ...providedBy(ground, options, credentials, token),
    clusterId: facts.id,
    ...(shape.mounts.length > 0 && { mounts: grantMounts(shape, dataDir) }),
    knownMembers: stored.knownMembers,
    ...(membership && { member: membership.number, startId: membership.startId }),
    routed: addresses.routed,
    isAdvertised: addresses.isAdvertised,
    ...(runc !== undefined && { runc })
  }
  const planOf = (nodeChanges: NodeChanges): ClusterPlan =>
    plan(withAddedImages(shape, dataDir), { ...provided, nodeChanges, controllers: readAddedControllers(dataDir) })
  const made = planOf(facts.nodes ?? noNodeChanges)
  for (const line of nodeChangeLines(shape, facts.nodes)) progress(line)
  makeDriverFolders(made, shape.kubeletRoot)
  writeKubeconfigs(dataDir, `https://127.0.0.1:${port}`, credentials, shape)
  const runtime = await startRuntime(ground, shape, options, facts)
  if (addresses.loopback === 'one') runtime.addresses.confine()
  if (kernel !== undefined) runtime.useKernel(kernel)
  for (const place of made.places) runtime.addresses.place(place)
  // Register the API's port, so that no pod binds it and pods are allowed to reach it.
  for (const host of [options.apiHost === undefined ? '127.0.0.1' : undefined, shape.advertiseAddress])
    if (host !== undefined) runtime.addresses.note('TCP', host, port, port)
  await relayAdvertised(shape, port, runtime.addresses)
  if (shape.allowHostPorts.length > 0) await allowHostPorts(runtime, shape.allowHostPorts)
  return { stored: { ...stored, facts }, ground, pki, signingKeyPem, token, membership, runtime, shape, plan: made, planOf }
}

function providedBy({ dataDir, port, pagePort, addresses }: Ground, options: ClusterOptions, credentials: Credentials, token: string) {
  const { tls, rootCaPem, signingKeyPem, issuers, pki } = credentials
  return {
    podOctet: addresses.podOctet,
    serviceOctet: addresses.serviceOctet,
    manyLoopbacks: addresses.loopback === 'many',
    hasThreads: true as const,
    hasOneClock: true,
    ...(options.apiHost === undefined ? {} : { apiHost: options.apiHost }),
    apiPort: port,
    controlSocket: controlSocketPath(dataDir),
    ...(options.keepsHistory === true && { history: historyAddress }),
    tls,
    rootCaPem,
    signingKeyPem,
    issuers,
    ...(pki && { authority: pki.authority, kubelets: { server: pki.kubelet, client: pki.kubeletClient }, frontProxy: pki.frontProxy }),
    page: pagePort === undefined ? undefined : { port: pagePort, token, controlSocket: controlSocketPath(dataDir), client: pki?.admin }
  }
}

function startRuntime(
  { dataDir, pagePort }: Ground,
  shape: ClusterShape,
  options: ClusterOptions,
  facts: ClusterFacts
): Promise<ClusterRuntime> {
  return ClusterRuntime.start({
    dataDir,
    rosterUrl: options.rosterUrl ?? rosterUrl,
    workerUrl: options.workerUrl ?? (actor => workerUrl(actor, shape)),
    heapLimitsOf: actor => heapLimitsOf(shape, actor),
    clusterMs: resumeClusterMs(facts, Date.now()),
    scale: options.timeScale ?? 1,
    isTraced: pagePort !== undefined, // Only the dashboard reads the trace.
    ...(options.seed === undefined ? {} : { seed: options.seed })
  })
}
