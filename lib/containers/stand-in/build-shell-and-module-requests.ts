// Builds the requests that describe a container's command, environment and volumes to the shell and module ports.

import type { ContainerConfig, VolumeFiles } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, type Ref } from '../../runtime/actor/index.js'
import { argvOf, type Image, withoutEntrypointScript } from '../images/index.js'
import type { ModuleRun } from '../js-module/index.js'
import type { ShellFiles, ShellProtocol, ShellRun, ShellVolume } from '../shell/index.js'
import { mainRunId } from './shell.js'

const shellTimeoutMs = 20_000

/**
 * Registers a container's volumes with the shell. If the container has its own thread, its persistent volumes are
 * already open on the node's containers thread.
 */
export function* setVolumes(
  shell: Ref<ShellProtocol>,
  volumes: readonly VolumeFiles[],
  hasOwnThread: boolean
): Flow<Outcome<void>> {
  for (const volume of volumes) {
    const outcome = yield* ask(shell, shellTimeoutMs, 'volume', {
      ...toShellVolume(volume, false),
      isOfOtherThread: hasOwnThread
    })
    if (!outcome.ok) return outcome
  }
  return { ok: true, value: undefined }
}

/**
 * With `isUpdate`, the content replaces that of an existing volume. Otherwise an existing volume is left unchanged,
 * unless it is recreated for each container.
 */
export function toShellVolume(files: VolumeFiles, isUpdate: boolean): ShellVolume {
  const { of: _of, at, kept, isFrozen = false, nodePath, ...volume } = files
  return {
    ...volume,
    ...(nodePath !== undefined && !isFrozen && { nodePath }),
    ...(at !== undefined && volume.group !== undefined && { groupAt: at }),
    isProjected: !kept && !isFrozen,
    ifAbsent: !isUpdate && !isFrozen
  }
}

export function buildShellRun(
  config: ContainerConfig,
  image: Image,
  files: ShellFiles,
  id: number,
  argv: readonly string[]
): ShellRun {
  return {
    id,
    argv,
    env: { ...image.env, ...config.env },
    cwd: config.cwd ?? image.cwd ?? '/',
    hostname: config.pod.hostname,
    ...(config.pod.ip === '' ? {} : { podIp: config.pod.ip }),
    files,
    mounts: config.mounts,
    readOnlyRoot: config.readOnlyRootFilesystem,
    readOnlyPaths: config.isPrivileged === true ? [] : ['/proc/sys'],
    lastWordsPath: config.terminationMessagePath,
    memoryBytesMax: config.limits?.memoryBytes ?? 0,
    ...config.runAs,
    programs: image.commands ?? [],
    seesOthers: config.sight !== undefined,
    ...(id !== mainRunId && { standsFor: withoutEntrypointScript(argvOf(image, config.command, config.args)) }),
    ...(id === mainRunId && {
      stdin: config.stdin === true,
      stdinOnce: config.stdinOnce === true,
      tty: config.tty === true
    })
  }
}

/** A module only gets the volumes that are projected from API objects. */
export function buildModuleRun(config: ContainerConfig, url: string, args: readonly string[]): ModuleRun {
  const { image, env, pod, resolvConf } = config
  const volumes = config.volumes.filter(({ kept }) => !kept)
  const mounts = config.mounts.filter(({ volume }) => volumes.some(({ name }) => name === volume))
  return { url, image, args, env, pod, mounts, volumes, resolvConf }
}
