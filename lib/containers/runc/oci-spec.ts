// Builds the config.json of a container's bundle (OCI runtime specification 1.0.2), as containerd does from a CRI
// configuration.

import type { ContainerConfig, RuntimeEvent, SandboxConfig } from '../../kubernetes/kubelet/index.js'
import type { ImageConfig } from '../registry/index.js'
import { buildSeccompProfile, maskedPaths, readonlyPaths, withheldCapabilities } from './confinement.js'
import type { ContainerUser } from './user.js'

export interface SpecInputs {
  readonly config: ContainerConfig
  readonly image: ImageConfig
  readonly user: ContainerUser
  readonly sandbox: SandboxConfig
  /** The number of UIDs and GIDs in the cluster's user namespace, starting at 0. */
  readonly ids: { readonly uids: number; readonly gids: number }
  /**
   * The paths of the namespaces to join. By default a container gets its own PID namespace, and the node's network and
   * IPC namespaces.
   */
  readonly namespaces: { readonly uts: string; readonly network?: string; readonly ipc?: string; readonly pid?: string }
  /**
   * Bind mounts from the container's own root that make each VOLUME of a read-only image writable. They come before all
   * other mounts.
   */
  readonly imageVolumes: readonly OciMount[]
  /** If two mounts have the same destination, the later one wins. */
  readonly mounts: readonly OciMount[]
  readonly cgroupsPath: string | undefined
  /** The OOM score adjustment of the cluster's process. A lower value would require privileges on the host. */
  readonly oomScoreMin: number
}

export interface OciMount {
  readonly destination: string
  readonly type: string
  readonly source: string
  readonly options: readonly string[]
}

export interface OciProcess {
  readonly terminal: boolean
  readonly user: { readonly uid: number; readonly gid: number; readonly additionalGids?: readonly number[] }
  readonly args: readonly string[]
  readonly env: readonly string[]
  readonly cwd: string
  readonly capabilities: Readonly<Record<'bounding' | 'effective' | 'permitted', readonly string[]>>
  readonly noNewPrivileges: boolean
  readonly oomScoreAdj: number
}

export interface OciSpec {
  readonly ociVersion: string
  readonly hostname: string
  readonly root: { readonly path: string; readonly readonly: boolean }
  readonly process: OciProcess
  readonly mounts: readonly OciMount[]
  readonly linux: Readonly<Record<string, unknown>>
}

const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const pingGroupMax = 2 ** 31 - 1

/** Returns the spec, with Events for any settings that it ignores, or an error message if the container cannot run. */
export function buildOciSpec(
  inputs: SpecInputs
): { readonly spec: OciSpec; readonly events: readonly RuntimeEvent[] } | string {
  const { config, ids, namespaces, cgroupsPath } = inputs
  const process = processOf(inputs)
  const problem =
    process.args.length === 0 ? 'failed to generate spec: no command specified' : findUnsupportedSetting(inputs)
  if (problem !== undefined) return problem
  const linux = {
    namespaces: [
      ...['mount', 'cgroup', ...(namespaces.pid === undefined ? ['pid'] : [])].map(type => ({ type })),
      ...Object.entries(namespaces).map(([type, path]) => ({ type, path }))
    ],
    sysctl: sysctlsOf(inputs),
    ...(cgroupsPath !== undefined && { cgroupsPath }),
    maskedPaths,
    readonlyPaths,
    seccomp: buildSeccompProfile(config.privileges?.isFiltered === true, ids.uids === 1)
  }
  const root = { path: 'rootfs', readonly: config.readOnlyRootFilesystem }
  const spec = { ociVersion: '1.0.2', hostname: config.pod.hostname, root, process, mounts: mountsOf(inputs), linux }
  return { spec, events: eventsOf(inputs) }
}

/** Derives the spec of an exec process from the container's main process. */
export function execProcessOf(main: OciProcess, args: readonly string[], terminal: boolean): OciProcess {
  const needsTerm = terminal && !main.env.some(entry => entry.startsWith('TERM='))
  return { ...main, args, terminal, env: needsTerm ? [...main.env, 'TERM=xterm'] : main.env }
}

function processOf({ config, image, user, ids, sandbox, oomScoreMin }: SpecInputs): OciProcess {
  const { command = [], args = [], tty = false } = config
  const fromImage = image.env
    .filter(entry => entry.includes('='))
    .map(entry => entry.split(/=(.*)/s, 2) as [string, string])
  const env = new Map([
    ['PATH', defaultPath],
    ...(tty ? [['TERM', 'xterm'] as const] : []),
    ...fromImage,
    ...Object.entries(config.env)
  ])
  const entrypoint = image.entrypoint.length === 1 && image.entrypoint[0] === '' ? [] : image.entrypoint
  // If the cluster has only one UID, a container that requested a non-root user runs as root instead, but without any
  // capabilities.
  const requested = ids.uids === 1 && user.uid !== 0 ? [] : (config.privileges?.capabilities ?? [])
  const capabilities = requested
    .filter(name => !withheldCapabilities(sandbox.hostNetwork).includes(name))
    .map(name => `CAP_${name}`)
  const cwd = config.cwd || image.workingDir
  return {
    terminal: tty,
    user: ids.uids === 1 ? { uid: 0, gid: 0 } : { uid: user.uid, gid: user.gid, additionalGids: user.groups },
    args: command.length > 0 ? [...command, ...args] : [...entrypoint, ...(args.length > 0 ? args : image.cmd)],
    env: [...env].map(([name, value]) => `${name}=${value}`),
    cwd: cwd.startsWith('/') ? cwd : `/${cwd}`,
    capabilities: { bounding: capabilities, effective: capabilities, permitted: capabilities },
    noNewPrivileges: !config.mayEscalate,
    oomScoreAdj: Math.max(config.oomScore ?? 0, oomScoreMin)
  }
}

