// A stand-in for the pause image, which does nothing until a signal stops it.

import type { Image } from './stand-in-program-interface.js'

export const pause: Image = {
  repositories: ['registry.k8s.io/pause', 'docker.io/library/pause', 'docker.io/rancher/mirrored-pause'],
  entrypoint: ['/pause'],
  cmd: [],
  stopSignal: 'SIGTERM',
  user: '65535:65535',
  program: {
    start: process => ({
      signal(signal) {
        if (signal === 'SIGTERM' || signal === 'SIGINT') process.exit(0)
      }
    })
  }
}
