// Defines how a member reports the work that it has done, for a cluster in which work has a price.

import type { Command } from '../mvcc/index.js'

export interface WorkObserver {
  /** Every member applies every command. */
  applied(command: Command): void
  read(client: string, kvs: readonly { readonly key: string; readonly value: Uint8Array }[]): void
}
