// Delegation: how a cluster comes by a cgroup in which it may make others (https://systemd.io/CGROUP_DELEGATION).
//
// Guarantee: nothing above the cgroup of this process is written, and no process is moved but this one and its descendants.

import { type ExecFileException, execFile } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Hierarchy } from './hierarchies.js'
import type { CgroupVersion } from './limits.js'
import { descendantsOf, textOf } from './processes.js'

/** A cgroup, in all hierarchies. */
export interface Cgroup {
  readonly version: CgroupVersion
  /** As runc's `cgroupsPath`. In version 1 it is relative to the process's own cgroups, which differ between hierarchies. */
  readonly path: string
  readonly directories: readonly string[]
  /** The directory of each controller that it has. */
  readonly controllers: Readonly<Record<string, string>>
}

export interface Delegation {
  readonly cgroup?: Cgroup
  /** Why a controller may be missing, and what to do. */
  readonly advice: string
}

const probeTimeoutMs = 3_000
const moveRoundsMax = 5 // Processes may fork while they are moved.
const wanted = ['cpu', 'memory']
const noDelegation =
  'the system delegates no cgroup to this cluster. Limits need cgroup v2 and a systemd in which `systemd-run --user --scope true` works'
const noController =
  'the cgroup of this cluster lacks the controller. Set `Delegate=cpu memory pids` by `sudo systemctl edit user@.service`, and log in again'

/**
 * The words before a command that start it in a scope of its own, or none if this system has no such thing. systemd-run becomes the
 * command, and systemd removes the scope with all cgroups in it when its last process has ended.
 */
export async function delegationPrefix(): Promise<string[]> {
  if (!fs.existsSync('/sys/fs/cgroup/cgroup.controllers') || !fs.existsSync('/run/systemd/system')) return []
  const manager = process.getuid?.() === 0 ? [] : ['--user']
  const flags = [...manager, '--scope', '--quiet', '--collect', '--description=kabuki', '--property=Delegate=yes', '--']
  // systemd 254 brought this flag. Before that it left the `$` in a scope's command alone.
  for (const words of [['--expand-environment=no', ...flags], flags]) {
    const error = await new Promise<ExecFileException | null>(done =>
      execFile('systemd-run', [...words, 'true'], { timeout: probeTimeoutMs }, done)
    )
    if (error === null) return ['systemd-run', ...words]
    if (error.killed === true) break
  }
  return []
}

/** The cgroup below which this process may make others. Any number of its threads may ask at once. */
export function delegationOf(hierarchies: readonly Hierarchy[]): Delegation {
  const [first] = hierarchies
  if (first === undefined || !hierarchies.every(({ directory }) => isWritable(directory))) return { advice: noDelegation }
  if (hierarchies.some(({ version }) => version === 1)) {
    const controllers = Object.fromEntries(hierarchies.flatMap(({ controllers, directory }) => controllers.map(name => [name, directory])))
    const cgroup: Cgroup = { version: 1, path: '', directories: hierarchies.map(({ directory }) => directory), controllers }
    return { cgroup, advice: 'this system has not mounted the controller in /sys/fs/cgroup' }
  }
  try {
    const top = vacate(first.directory)
    if (top === undefined) return { advice: noDelegation }
    const controllers = Object.fromEntries(enableControllers(top).map(name => [name, top]))
    return {
      cgroup: { version: 2, path: `/${path.relative(first.mountPoint, top)}`, directories: [top], controllers },
      advice: noController
    }
  } catch (error) {
    return { advice: `${noDelegation} (${(error as Error).message})` }
  }
}

/**
 * In version 2 only the root may both hold processes and pass controllers on. So the cluster's processes move into a child of their
 * cgroup. Undefined: others are there as well.
 */
function vacate(own: string): string | undefined {
  const leafName = `kabuki-${process.pid}`
  const top = path.basename(own) === leafName ? path.dirname(own) : own
  if (!fs.existsSync(path.join(top, 'cgroup.type'))) return top // Only the root has none.
  for (let round = 0; round < moveRoundsMax; round++) {
    const members = membersOf(top)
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

/** Passes those that the cgroup has on to its children, and answers which these are. */
export function enableControllers(directory: string): readonly string[] {
  const available = textOf(path.join(directory, 'cgroup.controllers')).split(/\s+/)
  const names = wanted.filter(name => available.includes(name))
  if (names.length > 0) fs.writeFileSync(path.join(directory, 'cgroup.subtree_control'), names.map(name => `+${name}`).join(' '))
  return names
}

/** A process of another pid namespace is listed as 0. */
export const membersOf = (directory: string): number[] => (textOf(path.join(directory, 'cgroup.procs')).match(/\d+/g) ?? []).map(Number)

export function childOf({ version, path: above, directories, controllers }: Cgroup, name: string): Cgroup {
  return {
    version,
    path: path.join(above, name),
    directories: directories.map(directory => path.join(directory, name)),
    controllers: Object.fromEntries(Object.entries(controllers).map(([controller, directory]) => [controller, path.join(directory, name)]))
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
