// Sends commands to the server of a faulty volume.

import * as net from 'node:net'
import { createInterface } from 'node:readline'
import { isDeepStrictEqual } from 'node:util'
import type { DiskCondition } from '../../../runtime/actor/index.js'
import type { Corruption, VolumeChanges, VolumeCommand } from '../index.js'

const replyTimeoutMs = 30_000

export class VolumeControl {
  readonly #socket: net.Socket
  readonly #pending: ((reply: VolumeChanges | undefined) => void)[] = []
  #latest: { readonly condition: DiskCondition; readonly applied?: Promise<unknown> } = { condition: {} }

  /** `onClose` is called when the server has exited. */
  constructor(path: string, onClose: () => void) {
    this.#socket = net.connect(path).unref()
    this.#socket.on('error', () => undefined)
    this.#socket.on('close', () => {
      for (const resolve of this.#pending.splice(0)) resolve(undefined)
      onClose()
    })
    const lines = createInterface({ input: this.#socket }).on('error', () => undefined)
    lines.on('line', line => this.#pending.shift()?.(JSON.parse(line)))
  }

  /** Sends the condition only if it has changed. */
  async setCondition(condition: DiskCondition, seed: number): Promise<void> {
    if (!isDeepStrictEqual(condition, this.#latest.condition))
      this.#latest = { condition, applied: this.#send({ type: 'setCondition', condition, seed }) }
    await this.#latest.applied
  }

  cutPower(seed: number): Promise<VolumeChanges | undefined> {
    return this.#send({ type: 'cutPower', seed })
  }

  corrupt(corruption: Corruption, seed: number): Promise<VolumeChanges | undefined> {
    return this.#send({ type: 'corrupt', corruption, seed })
  }

  /** Resolves once the command has taken effect, or to undefined if the server has exited or does not reply. */
  #send(command: VolumeCommand): Promise<VolumeChanges | undefined> {
    if (this.#socket.destroyed) return Promise.resolve(undefined)
    this.#socket.write(`${JSON.stringify(command)}\n`)
    return new Promise(resolve => {
      const timer = setTimeout(() => resolve(undefined), replyTimeoutMs)
      this.#pending.push(reply => {
        clearTimeout(timer)
        resolve(reply)
      })
    })
  }
}
