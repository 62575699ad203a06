// Builds the virtual files of a pod's volumes, with their permission bits. The functions are pure: the caller fetches
// the sources and passes them in.
//
// An emptyDir lives as long as its pod. A hostPath is a path in the node's virtual file system, which starts with only
// a few standard files and directories. A claimed volume without a CSI driver is also stored on the node. An
// unsupported volume type fails with an error that names the type, so no volume merely appears to be mounted.

import type { EnvSourceLookup } from '../../container-environment/index.js'
import {
  type DownwardApiContext,
  fallbackLimits,
  fieldValue,
  resourceValue
} from '../../container-environment/index.js'
import type { DownwardFile, KeyToPath, Pod, ProjectedSource, Volume } from '../../kinds/index.js'
import { quantity, setOwn, unitValue } from '../../object/index.js'
import { claimNameOf, localVolumeName, localVolumesPath } from '../../volumes/index.js'
import type { VolumeFiles } from '../container-runtime-interface.js'
import { defaultHandlers } from '../node/runtime-handlers.js'
import type { PublishedVolume } from '../plugins/csi/csi-drivers.js'
import { type ClaimedVolume, type ClaimLocation, resolveClaimLocation } from './claimed-volume.js'

export interface VolumeSources extends EnvSourceLookup {
  /** Returns a service account token, or undefined if it could not be fetched. */
  token(tokenSpec: TokenSpec): string | undefined
  /**
   * Returns the files of an image by absolute path. The result is empty if the image is unavailable, and containers
   * that mount it wait for the pull.
   */
  image(reference: string): FileContents
  /** Returns a claim and the volume that it is bound to. */
  claim(name: string): ClaimedVolume | undefined
  /** Returns the state of a CSI volume by its name in the pod spec, or undefined for other volumes. */
  publishedOf(volume: string): PublishedVolume | undefined
  /** Returns the projection for the source at this index, if it is a trust bundle or a certificate. */
  projectionOf?(volume: Volume, index: number): Projection | undefined
}

/** The files of one source of a projected volume, or an error message. */
export type Projection = readonly (readonly [path: string, text: string])[] | string

export interface TokenSpec {
  readonly audience: string // An empty audience means the API server.
  readonly seconds: number // The token's lifetime.
}

/**
 * A failed mount. `message` is empty if the volume is only waiting to be attached. `step` names the upstream step that
 * failed, and defaults to SetUp.
 */
export interface MountFailure {
  readonly ok: false
  readonly volume: string
  readonly message: string
  readonly step?: string
}

export type VolumesResult = { readonly ok: true; readonly volumes: readonly VolumeFiles[] } | MountFailure

export type FileContents = Readonly<Record<string, Uint8Array | string>>

/** A volume's files while they are being assembled. */
interface Draft {
  readonly files: Record<string, Uint8Array | string>
  readonly modes: Record<string, number>
  readonly owners: Record<string, number>
  readonly defaultMode: number
}

const nodeVolume = 'host'

/** The directories that DaemonSet manifests expect to exist on a node. */
const nodeDirectories = [
  ...[
    'boot',
    'dev/shm',
    'home',
    'lib/modules',
    'mnt',
    'opt/cni/bin',
    'root',
    'run/containerd',
    'run/udev',
    'srv',
    'tmp'
  ],
  ...[
    'etc/cni/net.d',
    'etc/kubernetes',
    'etc/ssl/certs',
    'usr/bin',
    'usr/lib',
    'usr/local/bin',
    'usr/sbin',
    'usr/share',
    'usr/src'
  ],
  ...['bus', 'class', 'devices', 'fs/bpf', 'fs/cgroup', 'kernel/debug', 'kernel/security', 'kernel/tracing'].map(
    path => `sys/${path}`
  ),
  ...['device-plugins', 'plugins', 'plugins_registry', 'pods'].map(path => `var/lib/kubelet/${path}`),
  ...['var/lib/containerd', 'var/log/containers', 'var/log/pods', 'var/run']
]

