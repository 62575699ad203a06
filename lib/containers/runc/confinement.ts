// Confinement: what no container gets, whatever its pod asks for. Pure.
//
// All containers share the cluster's user namespace, and their root is the person who started the cluster. Three things keep that root
// from the host's files. It cannot mount, so the masks of /proc and /sys stay. It cannot make a user namespace, in which it could. It lacks
// SYS_PTRACE, so it cannot look into runc, which enters a container's pid namespace while it still has files of the host open.

/**
 * NET_ADMIN would count in every network namespace of the cluster, which netlink reaches through the peer of `eth0`: also in the one that
 * keeps pods from the host. With `hostNetwork`, NET_RAW would show it the cluster's loopback.
 */
export const withheldCapabilities = (hostNetwork: boolean): readonly string[] => [
  'SYS_ADMIN',
  'SYS_PTRACE',
  'NET_ADMIN',
  ...(hostNetwork ? ['NET_RAW'] : [])
]

/** As containerd's. */
export const maskedPaths = [
  ...'acpi asound interrupts kcore keys latency_stats timer_list timer_stats sched_debug scsi'.split(' ').map(name => `/proc/${name}`),
  '/sys/firmware',
  '/sys/devices/virtual/powercap'
]
export const readonlyPaths = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger']

/** A volume there would replace what runc makes the masks of. */
export const isReservedPath = (path: string): boolean => /^\/(?:$|proc(?:\/|$)|sys$|dev$|dev\/(?:null|console|ptmx|pts)(?:\/|$))/.test(path)

/** Before 1.2.8 and 1.3.3, containers that race with runc can have it write to /proc/sys, which the host's root may (CVE-2025-52881). */
export function hasKnownRaces(runcVersion: string): boolean {
  const [major = 0, minor = 0, patch = 0] = runcVersion.match(/\d+/g)?.map(Number) ?? []
  return major < 1 || (major === 1 && (minor < 2 || (minor === 2 && patch < 8) || (minor === 3 && patch < 3)))
}

const words = (text: string): readonly string[] => text.split(' ')

/** Mounts, and what no namespace confines: the user's keys, the kernel's log, sockets made past this filter. */
const neverAllowed = words(
  'mount umount2 pivot_root fsopen fsconfig fsmount fspick move_mount open_tree mount_setattr setns open_by_handle_at ' +
    'add_key keyctl request_key syslog bpf perf_event_open io_uring_setup quotactl quotactl_fd'
)
/** What containerd's default profile refuses besides, and the kernel would allow in a user namespace. */
const notByDefault = words('unshare userfaultfd kcmp pidfd_getfd process_madvise migrate_pages move_pages fanotify_init uselib ustat sysfs')
const changesOfOwner = words('setuid setgid setreuid setregid setresuid setresgid setgroups chown fchown lchown fchownat')

const [cloneNewUser, afVsock, eperm, enosys] = [0x1000_0000, 40, 1, 38]

const answer = (names: readonly string[], errnoRet: number) => ({ names, action: 'SCMP_ACT_ERRNO', errnoRet })
const firstArgument = (mask: number, value: number) => ({ args: [{ index: 0, op: 'SCMP_CMP_MASKED_EQ', value: mask, valueTwo: value }] })

/** `linux.seccomp`. `hasOneId`: changing users and owners succeeds and does nothing, since there is no other. */
export function seccompOf(isRuntimeDefault: boolean, hasOneId: boolean): object {
  return {
    defaultAction: 'SCMP_ACT_ALLOW',
    syscalls: [
      answer([...neverAllowed, ...(isRuntimeDefault ? notByDefault : [])], eperm),
      { ...answer(isRuntimeDefault ? ['clone'] : ['clone', 'unshare'], eperm), ...firstArgument(cloneNewUser, cloneNewUser) },
      answer(['clone3'], enosys), // A filter cannot read its flags. Programs fall back on `clone`.
      { ...answer(['socket'], eperm), ...firstArgument(0xffff_ffff, afVsock) },
      ...(hasOneId ? [answer(changesOfOwner, 0)] : [])
    ]
  }
}
