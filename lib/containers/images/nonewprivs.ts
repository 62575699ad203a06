// A stand-in for nonewprivs, which prints the effective UID of a setuid-root program. Tests of
// `allowPrivilegeEscalation` use it.

import type { Image } from './stand-in-program-interface.js'

export const nonewprivs: Image = {
  repositories: ['registry.k8s.io/nonewprivs'],
  entrypoint: ['/nnp'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: {
    start(process) {
      process.out(`Effective uid: ${process.mayEscalate ? 0 : process.uid}`)
      process.exit(0)
      return {}
    }
  }
}
