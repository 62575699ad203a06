// Handles `kabuki node join-command`: it creates a bootstrap token and the objects that `kubeadm init` would create.
//
// An administrator's edits and deletions are kept. RBAC objects and the kube-proxy add-on are created only until
// `kubeadm-config` exists, which is created last. ConfigMaps are applied without force, so they follow the cluster
// until someone else edits them.

import { createHash, X509Certificate } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { customAlphabet } from 'nanoid'
import {
  clusterDnsIndex,
  standInLabel,
  standInSettingsMap,
  standInTaintedMarker
} from '../../../kubernetes/names/index.js'
import { formatIp, type IpRange, ipAt, parseIpRange } from '../../../runtime/std/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { callApi, formatApiTime, requireSuccess } from '../root-api-client.js'
import {
  collectionPathOf,
  imageRepositoryDefault,
  type JoinSettings,
  joinRbacObjects,
  type KubeadmObject,
  kubeadmConfig,
  kubeletConfig,
  kubeProxyAddOn,
  kubeProxyConfig,
  kubeProxyImage,
  tokenSecret
} from './kubeadm-objects.js'
import { joiningRoutes } from './machine-routes.js'

export interface JoinParams {
  readonly ttlMs: number
  /** The default is the repository from the previous call, or else upstream's. */
  readonly imageRepository?: string
}

export interface JoinCommand {
  readonly command: string
  readonly token: string
  readonly expires: string
  /** This is absent if the kube-proxy add-on was deleted. */
  readonly kubeProxyImage?: string
  /** The number of kabuki's own nodes that have the stand-in taint. */
  readonly tainted: number
  /** The routing commands to run on this machine (`here`) and on the joining node (`there`). */
  readonly routes: { readonly here: readonly string[]; readonly there: readonly string[] }
  readonly warnings: readonly string[]
}

interface ConfigMap {
  readonly data: Readonly<Record<string, string>>
}

interface DaemonSet {
  readonly spec: {
    readonly template: { readonly spec: { readonly containers: readonly { readonly image: string }[] } }
  }
}

interface Nodes {
  readonly items: readonly {
    readonly metadata: { readonly annotations?: Readonly<Record<string, string>> }
    readonly spec: { readonly taints?: readonly { readonly key: string }[] }
  }[]
}

const infoPath = '/api/v1/namespaces/kube-public/configmaps/cluster-info'
const mapsPath = '/api/v1/namespaces/kube-system/configmaps'
const proxyPath = '/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy'
const dnsPath = '/api/v1/namespaces/kube-system/services/kube-dns'
const errorPrefix = 'no token was created'
const signTimeoutMs = 10_000
const taintTimeoutMs = 60_000
const pollIntervalMs = 100
const randomText = customAlphabet('0123456789abcdefghijklmnopqrstuvwxyz')

export async function joinCommand(cluster: ClusterInfo, { ttlMs, imageRepository }: JoinParams): Promise<JoinCommand> {
  if (cluster.advertisedUrl === undefined)
    throw new Error(
      'other machines cannot reach this cluster: start one with `kabuki up --advertise-address ADDRESS` and a new --data-dir, where ADDRESS is an address of this machine that the node can reach'
    )
  const { server, hash } = await publishClusterInfo(cluster, cluster.advertisedUrl)
  const { image, warnings } = await prepareJoinObjects(cluster, server, imageRepository)
  const tainted = await taintStandIns(cluster)
  const routes = await joiningRoutes(cluster)
  const [id, secret] = [randomText(6), randomText(16)]
  const expires = formatApiTime(Math.ceil((cluster.runtime.clock.nowMs() + ttlMs) / 1000) * 1000)
  const secretObject = tokenSecret(id, secret, expires)
  requireSuccess(await callApi(cluster, 'POST', collectionPathOf(secretObject), secretObject), errorPrefix)
  const isSigned = await pollUntil(
    signTimeoutMs,
    async () => (await read<ConfigMap>(cluster, infoPath))?.data?.[`jws-kubeconfig-${id}`] !== undefined
  )
  if (!isSigned)
    warnings.push(
      'cluster-info is not signed with the token, so kubeadm will wait: is the controller bootstrap-signer running?'
    )
  if (cluster.config.settings.authentication?.anonymity?.isAllowed === false)
    warnings.push(
      'anonymous requests are off, so kubeadm cannot read cluster-info: give it a --discovery-file instead of the hash'
    )
  if ((await read(cluster, dnsPath)) === undefined)
    warnings.push('the Service kube-dns was deleted, so pods have no DNS: restart kabuki to restore it')
  const token = `${id}.${secret}`
  const command = `kubeadm join ${new URL(server).hostname}:${new URL(server).port || 443} --token ${token} --discovery-token-ca-cert-hash sha256:${hash}`
  return { command, token, expires, ...(image !== undefined && { kubeProxyImage: image }), tainted, routes, warnings }
}

/**
 * Writes this process's URL into `cluster-info`, unless an administrator has set another one, such as a load
 * balancer's. A node keeps using that URL after it has joined.
 */
