// Builds the configuration that a container starts with from its pod's spec. The functions are pure, except that the
// container ID is random.

import { getOwn } from '../../../runtime/std/index.js'
import { cpuSettingsOf, expandVariables, resolvConf } from '../../container-environment/index.js'
import type { Container, Pod, Volume } from '../../kinds/index.js'
import { exitCodeAnnotation, runSecondsAnnotation } from '../../names/index.js'
import { withSecondaryAddress } from '../../network/index.js'
import { milliValue, quantity, unitValue } from '../../object/index.js'
import type {
  ContainerConfig,
  ExitScript,
  MinimalContainerConfig,
  Mount,
  ProcessVisibility,
  PulledImage,
  VolumeFiles
} from '../container-runtime-interface.js'
import { containersOf, isSidecar } from '../container-state-snapshot.js'
import type { ContainerAllocateResponse } from '../plugins/device-plugins/messages.js'
import { formatPod, type PodHost } from '../pod-worker-dependencies.js'
import { imageFiles } from '../volumes/image-volume.js'
import { isDataVolume, nodeRootVolume } from '../volumes/volume-files.js'
import { resourcesOf } from './cgroup-resources.js'
import { groupsOfImageUser, privilegesOf } from './groups-and-capabilities.js'
import { hostnameOf, hostsFile } from './hosts-file.js'
import { oomScore } from './oom-score.js'
import { podIdentity } from './sandbox-config.js'
import { scriptedCrashCode } from './scripted-start.js'

export interface ContainerConfigRequest {
  readonly pod: Pod
  readonly container: Container
  readonly init: boolean
  readonly attempt: number
  readonly podIp: string
  readonly volumes: readonly VolumeFiles[]
}

type Env = Readonly<Record<string, string>>

export const bareConfig = (
  host: PodHost,
  { pod, container, init, attempt, podIp }: ContainerConfigRequest,
  pulled: PulledImage
): MinimalContainerConfig => ({
  id: newContainerId(host.ctx.random),
  pod: podIdentity(pod, podIp, host.facts.name),
  name: container.name,
  attempt,
  init,
  image: pulled.image,
  imageId: pulled.imageId,
  imageAsked: container.image ?? '',
  cpu: cpuSettingsOf(pod, container),
  script: isSidecar(container) ? undefined : exitScriptOf(pod, init),
  crashCode: host.faults.crashCode(pod, container) ?? (pulled.simulated ? scriptedCrashCode(pod, container) : undefined)
})

export function containerConfig(
  host: PodHost,
  request: ContainerConfigRequest,
  pulled: PulledImage,
  env: Env
): ContainerConfig {
  const { pod, container, podIp } = request
  const { spec } = pod
  const bare = bareConfig(host, request, pulled)
  const { uid, hostname } = bare.pod
  const processVisibility = processVisibilityOf(pod, container.name)
  return {
    ...bare,
    podImages: containersOf(pod).map(({ image = '' }) => image),
    command: container.command?.map(text => expandVariables(text, env)),
    args: container.args?.map(text => expandVariables(text, env)),
    env: { HOSTNAME: hostname, ...env },
    cwd: container.workingDir,
    stdin: container.stdin === true || container.tty === true,
    stdinOnce: container.stdinOnce === true,
    tty: container.tty === true,
    resolvConf: resolvConf(pod, host.facts.clusterDns, host.facts.nodeDns),
    hosts: hostsFile(pod, withSecondaryAddress(podIp, host.facts.secondaryPrefix), hostname, host.facts.hasHostAlias),
    ports: (container.ports ?? []).map(({ containerPort, hostPort, hostIP, protocol = 'TCP', name }) => ({
      containerPort,
      ...(hostPort === undefined ? {} : { hostPort }),
      ...(hostIP === undefined ? {} : { hostIP }),
      protocol,
      ...(name === undefined ? {} : { name })
    })),
    ...withDevices(
      buildMounts(request, env, host.runtime.capabilities.namespaces),
      uid,
      host.devicePlugins?.mounts(pod, container.name) ?? []
    ),
    sysctls: spec.securityContext?.sysctls ?? [],
    runAs: runAs(pod, container, pulled),
    privileges: privilegesOf(pod, container),
    ...(container.lifecycle?.stopSignal !== undefined && { stopSignal: container.lifecycle.stopSignal }),
    mayEscalate: container.securityContext?.allowPrivilegeEscalation !== false,
    limits: limitsOf(container),
    resources: resourcesOf(pod, container),
    oomScore: oomScore(pod, container, unitValue(quantity(host.facts.capacity.memory ?? '0'))),
    isPrivileged: container.securityContext?.privileged === true,
    ...(spec.hostUsers === false && { hasOwnUsers: true }),
    ...(processVisibility !== undefined && { sight: processVisibility }),
    readOnlyRootFilesystem: container.securityContext?.readOnlyRootFilesystem === true,
    terminationMessagePath: container.terminationMessagePath ?? '/dev/termination-log',
    terminationMessagePolicy: container.terminationMessagePolicy ?? 'File',
    ...(pulled.simulated && pulled.kubeletCertificate && { kubeletCertificate: pulled.kubeletCertificate })
  }
}

