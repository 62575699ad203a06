// Defines the images that a user supplies from the host.

import type { ProgramImage } from '../host-program/index.js'
import type { ShellFiles } from '../shell/index.js'
import { shellProgram } from './shell-only-images.js'
import type { Image } from './stand-in-program-interface.js'

/** A user-supplied image: a JS module, a folder or a program on the host. */
export interface ModuleImage {
  readonly name: string // The image name that pods use, with an optional tag.
  readonly url: string // The URL to pass to `import()`. For a folder, it ends in `/`.
  /** The folder's contents when the cluster started, by absolute path. */
  readonly files?: ShellFiles
  /** If this is set, `url` is empty. */
  readonly program?: ProgramImage
}

/**
 * Builds an image from a user-supplied source. A module is trusted code that is imported in its own thread, and
 * lib/containers/js-module/protocol.ts defines its exports. A folder becomes an image with those files and a shell, for
 * use as a volume or by commands that read them.
 */
export const moduleImage = ({ name, url, files, program }: ModuleImage): Image =>
  files === undefined
    ? {
        repositories: [name],
        entrypoint: program?.command ?? [url],
        cmd: [],
        stopSignal: 'SIGTERM',
        program: {
          start(process) {
            if (program === undefined) process.module(url) // A host program is started by the container actor instead.
            return {}
          }
        }
      }
    : { repositories: [name], entrypoint: [], cmd: ['sh'], stopSignal: 'SIGTERM', files: () => files, program: shellProgram }
