// Freezes all containers of a node, or one of them. It uses the cgroup v2 freezer if available, and SIGSTOP otherwise.
// The v1 freezer is not used, because its processes survive SIGKILL and would stay forever if they were never thawed.
//
// A frozen container can be killed. A container that was frozen individually stays frozen when its node is thawed.

import * as fs from 'node:fs'
import { constants } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ignoreErrors } from '../../directories/index.js'
import { isStopped, parentOf, pidsIn, processesOfContainer } from './proc-usage-reader.js'

interface Node {
  toHostPath(inside: string): string
  kill(signal: number, ...pids: readonly number[]): void
}

const { SIGSTOP, SIGCONT } = constants.signals
const allProcesses = -1 // In kill(2), -1 means every process in the PID namespace except PID 1.
const stopTriesMax = 300
const retryIntervalMs = 10

export class Freezer {
  readonly #node: Node
  readonly #directory: string | undefined
  /** The processes that were sent SIGSTOP, by the name of their container. */
  readonly #stopped = new Map<string, Set<number>>()

  /** `directory` is the node's cgroup, if it has one of version 2. */
  constructor(node: Node, directory: string | undefined) {
    this.#node = node
    this.#directory = directory
  }

  setNodeFrozen(isFrozen: boolean): void {
    if (this.#setCgroupFrozen('.', isFrozen)) return
    if (isFrozen || this.#stopped.size === 0) return this.#node.kill(isFrozen ? SIGSTOP : SIGCONT, allProcesses)
    try {
      const proc = this.#node.toHostPath('/proc')
      // runc would forward SIGCONT to its container, so the ancestors stay stopped too. Iterating over a Set also
      // visits the entries that are added during the loop.
      for (const pids of this.#stopped.values())
        for (const pid of pids) if (parentOf(proc, pid) > 1) pids.add(parentOf(proc, pid))
      const stopped = new Set([...this.#stopped.values()].flatMap(pids => [...pids]))
      this.#node.kill(SIGCONT, ...pidsIn(proc).filter(pid => !stopped.has(pid)))
    } catch {
      // The node has ended, and its processes with it.
    }
  }

  /** `pid` is the container's first process, in the node's namespace. */
  async setContainerFrozen(name: string, pid: number, isFrozen: boolean): Promise<void> {
    if (this.#setCgroupFrozen(name, isFrozen)) return
    if (isFrozen) return this.#stop(name, pid)
    this.continue(name)
  }

  /** Continues the processes of a container that were sent SIGSTOP. */
  continue(name: string): void {
    // Children continue first, so that no parent finds its child stopped.
    this.#node.kill(SIGCONT, ...[...(this.#stopped.get(name) ?? [])].sort((a, b) => b - a))
    this.#stopped.delete(name)
  }

  /**
   * A process may fork before the signal reaches it, so this repeats until it finds no new process and none that runs.
   */
  async #stop(name: string, mainPid: number): Promise<void> {
    const proc = this.#node.toHostPath('/proc')
    const stopped = this.#stopped.getOrInsertComputed(name, () => new Set())
    for (let tries = 0; this.#stopped.get(name) === stopped; tries++) {
      const running = [...stopped].filter(pid => !isStopped(proc, pid))
      running.push(...processesOfContainer(proc, mainPid).filter(pid => !stopped.has(pid)))
      if (running.length === 0) return
      if (tries === stopTriesMax) throw new Error(`${running.length} processes of the container did not stop`)
      for (const pid of running) stopped.add(pid)
      this.#node.kill(SIGSTOP, ...running)
      await sleep(retryIntervalMs)
    }
  }

  /** Returns false if there is no freezer, which came with Linux 5.2. */
  #setCgroupFrozen(child: string, isFrozen: boolean): boolean {
    if (this.#directory === undefined) return false
    const file = path.join(this.#directory, child, 'cgroup.freeze')
    return ignoreErrors(['ENOENT'], () => fs.writeFileSync(file, isFrozen ? '1' : '0', { flag: 'r+' }))
  }
}
