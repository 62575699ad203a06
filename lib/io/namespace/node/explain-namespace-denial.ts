// Explains why the system does not allow a user namespace, and how to fix that.

/**
 * `unshareOutput` is the error output of `unshare`. `read` returns the content of a file under /proc, or undefined if
 * it is missing.
 */
export function explainUnshareFailure(
  unshareOutput: string,
  isRoot: boolean,
  read: (file: string) => string | undefined
): string {
  const sysctlAdvice = (name: string, value: number): string =>
    `run \`sudo sysctl ${name}=${value}\`, and put that in /etc/sysctl.d to keep it`
  const sysctlEquals = (name: string, value: string): boolean => read(`sys/${name.replace('.', '/')}`)?.trim() === value
  const limit = ['user', 'mnt', 'net'].map(kind => `user.max_${kind}_namespaces`).find(name => sysctlEquals(name, '0'))
  const [debian, ubuntu] = ['kernel.unprivileged_userns_clone', 'kernel.apparmor_restrict_unprivileged_userns']
  if (limit !== undefined) return `this system does not allow namespaces: ${sysctlAdvice(limit, 15_000)}`
  if (!isRoot && sysctlEquals(debian, '0'))
    return `this system allows user namespaces only to root: ${sysctlAdvice(debian, 1)}`
  if (!isRoot && sysctlEquals(ubuntu, '1'))
    return `AppArmor blocks user namespaces for ordinary users: ${sysctlAdvice(ubuntu, 0)}`
  const failed = `cannot create a user namespace (${unshareOutput})`
  if (/^Seccomp:\s*2/m.test(read('self/status') ?? ''))
    return `${failed}: a container needs \`--privileged\` for that, a systemd unit \`RestrictNamespaces=no\``
  return `${failed}: \`unshare --map-root-user --mount --net true\` must work, which it does not in a chroot or most containers`
}
