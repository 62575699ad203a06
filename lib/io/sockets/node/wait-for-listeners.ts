// Waits until pods listen, without opening a connection that they would notice.

import * as net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { AddressTable } from '../../network/index.js'
import { type AwaitedBackends, type SocketAddress, scanAddressSuffix } from '../index.js'

/** Real pods are polled with exponential backoff. */
const pollMs = { first: 5, max: 100 }
const scanTimeoutMs = 500

export class BackendWatch {
  readonly #addresses: AddressTable
  readonly #onListening: (names: readonly string[]) => void
  #awaited = new Set<AwaitedBackends>()

  constructor(addresses: AddressTable, onListening: (names: readonly string[]) => void) {
    this.#addresses = addresses
    this.#onListening = onListening
  }

  /** Replaces the list. Each entry is reported once. */
  set(awaited: readonly AwaitedBackends[]): void {
    this.#awaited = new Set(awaited)
    void this.#watch(this.#awaited)
  }

  async #watch(awaited: Set<AwaitedBackends>): Promise<void> {
    const addresses = this.#addresses
    for (
      let waitMs = pollMs.first;
      awaited === this.#awaited && awaited.size > 0;
      waitMs = Math.min(2 * waitMs, pollMs.max)
    ) {
      const { changes } = addresses
      const checked = await Promise.all(
        [...awaited].map(async entry => ((await this.#mayListen(entry)) && awaited.delete(entry) ? [entry.name] : []))
      )
      if (awaited !== this.#awaited) return
      if (checked.flat().length > 0) this.#onListening(checked.flat())
      if (awaited.size > 0)
        await (addresses.isRouted ? sleep(waitMs, undefined, { ref: false }) : addresses.changedFrom(changes))
    }
  }

  /** A backend that cannot be checked counts as listening. */
  async #mayListen({ address, backends }: AwaitedBackends): Promise<boolean> {
    const addresses = this.#addresses
    if (
      backends.some(to => addresses.machineOf(to.address) === undefined || addresses.wayTo('TCP', to.address, to.port))
    )
      return true
    // With real pods, only loopback addresses need a scan. The host cannot reach others, and all other clients see
    // "connection refused" anyway.
    return addresses.isRouted && (!address.startsWith('127.') || (await Promise.all(backends.map(scan))).includes(true))
  }
}

/**
 * Checks a backend with a half-open scan. The kernel drops the last packet of every handshake from the scan address, so
 * the server never accepts the connection.
 */
const scan = ({ address, port }: SocketAddress): Promise<boolean> =>
  new Promise(resolve => {
    const socket = net.connect({
      host: address,
      port,
      localAddress: address.replace(/\d+\.\d+$/, scanAddressSuffix),
      timeout: scanTimeoutMs
    })
    socket.on('connect', () => socket.resetAndDestroy()).on('timeout', () => socket.destroy())
    socket
      .on('error', ({ code }: NodeJS.ErrnoException) => resolve(code !== 'ECONNREFUSED'))
      .on('close', () => resolve(true))
  })
