import type { ProgramImage } from '../program/index.js'
import type { ShellFiles } from '../shell/index.js'
import type { Image } from './program.js'
import { shellProgram } from './shells.js'

/** A user-supplied image: a JS module, a folder or a program on the host. */
export interface ModuleImage {
  readonly name: string // As pods name it; its tag, if it has one, is part of it.
  readonly url: string // What `import()` takes; of a folder it ends in `/`.
  /** The folder's contents when the cluster started, by absolute path. */
  readonly files?: ShellFiles
  /** If this is set, `url` is empty. */
  readonly program?: ProgramImage
}

/**
 * `import(url)` in a thread of its own: trusted code. lib/containers/module/protocol.ts says what the module exports. A folder is an image with these
 * files and a shell: for volumes, and for commands that read them.
 */
export const moduleImage = ({ name, url, files, program }: ModuleImage): Image =>
  files === undefined
    ? {
        repositories: [name],
        entrypoint: program?.command ?? [url],
        cmd: [],
        stopSignal: 'SIGTERM',
        program: {
          begin(process) {
            if (program === undefined) process.module(url) // A program of the host is started by its container.
            return {}
          }
        }
      }
    : { repositories: [name], entrypoint: [], cmd: ['sh'], stopSignal: 'SIGTERM', files: () => files, program: shellProgram }
