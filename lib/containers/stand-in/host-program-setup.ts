// Prepares the start of a container whose image is a program on the host, or whose pod includes such a container.

import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'
import type { Flow, Ref } from '../../runtime/actor/index.js'
import { checkProgramPermissions } from '../host-program/index.js'
import { findModule, type ModuleImage, programScheme } from '../images/index.js'
import type { ShellProtocol } from '../shell/index.js'
import type { PreparedProgram } from './host-program.js'
import { prepareProgramFolders, shareWithProgram } from './host-program-volumes.js'

/**
 * Returns the program and the directories of its volumes, or an error message if the container cannot start. Returns
 * undefined if the container's image is not a host program.
 */
export function* prepareHostProgram(
  shell: Ref<ShellProtocol>,
  config: ContainerConfig,
  modules: readonly ModuleImage[]
): Flow<PreparedProgram | string | undefined> {
  const program = findModule(config.image, modules)?.program
  const isProgram = (image: string): boolean => findModule(image, modules)?.program !== undefined
  if (program === undefined && config.podImages?.some(isProgram) === true) yield* shareWithProgram(shell, config)
  // The kubelet and the runtime are notified of images separately, so the runtime may not have this one.
  if (program === undefined)
    return config.imageId.startsWith(programScheme) ? `image "${config.image}" is not on the node` : undefined
  const folders = checkProgramPermissions(program, config) ?? (yield* prepareProgramFolders(shell, config, program))
  return typeof folders === 'string' ? folders : { program, folders }
}
