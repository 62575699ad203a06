// NodeCgroups: the cgroup of one life of a node, with a child for each container.
//
//   the cluster's own cgroup
//     kabuki-PID/                      the cluster's processes (version 2 only)
//     kabuki-PID-worker-1-a1b2c3/ID/   a container
//
// Guarantee: the node's first process removes them when the node ends, also after SIGKILL of the cluster.

import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { ContainerResources } from '../../../kubernetes/kubelet/index.js'
import { ContainerCgroup } from './container-cgroup.js'
import { childOf, type Delegation, delegationOf, enableControllers, isWritable } from './delegation.js'
import { Freezer } from './freezer.js'
import { type Hierarchy, hierarchiesOf } from './hierarchies.js'
import { textOf } from './processes.js'

/** The namespaces of the node. */
export interface CgroupsNode {
  fromOutside(inside: string): string
  run(argv: readonly string[]): Promise<string>
  /** Has the node's first process send a signal, before this thread goes on. */
  kill(signal: number, ...pids: readonly number[]): void
  atEnd(lines: string): void
}

const removalTriesMax = 500 // 10 ms apart: a process with much memory takes a while to die.

const ownHierarchies = (): readonly Hierarchy[] => hierarchiesOf(textOf('/proc/self/cgroup'), textOf('/proc/self/mountinfo'))

export class NodeCgroups {
  readonly freezer: Freezer
  readonly #node: CgroupsNode
  readonly #own: Delegation

  static async open(node: CgroupsNode, machine: string, hierarchies = ownHierarchies()): Promise<NodeCgroups> {
    const { cgroup: above, advice } = delegationOf(hierarchies)
    if (above === undefined) {
      // Without a path runc makes a cgroup wherever it may, in version 2 beside the cluster's, and nobody would remove that.
      for (const { mountPoint } of hierarchies.filter(({ version, directory }) => version === 2 || isWritable(directory)))
        await node.run(['mount', '-n', '-o', 'remount,bind,ro', mountPoint])
      return new NodeCgroups(node, { advice })
    }
    const cgroup = childOf(above, `kabuki-${process.pid}-${machine}-${randomBytes(3).toString('hex')}`)
    node.atEnd(removalScript(cgroup.directories))
    if (cgroup.version === 2) {
      const [directory = ''] = cgroup.directories
      fs.mkdirSync(directory)
      enableControllers(directory)
    }
    return new NodeCgroups(node, { cgroup, advice })
  }

  private constructor(node: CgroupsNode, own: Delegation) {
    this.#node = node
    this.#own = own
    this.freezer = new Freezer(node, own.cgroup?.version === 2 ? own.cgroup.directories[0] : undefined)
  }

  /** Returns the node's cgroup of version 2, by which nftables can match its sockets. Systems with version 1 usually mount both. */
  socketCgroup(): { readonly path: string; readonly level: number } | undefined {
    const root = ownHierarchies().find(({ version }) => version === 2)?.mountPoint
    const directory = this.#own.cgroup?.directories.find(one => one.startsWith(`${root}/`))
    if (root === undefined || directory === undefined) return undefined
    fs.mkdirSync(directory, { recursive: true })
    return { path: path.relative('/sys/fs/cgroup', directory), level: path.relative(root, directory).split('/').length }
  }

  /** `id`: a name for a directory. */
  create(id: string, resources: ContainerResources | undefined): ContainerCgroup {
    const { cgroup, advice } = this.#own
    return new ContainerCgroup({ ...(cgroup && { cgroup: childOf(cgroup, id) }), advice }, resources, () => this.#node.fromOutside('/proc'))
  }
}

/** A cgroup can be removed once its processes have died. */
function removalScript(directories: readonly string[]): string {
  const words = directories.map(directory => `'${directory.replaceAll("'", "'\\''")}'`).join(' ')
  return `tries=0
for cgroup in ${words}; do
  while [ -d "$cgroup" ] && [ $tries -lt ${removalTriesMax} ]; do
    rmdir "$cgroup"/*/ "$cgroup" 2>/dev/null || [ ! -d "$cgroup" ] || { tries=$((tries + 1)); sleep 0.01; }
  done
done`
}