function findUnsupportedSetting({ config, user, ids }: SpecInputs): string | undefined {
  if (config.privileges?.localProfile !== undefined)
    return 'seccomp profiles of type Localhost are not supported: use RuntimeDefault'
  if (ids.uids === 1) return undefined
  const group = user.groups.find(gid => gid >= ids.gids)
  const [subject, file, count] =
    user.uid >= ids.uids ? [`user ${user.uid}`, 'subuid', ids.uids] : [`group ${group}`, 'subgid', ids.gids]
  if (user.uid < ids.uids && group === undefined) return undefined
  return `${subject} does not exist in this cluster, whose ids end at ${count - 1}: choose a lower one, or widen your range in /etc/${file}`
}

function eventsOf({ config, user, ids, sandbox }: SpecInputs): readonly RuntimeEvent[] {
  const events: RuntimeEvent[] = []
  const withheld = withheldCapabilities(sandbox.hostNetwork).filter(name =>
    config.privileges?.capabilities.includes(name)
  )
  const wantsFullAccess = config.isPrivileged === true || config.privileges?.isProcUnmasked === true
  if (withheld.length > 0 || wantsFullAccess) {
    const without = withheld.length > 0 ? ` runs without ${withheld.join(', ')}` : ''
    const masked = wantsFullAccess
      ? ' cannot mount, has no devices of the host, and finds /proc and /sys masked and read-only'
      : ''
    const message = `Container ${config.name}${[without, masked].filter(part => part !== '').join('. It')}`
    events.push({ type: 'Warning', reason: 'PrivilegesWithheld', message })
  }
  if (ids.uids === 1 && (user.uid !== 0 || user.gid !== 0 || (config.runAs.groups ?? []).length > 0)) {
    const message =
      `Container ${config.name} runs as 0:0, not as ${user.uid}:${user.gid} with its groups: the cluster has only one user ID. ` +
      'Install newuidmap, and give your user a range in /etc/subuid and /etc/subgid'
    events.push({ type: 'Warning', reason: 'SingleUser', message })
  }
  return events
}

/** As in containerd 2, any user may listen on any port and use ping. */
function sysctlsOf({ sandbox, ids }: SpecInputs): Readonly<Record<string, string>> {
  const defaults = {
    'net.ipv4.ip_unprivileged_port_start': '0',
    'net.ipv4.ping_group_range': `0 ${Math.min(ids.gids - 1, pingGroupMax)}`
  }
  return {
    ...(!sandbox.hostNetwork && defaults),
    ...Object.fromEntries(sandbox.sysctls.map(({ name, value }) => [toDottedName(name), value]))
  }
}

const toDottedName = (name: string): string =>
  /^[^.]*\//.test(name) ? name.replace(/[./]/g, mark => (mark === '/' ? '.' : '/')) : name

function mountsOf({ imageVolumes, mounts, ids, cgroupsPath }: SpecInputs): readonly OciMount[] {
  const systemMount = (type: string, destination: string, options: string): OciMount => ({
    destination,
    type,
    source: type,
    options: options.split(' ')
  })
  const system = [
    systemMount('proc', '/proc', 'nosuid noexec nodev'),
    systemMount('tmpfs', '/dev', 'nosuid strictatime mode=755 size=65536k'),
    systemMount(
      'devpts',
      '/dev/pts',
      `nosuid noexec newinstance ptmxmode=0666 mode=0620${ids.gids > 5 ? ' gid=5' : ''}`
    ),
    systemMount('mqueue', '/dev/mqueue', 'nosuid noexec nodev'),
    systemMount('sysfs', '/sys', 'nosuid noexec nodev ro'),
    ...(cgroupsPath === undefined ? [] : [systemMount('cgroup', '/sys/fs/cgroup', 'nosuid noexec nodev relatime ro')])
  ]
  const depth = ({ destination }: OciMount): number => destination.split('/').length
  const podMounts = [...new Map(mounts.map(mount => [mount.destination, mount])).values()].sort(
    (a, b) => depth(a) - depth(b)
  )
  // A symlink in a volume could redirect a mount to /dev or /proc. The system mounts come later, so they cover it.
  const isInSystem = ({ destination }: OciMount): boolean => /^\/(?:dev|sys)\//.test(destination)
  return [...imageVolumes, ...podMounts.filter(mount => !isInSystem(mount)), ...system, ...podMounts.filter(isInSystem)]
}
