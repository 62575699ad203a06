// Starts a lab node that also runs upstream's control plane (see `program-on-upstream-machine.ts`), and sends requests
// to it from this process.

import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { findProgramFolder, Lab, type LabProgram, type Machine } from '../build/emulated-machines/index.js'

export type MachineRequest = { readonly start: number; readonly containers?: number } | 'remove'
export type MachineResponse = { readonly ms: number } | { readonly error: string }

export const kubeletReadOnlyPort = 10255

const requiredPrograms = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet']

export class UpstreamMachine {
  readonly #lab: Lab
  readonly #node: Machine
  readonly #program: LabProgram

  private constructor(lab: Lab, node: Machine) {
    this.#lab = lab
    this.#node = node
    const PATH = [process.env.PATH, findProgramFolder('etcd', 'etcd-server', 'usr/bin')].join(path.delimiter)
    this.#program = node.fork(fileURLToPath(new URL('./program-on-upstream-machine.js', import.meta.url)), [], { PATH })
  }

  /** Resolves when the node accepts pods. Throws an error with the reason if it cannot run on this host. */
  static async start(): Promise<UpstreamMachine> {
    const skipReason = Lab.unavailableReason(requiredPrograms)
    if (skipReason !== undefined) throw new Error(skipReason)
    const lab = await Lab.start()
    try {
      const machine = new UpstreamMachine(lab, await lab.node('upstream'))
      await machine.#nextResponse()
      return machine
    } catch (error) {
      await lab.stop()
      throw error
    }
  }

  /** The roots of the process trees that run on the machine. */
  get pids(): number[] {
    return [this.#node.pid, this.#program.child.pid as number]
  }

  /**
   * Returns the CPU time of one of the machine's cgroups. The root holds the kubelet, containerd and all that they
   * start, but not the control plane.
   */
  cpuMs(cgroup: '/' | '/kubepods'): number {
    const file = path.join(`/proc/${this.#node.pid}/root/sys/fs/cgroup/cpuacct`, cgroup, 'cpuacct.usage')
    return Number(fs.readFileSync(file, 'utf8')) / 1e6
  }

  /** Resolves to the kubelet's metrics in Prometheus' text format. */
  kubeletMetrics(): Promise<string> {
    const url = `http://127.0.0.1:${kubeletReadOnlyPort}/metrics`
    return this.#node.run([process.execPath, '--eval', `console.log(await (await fetch('${url}')).text())`])
  }

  /** A `start` request resolves to the milliseconds until the pods were Ready. A `remove` request resolves to 0. */
  request(request: MachineRequest): Promise<number> {
    this.#program.child.send(request)
    return this.#nextResponse()
  }

  stop(): Promise<void> {
    return this.#lab.stop()
  }

  async #nextResponse(): Promise<number> {
    const ended = this.#program.ended.then(() => [{ error: 'the machine of upstream’s kubelet ended' }])
    const [response] = (await Promise.race([once(this.#program.child, 'message'), ended])) as [MachineResponse]
    if ('error' in response) throw new Error(response.error)
    return response.ms
  }
}