const nodeModes = { '/tmp/': 0o1777 }

/** Returns the initial files of a node. */
const nodeFiles = (name: string): FileContents => ({
  '/etc/hostname': `${name}\n`,
  '/etc/hosts': `127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n127.0.1.1\t${name}\n`,
  '/etc/os-release': 'NAME="kabuki"\nID=kabuki\nPRETTY_NAME="kabuki"\n',
  '/etc/passwd': 'root:x:0:0:root:/root:/bin/bash\n',
  '/etc/group': 'root:x:0:\n',
  '/var/log/syslog': '',
  '/etc/containerd/config.toml': defaultHandlers
    .map(handler => `[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.${handler}]\n`)
    .join(''),
  ...Object.fromEntries(nodeDirectories.map(path => [`/${path}/`, '']))
})

/** Returns the node's whole file system as a volume, for containers that are allowed to see it. */
export const nodeRootVolume = (name: string): VolumeFiles => ({
  name: nodeVolume,
  isNode: true,
  lasts: true,
  rootMode: 0o755,
  files: nodeFiles(name),
  modes: nodeModes,
  kept: true
})

class MountError extends Error {
  readonly at: Partial<Pick<MountFailure, 'volume' | 'step'>>

  constructor(message: string, at: MountError['at'] = {}) {
    super(message)
    this.at = at
  }
}

/** The step in which upstream's volume manager determines what to mount, before any volume is mounted. */
export const processStep = 'process'
const modeDefault = 0o644
const tokenMode = 0o600
const tokenSecondsDefault = 3600 // The API's default token lifetime.

/**
 * Returns a volume's location on the node. A volume of the local provisioner is a separate file system. Any other
 * directory is part of the node's root file system.
 */
function locationOf(pod: Pod, volume: Volume, { claim, publishedOf }: VolumeSources): VolumeLocation {
  const podLocation = { name: `${pod.metadata.uid}/${volume.name}`, nodePath: nodePathOf(pod, volume) }
  const published = publishedOf(volume.name)
  if (published !== undefined) return { ...podLocation, ...csiLocationOf(published) }
  const name = claimNameOf(pod, volume)
  if (volume.hostPath === undefined && name === undefined) return podLocation
  const location = name === undefined ? hostPathLocation(volume) : resolveClaimLocation(pod, volume, name, claim(name))
  if ('error' in location)
    throw new MountError(location.error, location.isUnprocessable === true ? { step: processStep } : {})
  const { path, capacityBytes, isBlock, isLocal } = location
  if (!path.startsWith(`${localVolumesPath}/`))
    return { name: nodeVolume, isNode: true, at: path, lasts: true, rootMode: 0o755, skipsFsGroup: !isLocal }
  const device = isBlock && { at: 'device', devices: { device: capacityBytes } }
  if (location.isFaulty === true) return { ...faultyLocationOf(pod, name ?? '', location), ...device }
  return {
    name: localVolumeName(path, false),
    nodePath: path,
    lasts: true,
    ...(capacityBytes > 0 && { bytesMax: capacityBytes }),
    ...device
  }
}

function faultyLocationOf({ metadata }: Pod, claim: string, { path, capacityBytes }: ClaimLocation): VolumeLocation {
  const { uid = '', namespace = '', name = '', labels = {} } = metadata
  const faulty = { name: `${namespace}/${claim}`, capacityBytes, pod: { uid, namespace, name, labels } }
  return { name: localVolumeName(path, true), nodePath: path, lasts: true, faulty }
}

const hostPathLocation = ({ hostPath }: Volume): ClaimLocation => ({
  path: hostPath?.path ?? '/',
  capacityBytes: 0,
  isBlock: false,
  isLocal: false
})