/** Returns which other processes the container can see, or undefined if it sees only its own. */
function processVisibilityOf({ spec }: Pod, container: string): ProcessVisibility | undefined {
  if (spec.hostPID === true) return { isNode: true }
  if (spec.shareProcessNamespace === true) return {}
  const target = spec.ephemeralContainers?.find(({ name }) => name === container)?.targetContainerName ?? ''
  return target === '' ? undefined : { container: target }
}

function limitsOf({ resources }: Container): NonNullable<ContainerConfig['limits']> {
  const { cpu, memory } = resources?.limits ?? {}
  return {
    ...(cpu !== undefined && { milliCpu: milliValue(quantity(cpu)) }),
    ...(memory !== undefined && { memoryBytes: unitValue(quantity(memory)) })
  }
}

type MountConfig = Pick<ContainerConfig, 'mounts' | 'volumes'>

const propagations: Readonly<Record<string, 'slave' | 'shared'>> = { HostToContainer: 'slave', Bidirectional: 'shared' }

// Volumes --------------------------------------------------------------------------------------------------

/**
 * Builds the container's mounts. Volumes that project API objects are read-only. A subPath mount of such a volume gets
 * a private copy of the files as they were when the container started. Upstream behaves the same, because it mounts a
 * file that later symlink updates no longer point to.
 */
function buildMounts({ pod, container, volumes }: ContainerConfigRequest, env: Env, hasProc: boolean): MountConfig {
  const mounts: Mount[] = []
  const used = new Map<string, VolumeFiles>()
  for (const {
    name,
    mountPath,
    subPath: literalSubPath,
    subPathExpr,
    readOnly = false,
    ...more
  } of container.volumeMounts ?? []) {
    const { mountPropagation = 'None', recursiveReadOnly = 'Disabled' } = more
    const volume = (pod.spec.volumes ?? []).find(candidate => candidate.name === name)
    const files = volume && volumes.find(candidate => candidate.of === name)
    if (volume === undefined || files === undefined) continue
    const subPath = subPathExpr === undefined ? literalSubPath : expandVariables(subPathExpr, env)
    const isFrozen = !isDataVolume(volume) && volume.image === undefined && subPath !== undefined && subPath !== ''
    const containerFiles = isFrozen ? { ...files, name: `${files.name}/${container.name}`, isFrozen } : files
    used.set(`${containerFiles.name} ${name}`, containerFiles)
    mounts.push({
      // The path is made absolute, as upstream does, and trailing slashes are removed.
      path: `/${mountPath.replace(/^\/+|\/+$/g, '')}`,
      volume: containerFiles.name,
      of: name,
      ...((subPath ?? files.at) === undefined
        ? {}
        : { subPath: [files.at, subPath].filter(part => part !== undefined).join('/') }),
      ...(mountPropagation in propagations && { propagation: propagations[mountPropagation] }),
      readOnly: readOnly || isReadOnly(volume),
      ...(recursiveReadOnly !== 'Disabled' && { isDeeplyReadOnly: true })
    })
  }
  for (const { name, devicePath } of container.volumeDevices ?? []) {
    const files = volumes.find(candidate => candidate.of === name)
    if (files === undefined) continue
    used.set(`${files.name} ${name}`, files)
    const readOnly =
      pod.spec.volumes?.find(candidate => candidate.name === name)?.persistentVolumeClaim?.readOnly === true
    mounts.push({
      path: devicePath,
      volume: files.name,
      of: name,
      ...(files.at !== undefined && { subPath: files.at }),
      readOnly
    })
  }
  if (!hasProc && pod.spec.hostPID === true && container.securityContext?.privileged === true) {
    // On Linux, such a container reaches the node's file system through the root of the node's PID 1.
    const node = nodeRootVolume(pod.spec.nodeName ?? '')
    used.set(node.name, node)
    mounts.push({ path: '/proc/1/root', volume: node.name })
  }
  return { mounts, volumes: [...used.values()] }
}

