// Manages the cgroup of one incarnation of a node, which has a child for each container. The layout under the cluster's
// cgroup is:
// - `kabuki-PID/` holds the cluster's processes (cgroup v2 only).
// - `kabuki-PID-worker-1-a1b2c3/ID/` holds one container.
//
// The node's init process removes the node's cgroups when the node stops, even if the cluster was killed with SIGKILL.

import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { quote } from 'shlex'
import type { ContainerResources } from '../../../kubernetes/kubelet/index.js'
import { ContainerCgroup } from './container-cgroup.js'
import { childCgroup, type Delegation, delegationOf, enableControllers, isWritable } from './delegation.js'
import { Freezer } from './freezer.js'
import { type Hierarchy, parseHierarchies } from './hierarchies.js'
import { readFileOrEmpty } from './proc-usage-reader.js'

/** The operations that are needed inside the node's namespaces. */
export interface CgroupsNode {
  toHostPath(inside: string): string
  run(argv: readonly string[]): Promise<string>
  /** Synchronously tells the node's init process to send a signal. */
  kill(signal: number, ...pids: readonly number[]): void
  addExitScript(lines: string): void
}

const removalTriesMax = 500 // The attempts are 10 ms apart. A process with a lot of memory takes a while to exit.

const ownHierarchies = (): readonly Hierarchy[] =>
  parseHierarchies(readFileOrEmpty('/proc/self/cgroup'), readFileOrEmpty('/proc/self/mountinfo'))

export class NodeCgroups {
  readonly freezer: Freezer
  readonly #node: CgroupsNode
  readonly #delegation: Delegation

  static async open(node: CgroupsNode, machine: string, hierarchies = ownHierarchies()): Promise<NodeCgroups> {
    const { cgroup: parent, advice } = delegationOf(hierarchies)
    if (parent === undefined) {
      // Make the hierarchies read-only. Without a path, runc would create a cgroup wherever it can (next to the
      // cluster's in v2), and it would never be removed.
      for (const { mountPoint } of hierarchies.filter(
        ({ version, directory }) => version === 2 || isWritable(directory)
      ))
        await node.run(['mount', '-n', '-o', 'remount,bind,ro', mountPoint])
      return new NodeCgroups(node, { advice })
    }
    const cgroup = childCgroup(parent, `kabuki-${process.pid}-${machine}-${randomBytes(3).toString('hex')}`)
    node.addExitScript(removalScript(cgroup.directories))
    if (cgroup.version === 2) {
      const [directory = ''] = cgroup.directories
      fs.mkdirSync(directory)
      enableControllers(directory)
    }
    return new NodeCgroups(node, { cgroup, advice })
  }

  private constructor(node: CgroupsNode, delegation: Delegation) {
    this.#node = node
    this.#delegation = delegation
    this.freezer = new Freezer(node, delegation.cgroup?.version === 2 ? delegation.cgroup.directories[0] : undefined)
  }

  /**
   * Returns the node's cgroup of version 2, by which nftables can match its sockets. Systems with version 1 usually
   * mount both.
   */
  socketCgroup(): { readonly path: string; readonly level: number } | undefined {
    const root = ownHierarchies().find(({ version }) => version === 2)?.mountPoint
    const directory = this.#delegation.cgroup?.directories.find(candidate => candidate.startsWith(`${root}/`))
    if (root === undefined || directory === undefined) return undefined
    fs.mkdirSync(directory, { recursive: true })
    return { path: path.relative('/sys/fs/cgroup', directory), level: path.relative(root, directory).split('/').length }
  }

  /** Creates a container's cgroup. `id` must be a valid directory name. */
  create(id: string, resources: ContainerResources | undefined): ContainerCgroup {
    const { cgroup, advice } = this.#delegation
    return new ContainerCgroup({ ...(cgroup && { cgroup: childCgroup(cgroup, id) }), advice }, resources, () =>
      this.#node.toHostPath('/proc')
    )
  }
}

/**
 * Returns a shell script that removes these cgroups and their children. It retries, because a cgroup can be removed
 * only once its processes have exited.
 */
function removalScript(directories: readonly string[]): string {
  return `tries=0
for cgroup in ${directories.map(quote).join(' ')}; do
  while [ -d "$cgroup" ] && [ $tries -lt ${removalTriesMax} ]; do
    rmdir "$cgroup"/*/ "$cgroup" 2>/dev/null || [ ! -d "$cgroup" ] || { tries=$((tries + 1)); sleep 0.01; }
  done
done`
}
