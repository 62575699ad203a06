// Finds the cgroups of a process by parsing /proc/self/cgroup and /proc/self/mountinfo (cgroups(7), proc(5)).

import * as path from 'node:path/posix'
import type { CgroupVersion } from './limits.js'

export interface Hierarchy {
  readonly version: CgroupVersion
  readonly controllers: readonly string[] // This is empty for cgroup v2.
  readonly mountPoint: string
  readonly directory: string // The cgroup that this process is in.
}

/** Returns the hierarchies whose mounts include this process's own cgroup. */
export function parseHierarchies(cgroupText: string, mountinfo: string): readonly Hierarchy[] {
  const mounts = mountinfo.split('\n').map(line => {
    const [before = '', after = ''] = line.split(' - ')
    const [, , , root = '', mountPoint = ''] = before.split(' ').map(unescapeField)
    const [type, , options = ''] = after.split(' ')
    return { root, mountPoint, type, options: options.split(',') }
  })
  return [...cgroupText.matchAll(/^\d+:([^:\n]*):(.*)$/gm)].flatMap(([, list = '', cgroupPath = '']): Hierarchy[] => {
    const controllers = list === '' ? [] : list.split(',')
    const mount = mounts.findLast(
      ({ root, mountPoint, type, options }) =>
        type === (list === '' ? 'cgroup2' : 'cgroup') &&
        `${mountPoint}/`.startsWith('/sys/fs/cgroup/') && // runc only looks under /sys/fs/cgroup.
        controllers.every(name => options.includes(name)) &&
        (root === '/' || `${cgroupPath}/`.startsWith(`${root}/`))
    )
    if (mount === undefined || cgroupPath.startsWith('/..')) return []
    const { mountPoint, root } = mount
    return [
      {
        version: list === '' ? 2 : 1,
        controllers,
        mountPoint,
        directory: path.join(mountPoint, path.relative(root, cgroupPath))
      }
    ]
  })
}

const unescapeField = (field: string): string =>
  field.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)))
