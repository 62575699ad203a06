// nonewprivs: says as whom a program runs that is setuid root: what tests of `allowPrivilegeEscalation` look at.

import type { Image } from './program.js'

export const nonewprivs: Image = {
  repositories: ['registry.k8s.io/nonewprivs'],
  entrypoint: ['/nnp'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: {
    begin(process) {
      process.out(`Effective uid: ${process.mayEscalate ? 0 : process.uid}`)
      process.exit(0)
      return {}
    }
  }
}