/** Adds the mounts that device plugins request. Each one is a directory or a file on the host. */
function withDevices(
  { mounts, volumes }: MountConfig,
  uid: string,
  deviceMounts: ContainerAllocateResponse['mounts']
): MountConfig {
  const added = deviceMounts.map(({ containerPath, hostPath, readOnly }) => {
    const slash = hostPath.lastIndexOf('/')
    const [folder, at] = [hostPath.slice(0, slash) || '/', hostPath.slice(slash + 1)]
    const name = `${uid}/device${folder}`
    const volume: VolumeFiles = { name, at, folder, files: {}, kept: true }
    return { mount: { path: containerPath, volume: name, subPath: at, readOnly }, volume }
  })
  return {
    mounts: [...mounts, ...added.map(({ mount }) => mount)],
    volumes: [...volumes, ...added.map(({ volume }) => volume)]
  }
}

/** Returns an error message if `setHostnameAsFQDN` is set and the pod's FQDN is too long. */
export const validateFqdn = (pod: Pod, nodeName: string): string | undefined =>
  hostnameOf(pod, nodeName) === undefined
    ? 'failed to construct FQDN from pod hostname and cluster domain: it is too long (64 characters is the max)'
    : undefined

/**
 * Returns upstream's error message (makeMounts) for the first invalid subPathExpr, or undefined if all are valid. The
 * API server has already validated plain subPaths. The message quotes the path, or the expression if `quoted` says so.
 */
export function validateSubPathExprs(
  { volumeMounts = [] }: Container,
  env: Env,
  quoted: 'path' | 'expression' = 'path'
): string | undefined {
  for (const { subPathExpr = '' } of volumeMounts) {
    const names = [...subPathExpr.matchAll(/\$\$|\$\(([^()]*)\)/g)].flatMap(([, name]) =>
      name === undefined ? [] : [name]
    )
    const missing = names.filter(name => (getOwn(env, name) ?? '') === '')
    if (missing.length > 0) return `missing value for ${[...new Set(missing)].sort().join(', ')}`
    const subPath = expandVariables(subPathExpr, env)
    const text = quoted === 'path' ? subPath : subPathExpr
    if (subPath.startsWith('/')) return `error SubPath \`${text}\` must not be an absolute path`
    if (subPath.split('/').includes('..')) return `unable to provision SubPath \`${text}\`: must not contain '..'`
  }
  return undefined
}

const isReadOnly = (volume: Volume): boolean =>
  !isDataVolume(volume) ||
  volume.persistentVolumeClaim?.readOnly === true ||
  (volume.csi as { readOnly?: boolean } | undefined)?.readOnly === true

// Users ----------------------------------------------------------------------------------------------------

const securityOf = (pod: Pod, container: Container) => ({ ...pod.spec.securityContext, ...container.securityContext })

