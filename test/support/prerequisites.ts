// Values for tap's `skip` option, for tests that need something that not every operating system has.
//
// A reason that starts with "this host cannot" is expected, so it does not fail a run in CI (test/support/runner). None
// of these skips a test on Linux.

const onWindows = (what: string): string | false => process.platform === 'win32' && `this host cannot ${what}`

export const skipUnlessLinux =
  process.platform !== 'linux' && 'this host cannot use /proc or namespaces, which need Linux'
export const skipUnlessLoopbackRange =
  process.platform === 'darwin' && 'this host cannot use IPv4 loopback addresses other than 127.0.0.1'
export const skipUnlessFileModes = onWindows('store Unix file modes')
export const skipUnlessSignals = onWindows('send signals to other processes')
export const skipUnlessSymlinks = onWindows('create symlinks without a privilege')
export const skipUnlessUnixShell = onWindows('run Unix shell scripts')
export const skipUnlessUnixSockets = onWindows('listen on Unix sockets')
