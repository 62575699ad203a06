// Sets up the tunnel (../packet-fault-tunnel.ts), and controls the worker thread that holds its packets
// (tunnel-worker.ts).

import { once } from 'node:events'
import * as fs from 'node:fs'
import { Worker } from 'node:worker_threads'
import type { LinkCondition } from '../../../runtime/actor/index.js'
import { withoutPreloads } from '../../../runtime/threads/index.js'
import { tunnelRemote, tunnelRemoval, tunnelRoutes, tunnelRules, tunnelSysctls } from '../index.js'
import { loadRules, runWithInput } from './set-up-namespace-and-rules.js'
import type { TunnelCommand } from './tunnel-worker.js'

const tagsMax = 0xffff

export class Tunnel {
  readonly #worker: Worker
  /** The condition of each tag, as JSON. */
  readonly #conditions = new Map<number, string>()
  #lastTag = 0

  /** Rejects with the error output of `ip` or `nft`, and can then be tried again. */
  static async open(): Promise<Tunnel> {
    const worker = new Worker(new URL('./tunnel-worker.js', import.meta.url), { name: 'tunnel', ...withoutPreloads() })
    try {
      await once(worker, 'message')
      worker.unref()
      await loadRules(tunnelRules)
      await runWithInput('ip -batch -', tunnelRoutes)
      await runWithInput('bridge -batch -', tunnelRemote)
      for (const [name, value] of Object.entries(tunnelSysctls)) fs.writeFileSync(`/proc/sys/net/${name}`, value)
      return new Tunnel(worker)
    } catch (error) {
      await Promise.all([worker.terminate(), runWithInput(`${tunnelRemoval}; true`, '')])
      throw error
    }
  }

  private constructor(worker: Worker) {
    this.#worker = worker
  }

  /** Returns the tag with which the kernel must mark the packets that are to get this delay. */
  tagFor(link: LinkCondition): number {
    const key = JSON.stringify(link)
    for (const [tag, condition] of this.#conditions) if (condition === key) return tag
    do this.#lastTag = (this.#lastTag % tagsMax) + 1
    while (this.#conditions.has(this.#lastTag))
    this.#conditions.set(this.#lastTag, key)
    this.#post({ type: 'add', tag: this.#lastTag, link })
    return this.#lastTag
  }

  /**
   * Removes every tag except the given ones. Packets that are queued under a removed tag are delivered within a second.
   */
  retain(tags: ReadonlySet<number>): void {
    for (const tag of this.#conditions.keys())
      if (!tags.has(tag) && this.#conditions.delete(tag)) this.#post({ type: 'remove', tag })
  }

  send(frame: Uint8Array): void {
    this.#post({ type: 'send', frame })
  }

  #post(command: TunnelCommand): void {
    this.#worker.postMessage(command)
  }
}