async function publishClusterInfo(
  cluster: ClusterInfo,
  ownUrl: string
): Promise<{ readonly server: string; readonly hash: string }> {
  const kubeconfig = (await read<ConfigMap>(cluster, infoPath))?.data?.kubeconfig ?? ''
  const [, server = ''] = /\bserver"?: *"?([^\s",]+)/.exec(kubeconfig) ?? []
  const [, authority] = /certificate-authority-data"?: *"?([^\s",]+)/.exec(kubeconfig) ?? []
  if (!URL.canParse(server) || authority === undefined)
    throw new Error(
      `${errorPrefix}: the ConfigMap kube-public/cluster-info has no server and CA. Delete it, and start the cluster again`
    )
  const metadata = { name: 'cluster-info', namespace: 'kube-public' }
  const updated = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata,
    data: { kubeconfig: kubeconfig.replace(server, ownUrl) }
  }
  const isOwn = server === ownUrl || (await apply(cluster, updated, 'kube-apiserver'))
  const key = new X509Certificate(Buffer.from(authority, 'base64')).publicKey.export({ type: 'spki', format: 'der' })
  return { server: isOwn ? ownUrl : server, hash: createHash('sha256').update(key).digest('hex') }
}

async function prepareJoinObjects(cluster: ClusterInfo, server: string, requestedRepository: string | undefined) {
  const before = await read<ConfigMap>(cluster, `${mapsPath}/kubeadm-config`)
  const storedRepository = /^imageRepository: *(\S+)/m.exec(before?.data?.ClusterConfiguration ?? '')?.[1]
  const settings: JoinSettings = {
    server,
    release: `v${cluster.config.kubernetesVersion}.0`,
    imageRepository: requestedRepository ?? storedRepository ?? imageRepositoryDefault,
    ...(await servicesOf(cluster))
  }
  const hasProxy = before === undefined || (await read(cluster, proxyPath)) !== undefined
  if (hasProxy) await apply(cluster, kubeProxyConfig(settings))
  for (const object of before === undefined ? [...joinRbacObjects(), ...kubeProxyAddOn(settings)] : [])
    await create(cluster, object)
  await apply(cluster, kubeletConfig(settings))
  const isApplied = await apply(cluster, kubeadmConfig(settings))
  const containers = [{ name: 'kube-proxy', image: kubeProxyImage(settings) }]
  if (requestedRepository !== undefined && requestedRepository !== storedRepository)
    requireSuccess(
      await callApi(cluster, 'PATCH', proxyPath, { spec: { template: { spec: { containers } } } }),
      errorPrefix
    )
  const image = (await read<DaemonSet>(cluster, proxyPath))?.spec?.template.spec.containers[0]?.image
  const warnings = [
    ...(isApplied || settings.imageRepository === storedRepository
      ? []
      : ['kubeadm-config was edited, and keeps its imageRepository: edit that too']),
    ...(hasProxy
      ? []
      : ['the DaemonSet kube-proxy was deleted and is not restored: the node needs another Service proxy'])
  ]
  return { image, warnings }
}

async function servicesOf(cluster: ClusterInfo): Promise<Pick<JoinSettings, 'serviceRange' | 'clusterDns'>> {
  const found = await read<{ spec: { cidrs: string[] } }>(cluster, '/apis/networking.k8s.io/v1/servicecidrs/kubernetes')
  const serviceRange = found?.spec?.cidrs[0]
  if (serviceRange === undefined)
    throw new Error(`${errorPrefix}: the ServiceCIDR kubernetes is missing. Restart the cluster to create it`)
  return { serviceRange, clusterDns: formatIp(ipAt(parseIpRange(serviceRange) as IpRange, clusterDnsIndex)) }
}

/** Has the API servers taint kabuki's own nodes, and waits for that. Returns the number of tainted nodes. */
async function taintStandIns(cluster: ClusterInfo): Promise<number> {
  await create(cluster, standInSettingsMap)
  const isOff =
    (await read<ConfigMap>(cluster, `${mapsPath}/${standInSettingsMap.metadata.name}`))?.data?.taint === 'false'
  let nodes: Nodes['items'] = []
  const isDone = await pollUntil(taintTimeoutMs, async () => {
    nodes = (await read<Nodes>(cluster, `/api/v1/nodes?labelSelector=${standInLabel}%3Dtrue`))?.items ?? []
    return isOff || nodes.every(({ metadata }) => metadata.annotations?.[standInTaintedMarker] !== undefined)
  })
  if (!isDone)
    throw new Error(
      `${errorPrefix}: not all of kabuki's own nodes have their taint yet. Does a webhook or policy reject it?`
    )
  return nodes.filter(({ spec }) => spec.taints?.some(({ key }) => key === standInLabel)).length
}

/** Returns undefined if the object does not exist. */
async function read<T>(cluster: ClusterInfo, path: string): Promise<Partial<T> | undefined> {
  const response = await callApi<T>(cluster, 'GET', path)
  return response.status === 404 ? undefined : requireSuccess(response, errorPrefix)
}

async function create(cluster: ClusterInfo, object: KubeadmObject): Promise<void> {
  const response = await callApi(cluster, 'POST', collectionPathOf(object), object)
  if (response.status !== 409) requireSuccess(response, errorPrefix)
}

/** Returns false if another field manager has changed the object, in which case that change is kept. */
async function apply(cluster: ClusterInfo, object: KubeadmObject, manager = 'kabuki'): Promise<boolean> {
  const response = await callApi(
    cluster,
    'APPLY',
    `${collectionPathOf(object)}/${object.metadata.name}?fieldManager=${manager}`,
    object
  )
  if (response.status !== 409) requireSuccess(response, errorPrefix)
  return response.status !== 409
}

async function pollUntil(timeoutMs: number, condition: () => Promise<boolean>): Promise<boolean> {
  for (const untilMs = performance.now() + timeoutMs; performance.now() < untilMs; await sleep(pollIntervalMs))
    if (await condition()) return true
  return false
}
