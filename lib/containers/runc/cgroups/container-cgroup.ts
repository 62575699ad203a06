// Sets the limits of one container and measures its usage. kabuki writes the limits itself, and runc only moves the
// processes into the cgroup.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import type { ContainerResources, RuntimeEvent } from '../../../kubernetes/kubelet/index.js'
import { ignoreErrors } from '../../directories/index.js'
import { type Cgroup, cgroupPids, type Delegation } from './delegation.js'
import { cgroupSettings, parseCounter, unenforcedLimitsMessage } from './limits.js'
import { readFileOrEmpty, type Usage, usageOfProcesses } from './proc-usage-reader.js'

const removalTriesMax = 200
const retryIntervalMs = 10

export class ContainerCgroup {
  /** The value for `linux.cgroupsPath`, or undefined if the container has no cgroup. */
  readonly path: string | undefined
  /** Events that report unenforced limits. */
  readonly events: readonly RuntimeEvent[]
  readonly #cgroup: Cgroup | undefined
  readonly #advice: string
  readonly #proc: () => string
  #cpuSecondsSeen = 0

  /** `proc` returns the path of the node's /proc. */
  constructor({ cgroup, advice }: Delegation, resources: ContainerResources | undefined, proc: () => string) {
    this.path = cgroup?.path
    this.#cgroup = cgroup
    this.#advice = advice
    this.#proc = proc
    const message = resources && this.#unenforced(resources)
    this.events = message === undefined ? [] : [{ type: 'Warning', reason: 'LimitsNotEnforced', message }]
    // With cgroup v1, runc creates the cgroup in the remaining hierarchies.
    const directories =
      cgroup?.version === 2 ? cgroup.directories : [cgroup?.controllers.cpu, cgroup?.controllers.memory]
    for (const directory of directories) if (directory !== undefined) fs.mkdirSync(directory, { recursive: true })
    if (resources !== undefined) this.#write(resources)
  }

  /** Applies new limits, and throws if they cannot be enforced. */
  resize(resources: ContainerResources): void {
    const { memoryLimitBytes = Number.POSITIVE_INFINITY } = resources
    const usedBytes = this.#workingSetBytes() ?? 0
    // Like upstream, reject a limit below the current usage, because the kernel would kill the container.
    if (usedBytes > memoryLimitBytes)
      throw new Error(
        `attempting to set container memory limit (${memoryLimitBytes}) below current usage (${usedBytes})`
      )
    this.#write(resources)
    const message = this.#unenforced(resources)
    if (message !== undefined) throw new Error(message)
  }

  #unenforced(resources: ContainerResources): string | undefined {
    const message = unenforcedLimitsMessage(
      resources,
      controller => this.#cgroup?.controllers[controller] !== undefined
    )
    return message && `${message}: ${this.#advice}`
  }

  #write(resources: ContainerResources): void {
    if (this.#cgroup === undefined) return
    for (const { controller, file, value, isOptional } of cgroupSettings(this.#cgroup.version, resources)) {
      const directory = this.#cgroup.controllers[controller]
      if (directory === undefined) continue
      try {
        ignoreErrors(isOptional ? ['ENOENT', 'ENOTSUP'] : [], () =>
          fs.writeFileSync(path.join(directory, file), value, { flag: 'r+' })
        )
      } catch (error) {
        throw new Error(
          `the kernel rejected ${value} for ${file} of the container's cgroup (${(error as NodeJS.ErrnoException).code})`
        )
      }
    }
  }

  /** Returns true if the OOM killer has killed any process in the container. */
  wasOomKilled(): boolean {
    return (
      parseCounter(
        this.#read('memory', this.#cgroup?.version === 2 ? 'memory.events' : 'memory.oom_control'),
        'oom_kill'
      ) > 0
    )
  }

  /** `pid` is the container's main process, in the node's PID namespace. */
  usage(pid: number): Usage {
    const [cpuSeconds, memoryBytes] = [this.#cpuSeconds(), this.#workingSetBytes()]
    if (cpuSeconds !== undefined && memoryBytes !== undefined) return { cpuSeconds, memoryBytes }
    const summed = usageOfProcesses(this.#proc(), pid)
    // Keep the maximum, because the sum drops when an exec process exits.
    this.#cpuSecondsSeen = Math.max(this.#cpuSecondsSeen, summed.cpuSeconds)
    return { cpuSeconds: cpuSeconds ?? this.#cpuSecondsSeen, memoryBytes: memoryBytes ?? summed.memoryBytes }
  }

  #cpuSeconds(): number | undefined {
    // cgroup v2 reports CPU usage even without the cpu controller.
    if (this.#cgroup?.version === 2)
      return parseCounter(readFileOrEmpty(`${this.#cgroup.directories[0]}/cpu.stat`), 'usage_usec') / 1e6
    const nanos = this.#read('cpuacct', 'cpuacct.usage')
    return nanos === '' ? undefined : Number(nanos) / 1e9
  }

  /** Like cAdvisor, this excludes the inactive file cache, which the kernel reclaims first. */
  #workingSetBytes(): number | undefined {
    const [file, inactive] =
      this.#cgroup?.version === 2
        ? ['memory.current', 'inactive_file']
        : ['memory.usage_in_bytes', 'total_inactive_file']
    const bytes = this.#read('memory', file)
    return bytes === ''
      ? undefined
      : Math.max(0, Number(bytes) - parseCounter(this.#read('memory', 'memory.stat'), inactive))
  }

  #read(controller: string, file: string): string {
    const directory = this.#cgroup?.controllers[controller]
    return directory === undefined ? '' : readFileOrEmpty(path.join(directory, file))
  }

  /**
   * Kills any remaining processes and removes the cgroup. In a shared PID namespace, processes can outlive the
   * container's main process. If removal fails, the cgroup is removed with the node.
   */
  async remove(): Promise<void> {
    let remaining = this.#cgroup?.directories ?? []
    for (let tries = 0; tries < removalTriesMax; tries++) {
      remaining = remaining.filter(
        directory => !ignoreErrors(['EBUSY'], () => ignoreErrors(['ENOENT'], () => fs.rmdirSync(directory)))
      )
      if (remaining[0] === undefined) return
      for (const pid of cgroupPids(remaining[0]))
        if (pid > 0) ignoreErrors(['ESRCH'], () => process.kill(pid, 'SIGKILL'))
      await setTimeout(retryIntervalMs)
    }
  }
}
