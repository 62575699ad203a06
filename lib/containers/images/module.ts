import type { ShellFiles } from '../shell/index.js'
import type { Image } from './program.js'
import { shellProgram } from './shells.js'

/** An image that is a user's own: a JS module, or a folder. */
export interface ModuleImage {
  readonly name: string // As pods name it; its tag, if it has one, is part of it.
  readonly url: string // What `import()` takes; of a folder it ends in `/`.
  /** What was in the folder at the start of the cluster, by absolute path. */
  readonly files?: ShellFiles
}

/**
 * `import(url)` in a thread of its own: trusted code. lib/containers/module/protocol.ts says what the module exports. A folder is an image with these
 * files and a shell: for volumes, and for commands that read them.
 */
export const moduleImage = ({ name, url, files }: ModuleImage): Image =>
  files === undefined
    ? {
        repositories: [name],
        entrypoint: [url],
        cmd: [],
        stopSignal: 'SIGTERM',
        program: {
          begin(process) {
            process.module(url)
            return {}
          }
        }
      }
    : { repositories: [name], entrypoint: [], cmd: ['sh'], stopSignal: 'SIGTERM', files: () => files, program: shellProgram }