/** The names of upstream's volume plugins, keyed by the field of the volume source. */
const pluginNames: Readonly<Record<string, string>> = {
  configMap: 'configmap',
  downwardAPI: 'downward-api',
  emptyDir: 'empty-dir',
  projected: 'projected',
  secret: 'secret'
}

function nodePathOf({ metadata }: Pod, volume: Volume): string {
  const kind = Object.keys(pluginNames).find(field => field in volume)
  return `/var/lib/kubelet/pods/${metadata.uid}/volumes/kubernetes.io~${pluginNames[kind ?? ''] ?? 'csi'}/${volume.name}`
}

type VolumeLocation = Pick<
  VolumeFiles,
  'name' | 'isNode' | 'nodePath' | 'at' | 'lasts' | 'rootMode' | 'folder' | 'devices' | 'bytesMax' | 'faulty'
> & {
  readonly skipsFsGroup?: boolean
}

function csiLocationOf(published: PublishedVolume): Pick<VolumeLocation, 'folder' | 'skipsFsGroup'> {
  if (published.step === 'done') return { folder: published.folder, skipsFsGroup: !published.appliesFsGroup }
  if (published.step === 'attach' || published.step === 'full') throw new MountError('')
  const { name, step, error } = published
  throw new MountError(error, { volume: name, step })
}

/** Returns whether the volume holds data that containers write, as opposed to content projected from API objects. */
export const isDataVolume = (volume: Volume): boolean =>
  [volume.emptyDir, volume.hostPath, volume.persistentVolumeClaim, volume.ephemeral, volume.csi].some(
    source => source !== undefined
  )

export function buildPodVolumes(pod: Pod, sources: VolumeSources, facts: DownwardApiContext): VolumesResult {
  const volumes: VolumeFiles[] = []
  const { fsGroup: group, fsGroupChangePolicy: groupPolicy } = pod.spec.securityContext ?? {}
  for (const volume of pod.spec.volumes ?? []) {
    const defaultMode =
      (volume.configMap ?? volume.secret ?? volume.downwardAPI ?? volume.projected)?.defaultMode ?? modeDefault
    const draft: Draft = { files: {}, modes: {}, owners: {}, defaultMode }
    let location: VolumeLocation
    try {
      location = locationOf(pod, volume, sources)
      fill(draft, pod, volume, sources, facts)
    } catch (error) {
      if (!(error instanceof MountError)) throw error
      return { ok: false, volume: volume.name, message: error.message, ...error.at }
    }
    const { files, modes, owners } = draft
    // Unless the location specifies otherwise, `fsGroup` is not applied to image volumes or to volumes that persist on
    // the node. This follows upstream's plugins.
    const { skipsFsGroup = location.lasts === true || volume.image !== undefined, ...locationFields } = location
    const ownership = group !== undefined &&
      !skipsFsGroup && { group, ...(groupPolicy !== undefined && { groupPolicy }) }
    const content = location.name === nodeVolume ? nodeFiles(facts.nodeName) : files
    volumes.push({
      ...locationFields,
      of: volume.name,
      files: content,
      modes: location.name === nodeVolume ? nodeModes : modes,
      owners,
      // An image volume is read-only and never changes, so it needs no refresh.
      kept: isDataVolume(volume) || volume.image !== undefined,
      ...ownership,
      ...(isInMemory(volume) && { filesystem: 'tmpfs', rootMode: 0o1777 }),
      ...(volume.emptyDir?.medium?.startsWith('HugePages') === true && { isHugePages: true }),
      ...(volume.emptyDir !== undefined && !volume.emptyDir.medium && { isOnPodDisk: true }),
      ...limitOf(volume)
    })
  }
  return { ok: true, volumes }
}

/** Returns whether upstream backs this kind of volume with a tmpfs. */
const isInMemory = ({ emptyDir, secret, projected, downwardAPI }: Volume): boolean =>
  emptyDir?.medium === 'Memory' || (secret ?? projected ?? downwardAPI) !== undefined

