// Starts a lab node that also runs upstream's control plane (see `program-on-upstream-machine.ts`), and sends requests
// to it from this process.

import { once } from 'node:events'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { findProgramFolder, Lab, type LabProgram, type Machine } from '../build/emulated-machines/index.js'

export type MachineRequest = { readonly start: number } | 'remove'
export type MachineResponse = { readonly ms: number } | { readonly error: string }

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
