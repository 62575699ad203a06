// Manages the volumes of one machine's stand-in containers. The shell port holds the files. This class forwards
// requests to that port, and tracks which volumes must be removed together with their pod.

import type { ContainerConfig, ContainerReport, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import {
  ask,
  type Context,
  type Flow,
  type MessageBody,
  type Outcome,
  type Ref,
  type Rejection,
  type Reply,
  reject
} from '../../runtime/actor/index.js'
import type { VolumeService } from '../runtime/index.js'
import { type ShellProtocol, shellPort } from '../shell/index.js'
import { toShellVolume } from './build-shell-and-module-requests.js'

type VolumeRequest<K extends keyof VolumeService> = MessageBody<VolumeService, K>[0]
type VolumeReply<K extends keyof VolumeService> = Flow<Reply<VolumeService, K> | Rejection>

const openTimeoutMs = 25_000
const volumeTimeoutMs = 10_000

/** Returns the volumes that belong to one pod. Volumes that pods share, such as claims and host paths, are left out. */
export const volumesOwnedBy = (podUid: string, volumes: readonly VolumeFiles[]): VolumeFiles[] =>
  volumes.filter(({ name }) => name.startsWith(`${podUid}/`))

const valueOrRejection = <V>(outcome: Outcome<V>): V | Rejection =>
  outcome.ok ? outcome.value : reject(outcome.error.code, outcome.error.detail)

export class MachineVolumes {
  readonly #ctx: Context<unknown>
  readonly #shell: Ref<ShellProtocol>
  readonly #namesByPodUid = new Map<string, Set<string>>()

  constructor(ctx: Context<unknown>) {
    this.#ctx = ctx
    this.#shell = ctx.port(shellPort)
  }

  *open(volume: VolumeRequest<'openVolume'>): VolumeReply<'openVolume'> {
    return valueOrRejection(yield* ask(this.#shell, openTimeoutMs, 'openVolume', toShellVolume(volume, false)))
  }

  *provide({ volume, ...options }: VolumeRequest<'provide'>): VolumeReply<'provide'> {
    const request = { volume: toShellVolume(volume, false), path: volume.at ?? '/', ...options }
    const reply = yield* ask(this.#shell, volumeTimeoutMs, 'provide', request)
    return reply.ok ? undefined : reject(reply.error.code, reply.error.detail)
  }

  *readFile(file: VolumeRequest<'readVolumeFile'>): VolumeReply<'readVolumeFile'> {
    const reply = yield* ask(this.#shell, volumeTimeoutMs, 'readVolumeFile', file)
    return reply.ok ? reply.value : null
  }

  *measure(volumes: VolumeRequest<'measure'>): VolumeReply<'measure'> {
    return valueOrRejection(yield* ask(this.#shell, volumeTimeoutMs, 'measure', volumes))
  }

  /** Writes the new files of each volume, and stops at the first failure. */
  *refresh(volumes: readonly VolumeFiles[]): Flow<Rejection | undefined> {
    for (const volume of volumes) {
      const reply = yield* ask(this.#shell, volumeTimeoutMs, 'volume', toShellVolume(volume, true))
      if (!reply.ok) return reject(reply.error.code, reply.error.detail)
    }
    return undefined
  }

  *remove(volume: VolumeRequest<'forget'>): VolumeReply<'forget'> {
    const reply = yield* ask(this.#shell, openTimeoutMs, 'removeVolume', volume)
    return reply.ok ? undefined : reject(reply.error.code, reply.error.detail)
  }

  /** Creates the on-disk volumes of a container that will run in another thread. Only this thread may create them. */
  *createOnDisk({ volumes }: ContainerConfig): Flow<void> {
    for (const volume of volumes)
      if (volume.isOnPodDisk) yield* ask(this.#shell, volumeTimeoutMs, 'volume', toShellVolume(volume, false))
  }

  /**
   * Prepares the `subPath` of each mount. Returns an error message if a symbolic link leads out of its volume. Only
   * volumes that containers write to can contain such a link, so the others are skipped.
   */
  *prepareSubPaths({ name, mounts, volumes }: ContainerConfig): Flow<string | undefined> {
    for (const { volume, of, subPath } of mounts) {
      const files = volumes.find(candidate => candidate.name === volume && candidate.of === of && candidate.kept)
      if (files === undefined || subPath === undefined || subPath === files.at) continue
      const request = {
        volume: toShellVolume(files, false),
        base: files.at ?? '/',
        subPath: subPath.slice(files.at?.length ?? 0)
      }
      const reply = yield* ask(this.#shell, volumeTimeoutMs, 'provideSubPath', request)
      if (reply.ok && !reply.value)
        return `failed to prepare subPath for volumeMount "${files.of ?? volume}" of container "${name}"`
    }
    return undefined
  }

  /** Records the volumes that the container's pod owns, so that `removeUnused` can remove them later. */
  track({ pod, volumes }: ContainerConfig): void {
    const owned = volumesOwnedBy(pod.uid, volumes)
    if (owned.length === 0) return
    const names = this.#namesByPodUid.getOrInsertComputed(pod.uid, () => new Set())
    for (const { name } of owned) names.add(name)
  }

  /** Removes the volumes of every pod that has no container left. */
  removeUnused(remainingContainers: Iterable<ContainerReport>): void {
    if (this.#namesByPodUid.size === 0) return
    const podUids = new Set([...remainingContainers].map(({ config }) => config.pod.uid))
    for (const [uid, names] of this.#namesByPodUid) {
      if (podUids.has(uid)) continue
      this.#namesByPodUid.delete(uid)
      for (const name of names) this.#ctx.tell(this.#shell, 'removeVolume', { name })
    }
  }
}
