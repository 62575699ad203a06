// Defines the images that a user supplies from the host.

import type { ModuleImage } from '../../kubernetes/topology/index.js'
import { shellProgram } from './shell-only-images.js'
import type { Image } from './stand-in-program-interface.js'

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
    : {
        repositories: [name],
        entrypoint: [],
        cmd: ['sh'],
        stopSignal: 'SIGTERM',
        files: () => files,
        program: shellProgram
      }
