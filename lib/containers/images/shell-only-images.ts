// Stand-ins for images that only provide a shell and its commands. They run in kabuki's emulated shell, so no program
// of the host is executed.

import { osRelease } from './os-release.js'
import type { Image, Program } from './stand-in-program-interface.js'

/** Runs the container's command line in the shell. */
export const shellProgram: Program = {
  start(process) {
    process.shell(process.argv)
    return {}
  }
}

const shellImage = (
  repositories: readonly string[],
  cmd: readonly string[],
  entrypoint: readonly string[] = []
): Image => ({
  repositories,
  entrypoint,
  cmd,
  stopSignal: 'SIGTERM',
  env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' },
  program: shellProgram
})

export const busybox = shellImage(['docker.io/library/busybox', 'registry.k8s.io/busybox'], ['sh'])
/** A busybox image with a non-root user, for tests of `runAsNonRoot`. */
export const nonroot: Image = { ...shellImage(['registry.k8s.io/nonroot'], ['id', '-u']), user: '1234' }
export const alpine: Image = {
  ...shellImage(['docker.io/library/alpine'], ['/bin/sh']),
  files: ({ image }) => osRelease('alpine', image)
}
export const bash = shellImage(['docker.io/library/bash'], ['bash'])
export const debian: Image = {
  ...shellImage(['docker.io/library/debian'], ['bash']),
  files: ({ image }) => osRelease('debian', image)
}
export const ubuntu: Image = {
  ...shellImage(['docker.io/library/ubuntu'], ['bash']),
  files: ({ image }) => osRelease('ubuntu', image)
}
/** If the first argument is not a command, this entrypoint passes all arguments to curl. */
const curlEntrypoint = `#!/bin/sh
case "$1" in
  -* | "") set -- curl "$@" ;;
  *) command -v "$1" > /dev/null || set -- curl "$@" ;;
esac
exec "$@"
`
export const curl: Image = {
  ...shellImage(['docker.io/curlimages/curl'], [], ['/entrypoint.sh']),
  files: () => ({ ...osRelease('alpine', ''), '/entrypoint.sh': curlEntrypoint }),
  user: 'curl_user'
}
/** The image that the Kubernetes guide to debugging DNS uses. */
export const dnsutils = shellImage(
  [
    'registry.k8s.io/jessie-dnsutils',
    'registry.k8s.io/glibc-dns-testing',
    'registry.k8s.io/dnsutils',
    'docker.io/tutum/dnsutils'
  ],
  ['sleep', 'infinity']
)
/** Storage driver tests run a shell in this image. The stand-in does not implement the CSI plugin itself. */
export const hostpathplugin = shellImage(['registry.k8s.io/sig-storage/hostpathplugin'], [], ['/hostpathplugin'])
