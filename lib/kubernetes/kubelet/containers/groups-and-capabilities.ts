// Pure functions that compute the groups and Linux capabilities of a container's first process.

import type { Container, Pod } from '../../kinds/index.js'
import type { Privileges } from '../container-runtime-interface.js'

/** The Linux capabilities, ordered by bit number. */
export const capabilityNames = (
  'CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN ' +
  'NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME ' +
  'SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON ' +
  'BPF CHECKPOINT_RESTORE'
).split(' ')
/** The capabilities that containerd grants a container by default. */
export const defaultCapabilities =
  'CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP NET_BIND_SERVICE NET_RAW SYS_CHROOT MKNOD AUDIT_WRITE SETFCAP'.split(
    ' '
  )

export function privilegesOf({ spec }: Pod, { securityContext = {} }: Container): Privileges {
  const { privileged = false, capabilities: { add = [], drop = [] } = {} } = securityContext
  const profile = securityContext.seccompProfile ?? spec.securityContext?.seccompProfile
  if (privileged) return { capabilities: capabilityNames, isFiltered: false }
  const normalize = (name: string): string => name.toUpperCase().replace(/^CAP_/, '')
  const [added, dropped] = [add.map(normalize), drop.map(normalize)]
  const retained = dropped.includes('ALL')
    ? []
    : (added.includes('ALL') ? capabilityNames : defaultCapabilities).filter(name => !dropped.includes(name))
  return {
    capabilities: [...new Set([...retained, ...added.filter(name => capabilityNames.includes(name))])],
    isFiltered: profile !== undefined && profile.type !== 'Unconfined',
    ...(profile?.type === 'Localhost' && { localProfile: profile.localhostProfile ?? '' }),
    ...(securityContext.procMount === 'Unmasked' && { isProcUnmasked: true })
  }
}

/**
 * Returns a user's groups from the image's /etc/passwd and /etc/group, primary group first. The list is empty for an
 * unknown user.
 */
export function groupsOfImageUser(
  files: Readonly<Record<string, Uint8Array | string>>,
  uid: number
): readonly number[] {
  const rows = (file: string): string[][] => {
    const content = files[file] ?? ''
    const text = typeof content === 'string' ? content : new TextDecoder().decode(content)
    return text.split('\n').map(line => line.split(':'))
  }
  const user = rows('/etc/passwd').find(([, , id]) => id === String(uid))
  if (user === undefined) return []
  const others = rows('/etc/group').filter(([, , , members = '']) => members.split(',').includes(user[0] as string))
  return [Number(user[3]), ...others.map(([, , id]) => Number(id))]
}
