// Provides the writable volumes of a host program. They are directories on the host, which the stand-in containers of
// the same pod can also access.

import type { ContainerConfig, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Ref } from '../../runtime/actor/index.js'
import { setOwn } from '../../runtime/std/index.js'
import type { ProgramImage } from '../host-program/index.js'
import type { ShellProtocol } from '../shell/index.js'
import { toShellVolume } from './build-shell-and-module-requests.js'

const timeoutMs = 20_000

/** Returns the host directory of each writable volume by name, or an error message. */
export function* prepareProgramFolders(
  shell: Ref<ShellProtocol>,
  { volumes, image }: ContainerConfig,
  { trustPods }: ProgramImage
): Flow<Readonly<Record<string, string>> | string> {
  const folders: Record<string, string> = {}
  for (const volume of volumes.filter(isWritable)) {
    const mountError = (reason: string): string =>
      `image "${image}" is a host program, and cannot mount "${volume.of ?? volume.name}": ${reason}`
    if (!isSupported(volume)) return mountError('hostPath volumes, devices and CSI volumes are not supported')
    const folder = yield* ask(shell, timeoutMs, 'directoryOf', {
      volume: toShellVolume(volume, false),
      confinesLinks: !trustPods
    })
    if (!folder.ok) return mountError(folder.error.detail)
    setOwn(folders, volume.name, folder.value)
  }
  return folders
}

/** Puts a stand-in's emptyDirs on disk from the start, so that a host program in the same pod sees the same files. */
export function* shareWithProgram(shell: Ref<ShellProtocol>, { volumes }: ContainerConfig): Flow<void> {
  for (const volume of volumes.filter(
    candidate => isWritable(candidate) && isSupported(candidate) && candidate.lasts !== true
  ))
    yield* ask(shell, timeoutMs, 'directoryOf', { volume: toShellVolume(volume, false), confinesLinks: false })
}

const isWritable = ({ kept, filesystem }: VolumeFiles): boolean => kept && filesystem !== 'cgroup2'

export const isSupported = ({ isNode, folder, devices }: VolumeFiles): boolean =>
  isNode !== true && folder === undefined && devices === undefined
