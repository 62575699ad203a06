// ShellVolume: a volume of a pod as the port takes it that runs containers' shells. Pure.

import type { VolumeFiles } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, type Ref } from '../../runtime/actor/index.js'
import type { ShellProtocol, ShellVolume } from '../shell/index.js'

const shellTimeoutMs = 20_000

/** Gives the shell the volumes of a container. `hasOwnThread`: the volumes that last are open in that of the node's containers. */
export function* setVolumes(shell: Ref<ShellProtocol>, volumes: readonly VolumeFiles[], hasOwnThread: boolean): Flow<Outcome<void>> {
  for (const volume of volumes) {
    const set = yield* ask(shell, shellTimeoutMs, 'volume', { ...shellVolume(volume, false), isOfOtherThread: hasOwnThread })
    if (!set.ok) return set
  }
  return { ok: true, value: undefined }
}

/** `isNews`: its content replaces what is there; otherwise it is left alone, unless it is made anew for each container. */
export function shellVolume(files: VolumeFiles, isNews: boolean): ShellVolume {
  const { of: _of, at, kept, isFrozen = false, nodePath, ...volume } = files
  return {
    ...volume,
    ...(nodePath !== undefined && !isFrozen && { nodePath }),
    ...(at !== undefined && volume.group !== undefined && { groupAt: at }),
    isProjected: !kept && !isFrozen,
    ifAbsent: !isNews && !isFrozen
  }
}
