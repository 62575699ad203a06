// Privileges: what the first process of a container may do, as /proc/1/status tells it: its user, its groups, its capabilities. Pure.

import type { Container, Pod } from '../../kinds/index.js'

export interface Privileges {
  readonly capabilities: readonly string[] // By their names without CAP_.
  readonly isFiltered: boolean // By a profile of seccomp.
}

/** In the order of their bits. */
const names = (
  'CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN ' +
  'NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME ' +
  'SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON ' +
  'BPF CHECKPOINT_RESTORE'
).split(' ')
/** What containerd gives a container that asks for nothing. */
const usual =
  'CHOWN DAC_OVERRIDE FOWNER FSETID KILL SETGID SETUID SETPCAP NET_BIND_SERVICE NET_RAW SYS_CHROOT MKNOD AUDIT_WRITE SETFCAP'.split(' ')

export function privilegesOf({ spec }: Pod, { securityContext = {} }: Container): Privileges {
  const { privileged = false, capabilities: { add = [], drop = [] } = {} } = securityContext
  const profile = securityContext.seccompProfile ?? spec.securityContext?.seccompProfile
  if (privileged) return { capabilities: names, isFiltered: false }
  const plain = (name: string): string => name.toUpperCase().replace(/^CAP_/, '')
  const [added, dropped] = [add.map(plain), drop.map(plain)]
  const kept = dropped.includes('ALL') ? [] : (added.includes('ALL') ? names : usual).filter(name => !dropped.includes(name))
  return {
    capabilities: [...new Set([...kept, ...added.filter(name => names.includes(name))])],
    isFiltered: profile !== undefined && profile.type !== 'Unconfined'
  }
}

interface Who {
  readonly runAs: { readonly uid?: number; readonly gid?: number; readonly groups?: readonly number[] }
  readonly mayEscalate: boolean
  readonly privileges?: Privileges
}

/** As proc(5) has it. Only root has its capabilities in effect. */
export function statusFile({ runAs: { uid = 0, gid = 0, groups = [] }, mayEscalate, privileges }: Who): string {
  const { capabilities = usual, isFiltered = false } = privileges ?? {}
  const bits = capabilities.reduce((sum, name) => sum | (1n << BigInt(names.indexOf(name))), 0n)
  const hex = (set: bigint): string => set.toString(16).padStart(16, '0')
  const inEffect = hex(uid === 0 ? bits : 0n)
  const four = (id: number): string => Array(4).fill(id).join('\t')
  const lines = {
    State: 'S (sleeping)',
    Pid: '1',
    PPid: '0',
    Uid: four(uid),
    Gid: four(gid),
    Groups: `${[...new Set([gid, ...groups])].join(' ')} `,
    CapInh: hex(0n),
    CapPrm: inEffect,
    CapEff: inEffect,
    CapBnd: hex(bits),
    CapAmb: hex(0n),
    NoNewPrivs: mayEscalate ? '0' : '1',
    Seccomp: isFiltered ? '2' : '0',
    Seccomp_filters: isFiltered ? '1' : '0'
  }
  return Object.entries(lines)
    .map(([name, value]) => `${name}:\t${value}\n`)
    .join('')
}

/** The groups that an image's files give a user, his own first; none: they do not know him. */
export function groupsIn(files: Readonly<Record<string, Uint8Array | string>>, uid: number): readonly number[] {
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