/**
 * Resolves the user and groups of the container. An image user that is not numeric is not resolved here. A non-root
 * user's supplementary groups in the image are included unless `supplementalGroupsPolicy` is `Strict`.
 */
function runAs(pod: Pod, container: Container, pulled: PulledImage): ContainerConfig['runAs'] {
  const { user: imageUser = '' } = pulled
  const { runAsUser, runAsGroup } = securityOf(pod, container)
  const [, user, group] = /^(\d+)(?::(\d+))?$/.exec(imageUser) ?? []
  const uid = runAsUser ?? (user === undefined ? undefined : Number(user))
  const { fsGroup, supplementalGroups = [], supplementalGroupsPolicy } = pod.spec.securityContext ?? {}
  const [primaryGroup, ...others] =
    uid === undefined || uid === 0 ? [] : groupsOfImageUser(imageFiles(pulled, pod), uid)
  const gid = runAsGroup ?? (group === undefined || runAsUser !== undefined ? primaryGroup : Number(group))
  const isStrict = supplementalGroupsPolicy === 'Strict'
  const imageGroups = isStrict ? [] : others
  const groups = [...imageGroups, ...(fsGroup === undefined ? [] : [fsGroup]), ...supplementalGroups]
  return {
    ...(uid === undefined ? {} : { uid }),
    ...(gid === undefined ? {} : { gid }),
    ...(groups.length > 0 && { groups }),
    ...(isStrict && { isStrict })
  }
}

/** Returns upstream's error message if the container's user violates `runAsNonRoot`, and undefined otherwise. */
export function verifyRunAsNonRoot(pod: Pod, container: Container, imageUser: string | undefined): string | undefined {
  if ((container.securityContext?.runAsNonRoot ?? pod.spec.securityContext?.runAsNonRoot) !== true) return undefined
  const { runAsUser } = securityOf(pod, container)
  const where = `(pod: "${formatPod(pod)}", container: ${container.name})`
  if (runAsUser !== undefined)
    return runAsUser === 0 ? `container's runAsUser breaks non-root policy ${where}` : undefined
  if (imageUser === undefined) return undefined
  const [user = ''] = imageUser.split(':')
  if (user === '' || user === 'root' || Number(user) === 0)
    return `container has runAsNonRoot and image will run as root ${where}`
  if (/^\d+$/.test(user)) return undefined
  return `container has runAsNonRoot and image has non-numeric user (${user}), cannot verify user is non-root ${where}`
}

// Scripts --------------------------------------------------------------------------------------------------

/**
 * These annotations make a simulated container exit after a number of seconds, with an exit code. An init container
 * exits immediately, and a Job's container exits after `jobSeconds` by default. Otherwise their pods and Jobs would
 * never make progress.
 */
const jobSeconds = 5

export function exitScriptOf({ metadata }: Pod, init: boolean): ExitScript | undefined {
  const isJobPod =
    metadata.ownerReferences?.some(({ kind, controller }) => kind === 'Job' && controller === true) === true
  const seconds = Number(metadata.annotations?.[runSecondsAnnotation] ?? (isJobPod ? jobSeconds : undefined))
  const exitCode = Number(metadata.annotations?.[exitCodeAnnotation] ?? 0)
  if (init) return { afterMs: 0, exitCode: 0 }
  return Number.isFinite(seconds)
    ? { afterMs: seconds * 1000, exitCode: Number.isInteger(exitCode) ? exitCode : 1 }
    : undefined
}

function newContainerId(random: () => number): string {
  const parts = ['kabuki://']
  // The leading 1 preserves leading zeros. Sixteen-bit chunks are small integers, which convert to hex several times
  // faster.
  for (let i = 0; i < 8; i++) {
    const bits = Math.floor(random() * 0x100000000)
    parts.push((0x10000 | (bits >>> 16)).toString(16).slice(1), (0x10000 | (bits & 0xffff)).toString(16).slice(1))
  }
  return parts.join('')
}