/**
 * As in upstream, `sizeLimit` sets the size of a tmpfs. For a directory on disk, the limit is enforced only by evicting
 * the pod.
 */
function limitOf({ emptyDir }: Volume): { readonly bytesMax?: number } {
  if (emptyDir?.medium !== 'Memory' || emptyDir.sizeLimit === undefined) return {}
  const bytesMax = unitValue(quantity(emptyDir.sizeLimit))
  return bytesMax > 0 ? { bytesMax } : {}
}

/** Returns the ConfigMaps, Secrets and tokens that a pod's volumes refer to. */
export function volumeSources(pod: Pod): { configMaps: Set<string>; secrets: Set<string>; tokens: TokenSpec[] } {
  const found = { configMaps: new Set<string>(), secrets: new Set<string>(), tokens: [] as TokenSpec[] }
  const add = (to: Set<string>, name: string | undefined): void => {
    if (name !== undefined && name !== '') to.add(name)
  }
  for (const { configMap, secret, projected } of pod.spec.volumes ?? []) {
    add(found.configMaps, configMap?.name)
    add(found.secrets, secret?.secretName)
    for (const source of projected?.sources ?? []) {
      add(found.configMaps, source.configMap?.name)
      add(found.secrets, source.secret?.name)
      if (source.serviceAccountToken !== undefined) found.tokens.push(tokenSpecOf(source.serviceAccountToken))
    }
  }
  return found
}

const tokenSpecOf = ({
  audience = '',
  expirationSeconds = tokenSecondsDefault
}: NonNullable<ProjectedSource['serviceAccountToken']>): TokenSpec => ({
  audience,
  seconds: expirationSeconds
})

/**
 * Returns whether the pod has downward API files. They can contain labels and annotations, which may change while the
 * pod runs.
 */
export const hasDownwardApiVolume = ({ spec }: Pod): boolean =>
  (spec.volumes ?? []).some(
    ({ downwardAPI, projected }) =>
      downwardAPI !== undefined || projected?.sources?.some(source => source.downwardAPI !== undefined)
  )

function fill(draft: Draft, pod: Pod, volume: Volume, sources: VolumeSources, facts: DownwardApiContext): void {
  const { configMap, secret, downwardAPI, projected, image } = volume
  if (isDataVolume(volume)) return
  if (configMap !== undefined) return addConfigMap(draft, configMap, sources)
  if (secret !== undefined) return addSecret(draft, { ...secret, name: secret.secretName }, sources)
  if (downwardAPI !== undefined) return addDownward(draft, downwardAPI.items ?? [], pod, facts)
  if (image !== undefined) return void Object.assign(draft.files, sources.image(image.reference ?? ''))
  if (projected !== undefined) {
    for (const [index, source] of (projected.sources ?? []).entries()) {
      const files = sources.projectionOf?.(volume, index)
      if (typeof files === 'string') throw new MountError(files)
      if (files === undefined) addProjected(draft, source, pod, sources, facts)
      else for (const [path, text] of files) putCredential(draft, pod, path, text)
    }
    return
  }
  const kind = Object.keys(volume).find(name => name !== 'name')
  if (kind !== undefined) throw new MountError(`volumes of kind ${kind} are not supported by this node's runtime`)
}

function put(
  { files, modes, defaultMode }: Draft,
  path: string,
  content: Uint8Array | string,
  mode = defaultMode
): void {
  setOwn(files, path, content)
  setOwn(modes, path, mode)
}

interface KeyedSource {
  readonly name?: string | undefined
  readonly items?: KeyToPath[]
  readonly optional?: boolean
}

function addConfigMap(draft: Draft, source: KeyedSource, sources: EnvSourceLookup): void {
  const found = sources.configMap(source.name ?? '')
  if (found === undefined && source.optional !== true) throw new MountError(`configmap "${source.name}" not found`)
  const binary = Object.entries(found?.binaryData ?? {}).map(
    ([key, value]) => [key, Uint8Array.fromBase64(value)] as const
  )
  addKeys(
    draft,
    source,
    { ...found?.data, ...Object.fromEntries(binary) },
    'configmap references non-existent config key'
  )
}

