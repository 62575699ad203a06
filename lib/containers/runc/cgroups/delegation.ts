// Obtains a cgroup under which the cluster may create others (https://systemd.io/CGROUP_DELEGATION).
//
// It never writes above the cgroup in which this process started, and moves only this process and its descendants.

import { type ExecFileException, execFile } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Hierarchy } from './hierarchies.js'
import type { CgroupVersion } from './limits.js'
import { descendantsOf, readFileOrEmpty } from './proc-usage-reader.js'

/** One cgroup, across all mounted hierarchies. */
export interface Cgroup {
  readonly version: CgroupVersion
  /**
   * The value for runc's `cgroupsPath`. In cgroup v1 it is relative to the process's own cgroups, which differ between
   * hierarchies.
   */
  readonly path: string
  readonly directories: readonly string[]
  /** The directory of each available controller. */
  readonly controllers: Readonly<Record<string, string>>
}

export interface Delegation {
  readonly cgroup?: Cgroup
  /** Why a controller may be missing, and what to do. */
  readonly advice: string
}

const probeTimeoutMs = 3_000
const moveRoundsMax = 5 // Processes may fork while they are moved.
const requiredControllers = ['cpu', 'memory']
const noDelegationAdvice =
  'the system delegates no cgroup to this cluster. Limits need cgroup v2 and a systemd in which `systemd-run --user --scope true` works'
const noControllerAdvice =
  'the cgroup of this cluster lacks the controller. Set `Delegate=cpu memory pids` by `sudo systemctl edit user@.service`, and log in again'

/**
 * Returns the systemd-run prefix that starts a command in its own scope, or an empty list if that is unavailable.
 * systemd-run execs the command, and systemd removes the scope and its cgroups when its last process exits.
 */
export async function delegationPrefix(): Promise<string[]> {
  if (!fs.existsSync('/sys/fs/cgroup/cgroup.controllers') || !fs.existsSync('/run/systemd/system')) return []
  const manager = process.getuid?.() === 0 ? [] : ['--user']
  const flags = [...manager, '--scope', '--quiet', '--collect', '--description=kabuki', '--property=Delegate=yes', '--']
  // --expand-environment was added in systemd 254. Earlier versions do not expand `$` in a scope's command.
  for (const args of [['--expand-environment=no', ...flags], flags]) {
    const error = await new Promise<ExecFileException | null>(done =>
      execFile('systemd-run', [...args, 'true'], { timeout: probeTimeoutMs }, done)
    )
    if (error === null) return ['systemd-run', ...args]
    if (error.killed === true) break
  }
  return []
}

/** Returns the cgroup under which this process may create others. Several threads may call this concurrently. */
export function delegationOf(hierarchies: readonly Hierarchy[]): Delegation {
  const [first] = hierarchies
  if (first === undefined || !hierarchies.every(({ directory }) => isWritable(directory)))
    return { advice: noDelegationAdvice }
  if (hierarchies.some(({ version }) => version === 1)) {
    const controllers = Object.fromEntries(
      hierarchies.flatMap(({ controllers, directory }) => controllers.map(name => [name, directory]))
    )
    const cgroup: Cgroup = {
      version: 1,
      path: '',
      directories: hierarchies.map(({ directory }) => directory),
      controllers
    }
    return { cgroup, advice: 'this system has not mounted the controller in /sys/fs/cgroup' }
  }
  try {
    const top = moveProcessesToLeaf(first.directory)
    if (top === undefined) return { advice: noDelegationAdvice }
    const controllers = Object.fromEntries(enableControllers(top).map(name => [name, top]))
    return {
      cgroup: { version: 2, path: `/${path.relative(first.mountPoint, top)}`, directories: [top], controllers },
      advice: noControllerAdvice
    }
  } catch (error) {
    return { advice: `${noDelegationAdvice} (${(error as Error).message})` }
  }
}

/**
 * Moves the cluster's processes into a child cgroup, because in cgroup v2 only the root may both hold processes and
 * delegate controllers. Returns the parent, or undefined if it contains unrelated processes.
 */
function moveProcessesToLeaf(ownDirectory: string): string | undefined {
  const leafName = `kabuki-${process.pid}`
  const top = path.basename(ownDirectory) === leafName ? path.dirname(ownDirectory) : ownDirectory
  if (!fs.existsSync(path.join(top, 'cgroup.type'))) return top // Only the root cgroup has no cgroup.type file.
  for (let round = 0; round < moveRoundsMax; round++) {
    const members = cgroupPids(top)
    if (members.length === 0) return top
    const ours = descendantsOf(process.pid)
    if (members.some(pid => !ours.has(pid) && (pid === 0 || fs.existsSync(`/proc/${pid}`)))) return undefined
    fs.mkdirSync(path.join(top, leafName), { recursive: true })
    for (const pid of members) {
      try {
        fs.writeFileSync(path.join(top, leafName, 'cgroup.procs'), String(pid))
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
      }
    }
  }
  return undefined
}

/** Enables the cpu and memory controllers for a cgroup's children, and returns those that were available. */
export function enableControllers(directory: string): readonly string[] {
  const available = readFileOrEmpty(path.join(directory, 'cgroup.controllers')).split(/\s+/)
  const names = requiredControllers.filter(name => available.includes(name))
  if (names.length > 0)
    fs.writeFileSync(path.join(directory, 'cgroup.subtree_control'), names.map(name => `+${name}`).join(' '))
  return names
}

/** Lists the PIDs in a cgroup. A process in another PID namespace is listed as 0. */
export const cgroupPids = (directory: string): number[] =>
  (readFileOrEmpty(path.join(directory, 'cgroup.procs')).match(/\d+/g) ?? []).map(Number)

export function childCgroup({ version, path: parentPath, directories, controllers }: Cgroup, name: string): Cgroup {
  return {
    version,
    path: path.join(parentPath, name),
    directories: directories.map(directory => path.join(directory, name)),
    controllers: Object.fromEntries(
      Object.entries(controllers).map(([controller, directory]) => [controller, path.join(directory, name)])
    )
  }
}

export function isWritable(directory: string): boolean {
  try {
    fs.accessSync(directory, fs.constants.W_OK)
    return true
  } catch {
    return false
  }
}
