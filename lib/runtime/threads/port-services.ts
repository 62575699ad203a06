// Port services: what a real port may use of the thread it lives in, and how its kind is loaded.

import type { AddressTable } from '../../io/network/index.js'
import type { Firewall } from '../../io/sockets/index.js'
import type { PortFactory } from '../actor/index.js'
import type { ClusterClock } from './clocks/clock.js'
import type { Directory, NetworkFaults } from './directory.js'
import type { Journal } from './disk/journal.js'

export interface PortServices {
  journal(owner: string): Journal
  readonly dataDir: string
  readonly faults: NetworkFaults
  /** Calls back whenever `faults` changed, until the function returned is called. */
  onFaults(changed: () => void): () => void
  readonly fences: Firewall
  readonly clock: ClusterClock
  readonly addresses: AddressTable
  readonly directory: Pick<Directory, 'fence' | 'recollect'>
  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void
}

export interface PortLoader {
  (): Promise<(services: PortServices) => PortFactory>
  /** It does at once what it is told, and hears nothing from outside: its thread may wait for messages awake. */
  readonly isImmediate?: true
}

export const immediate = (load: () => ReturnType<PortLoader>): PortLoader => Object.assign(load, { isImmediate: true as const })
