// Decides which of a pod's containers run a mock, for a runtime with `runsMocks`, and removes what could keep the pod
// from starting.
//
// A mock replaces the application's server, but not the tools and scripts in its image. So the pod must need no more
// than a simulated one.

import type { Container, Pod, Volume } from '../../kinds/index.js'
import type { ContainerRuntime } from '../container-runtime-interface.js'
import { containersOf, isSidecar } from '../container-state-snapshot.js'
import { exitScriptOf } from './config.js'

type Runtime = Pick<ContainerRuntime, 'standInFor'>

const referenceFields = [
  'secret',
  'configMap',
  'secretRef',
  'configMapRef',
  'secretKeyRef',
  'configMapKeyRef',
  'clusterTrustBundle'
]
/** The volume types that need no driver and no file of the node. */
const selfContainedTypes = [
  'secret',
  'configMap',
  'projected',
  'downwardAPI',
  'emptyDir',
  'persistentVolumeClaim',
  'ephemeral',
  'image'
]

/**
 * A mock runs once in a pod, because a second copy would want the same ports. A container that runs to its end with its
 * own command uses a tool of the real image. A built-in stand-in runs where the operator may call it.
 */
export function runsMock(runtime: Runtime, pod: Pod, { name, image = '' }: Container): boolean {
  const pulled = runtime.standInFor(image)
  if (pulled?.simulated !== false) return false
  const { containers, initContainers = [] } = pod.spec
  const isServer = (container: Container): boolean =>
    isSidecar(container) || !exitScriptOf(pod, initContainers.includes(container))
  const candidates = [...containers, ...initContainers].filter(container => container.image === image)
  const servers = candidates.filter(isServer)
  const chosen =
    servers.find(({ ports }) => ports?.length) ??
    (pulled.isMock ? servers[0] : undefined) ??
    candidates.find(({ command }) => !command?.length)
  return chosen?.name === name
}

/** Keeps only the volumes that a mock mounts. Their Secrets and ConfigMaps may be missing. */
export function withMockVolumes(runtime: Runtime, pod: Pod): Pod {
  const mounts = containersOf(pod).flatMap(container =>
    runsMock(runtime, pod, container) ? (container.volumeMounts ?? []) : []
  )
  const volumes = (pod.spec.volumes ?? [])
    .filter(({ name }) => mounts.some(mount => mount.name === name))
    .map(
      (volume): Volume =>
        selfContainedTypes.some(type => type in volume)
          ? withOptionalReferences(volume)
          : { name: volume.name, emptyDir: {} }
    )
  return { ...pod, spec: { ...pod.spec, volumes } }
}

/** Marks every reference to a Secret or ConfigMap in a container or volume as optional. */
export function withOptionalReferences<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(withOptionalReferences) as T
  const relax = (field: string, inner: unknown): unknown =>
    referenceFields.includes(field) && typeof inner === 'object'
      ? { ...inner, optional: true }
      : withOptionalReferences(inner)
  return Object.fromEntries(Object.entries(value).map(([field, inner]) => [field, relax(field, inner)])) as T
}