function addSecret(draft: Draft, source: KeyedSource, sources: EnvSourceLookup): void {
  const found = sources.secret(source.name ?? '')
  if (found === undefined && source.optional !== true) throw new MountError(`secret "${source.name}" not found`)
  const data = Object.fromEntries(
    Object.entries(found?.data ?? {}).map(([key, value]) => [key, Uint8Array.fromBase64(value)])
  )
  addKeys(draft, source, data, 'references non-existent secret key')
}

function addKeys(draft: Draft, { items = [], optional }: KeyedSource, data: FileContents, missing: string): void {
  if (items.length === 0) for (const [key, value] of Object.entries(data)) put(draft, key, value)
  for (const { key, path, mode } of items) {
    const value = Object.hasOwn(data, key) ? data[key] : undefined
    if (value !== undefined) put(draft, path, value, mode)
    else if (optional !== true) throw new MountError(`${missing}: ${key}`)
  }
}

function addDownward(draft: Draft, items: readonly DownwardFile[], pod: Pod, facts: DownwardApiContext): void {
  for (const { path, mode, fieldRef, resourceFieldRef } of items) {
    const container = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].find(
      ({ name }) => name === resourceFieldRef?.containerName
    )
    const value =
      fieldRef !== undefined
        ? fieldValue(pod, fieldRef.fieldPath, facts)
        : container &&
          resourceFieldRef &&
          resourceValue(container, resourceFieldRef.resource, resourceFieldRef.divisor, fallbackLimits(pod, facts))
    if (value === undefined)
      throw new MountError(`no value for ${fieldRef?.fieldPath ?? resourceFieldRef?.resource ?? path}`)
    put(draft, path, value, mode)
  }
}

function addProjected(
  draft: Draft,
  source: ProjectedSource,
  pod: Pod,
  sources: VolumeSources,
  facts: DownwardApiContext
): void {
  const { configMap, secret, downwardAPI, serviceAccountToken } = source
  if (configMap !== undefined) return addConfigMap(draft, configMap, sources)
  if (secret !== undefined) return addSecret(draft, secret, sources)
  if (downwardAPI !== undefined) return addDownward(draft, downwardAPI.items ?? [], pod, facts)
  if (serviceAccountToken === undefined) {
    throw new MountError(
      `projected volumes of ${Object.keys(source).join(', ')} are not supported by this node's runtime`
    )
  }
  const token = sources.token(tokenSpecOf(serviceAccountToken))
  if (token === undefined) {
    throw new MountError(`failed to fetch token for service account "${pod.spec.serviceAccountName ?? 'default'}"`)
  }
  putCredential(draft, pod, serviceAccountToken.path, token)
}

/**
 * Adds a credential file. If all containers specify the same user, or the pod has an `fsGroup`, the file is not
 * readable by others.
 */
function putCredential(draft: Draft, pod: Pod, path: string, text: string): void {
  const user = userOf(pod)
  const isOwned = user !== undefined || pod.spec.securityContext?.fsGroup !== undefined
  put(draft, path, text, isOwned ? tokenMode : draft.defaultMode)
  if (user !== undefined) setOwn(draft.owners, path, user)
}

/**
 * Returns the user that all containers run as. Returns undefined if they differ or the user comes from the images
 * (upstream's FsUserFrom).
 */
function userOf({ spec }: Pod): number | undefined {
  const users = new Set(
    [...(spec.initContainers ?? []), ...spec.containers].map(
      ({ securityContext }) => securityContext?.runAsUser ?? spec.securityContext?.runAsUser
    )
  )
  return users.size === 1 ? [...users][0] : undefined
}
