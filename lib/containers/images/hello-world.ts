// A stand-in for hello-world, the first image that many people try. It prints a greeting and exits.

import type { Image } from './stand-in-program-interface.js'

export const helloWorld: Image = {
  repositories: ['docker.io/library/hello-world'],
  entrypoint: [],
  cmd: ['/hello'],
  stopSignal: 'SIGTERM',
  program: {
    start(process) {
      process.out(
        `Hello from kabuki's stand-in for hello-world!\nPod ${process.pod.namespace}/${process.pod.name} ran on ${process.pod.node}.`
      )
      process.exit(0)
      return {}
    }
  }
}
