// Defines the restrictions that apply to every container, regardless of its pod's spec.
//
// All containers share the cluster's user namespace, where root is the user who started the cluster. Three restrictions
// keep that root away from the host's files:
// - It cannot mount, so /proc and /sys stay masked.
// - It cannot create a user namespace, in which it could mount.
// - It lacks SYS_PTRACE, so it cannot inspect runc, which enters a container's PID namespace while it still has host
//   files open.

/**
 * The capabilities that containers never get. NET_ADMIN would apply to every network namespace of the cluster, because
 * netlink reaches them through the peer of `eth0`. That includes the namespace that isolates pods from the host. With
 * `hostNetwork`, NET_RAW would expose the cluster's loopback traffic.
 */
export const withheldCapabilities = (hostNetwork: boolean): readonly string[] => [
  'SYS_ADMIN',
  'SYS_PTRACE',
  'NET_ADMIN',
  ...(hostNetwork ? ['NET_RAW'] : [])
]

/** containerd masks the same paths. */
export const maskedPaths = [
  ...'acpi asound interrupts kcore keys latency_stats timer_list timer_stats sched_debug scsi'
    .split(' ')
    .map(name => `/proc/${name}`),
  '/sys/firmware',
  '/sys/devices/virtual/powercap'
]
export const readonlyPaths = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger']

/** A volume at one of these paths would replace files that runc needs for masking. */
export const isReservedPath = (path: string): boolean =>
  /^\/(?:$|proc(?:\/|$)|sys$|dev$|dev\/(?:null|console|ptmx|pts)(?:\/|$))/.test(path)

/**
 * In runc before 1.2.8 and 1.3.3, a container can win a race that makes runc write to /proc/sys, which succeeds if it
 * runs as the host's root (CVE-2025-52881).
 */
export function hasKnownRaces(runcVersion: string): boolean {
  const [major = 0, minor = 0, patch = 0] = runcVersion.match(/\d+/g)?.map(Number) ?? []
  return major < 1 || (major === 1 && (minor < 2 || (minor === 2 && patch < 8) || (minor === 3 && patch < 3)))
}

const splitNames = (text: string): readonly string[] => text.split(' ')

/**
 * The syscalls that mount filesystems, that reach state that no namespace isolates (such as the user's keyring and the
 * kernel log), or that could create sockets without passing this filter.
 */
const alwaysBlockedSyscalls = splitNames(
  'mount umount2 pivot_root fsopen fsconfig fsmount fspick move_mount open_tree mount_setattr setns open_by_handle_at ' +
    'add_key keyctl request_key syslog bpf perf_event_open io_uring_setup quotactl quotactl_fd'
)
/** Further syscalls that containerd's default profile blocks, and that the kernel would allow in a user namespace. */
const runtimeDefaultBlockedSyscalls = splitNames(
  'unshare userfaultfd kcmp pidfd_getfd process_madvise migrate_pages move_pages fanotify_init uselib ustat sysfs'
)
const ownershipSyscalls = splitNames(
  'setuid setgid setreuid setregid setresuid setresgid setgroups chown fchown lchown fchownat'
)

const [cloneNewUser, afVsock, eperm, enosys] = [0x1000_0000, 40, 1, 38]

const returnErrno = (names: readonly string[], errnoRet: number) => ({ names, action: 'SCMP_ACT_ERRNO', errnoRet })
const firstArgument = (mask: number, value: number) => ({
  args: [{ index: 0, op: 'SCMP_CMP_MASKED_EQ', value: mask, valueTwo: value }]
})

/**
 * Builds `linux.seccomp`. If the namespace has only one ID (`hasOneId`), calls that change users or owners succeed
 * without any effect.
 */
export function buildSeccompProfile(isRuntimeDefault: boolean, hasOneId: boolean): object {
  return {
    defaultAction: 'SCMP_ACT_ALLOW',
    syscalls: [
      returnErrno([...alwaysBlockedSyscalls, ...(isRuntimeDefault ? runtimeDefaultBlockedSyscalls : [])], eperm),
      {
        ...returnErrno(isRuntimeDefault ? ['clone'] : ['clone', 'unshare'], eperm),
        ...firstArgument(cloneNewUser, cloneNewUser)
      },
      // A seccomp filter cannot read the flags of clone3. ENOSYS makes programs fall back to clone.
      returnErrno(['clone3'], enosys),
      { ...returnErrno(['socket'], eperm), ...firstArgument(0xffff_ffff, afVsock) },
      ...(hasOneId ? [returnErrno(ownershipSyscalls, 0)] : [])
    ]
  }
}
