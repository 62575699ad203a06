// An actor that forwards the conformance suite's requests to its disk.

import { type DiskProtocol, disk } from '../../../../lib/io/disk/index.js'
import { type Actor, ask, type Outcome } from '../../../../lib/runtime/actor/index.js'

export interface DiskOwnerProtocol {
  /** Forwards a request to the disk port and replies with the outcome. */
  call(request: { readonly type: string; readonly body?: unknown }): Outcome<unknown>
  /** Replies once the bytes are durable. */
  save(record: { readonly bytes: Uint8Array; readonly segment?: number }): void
}

const diskTimeoutMs = 20_000

export const diskOwner: Actor<DiskOwnerProtocol, void, null> = {
  name: 'keeper',
  ports: [disk],
  init: () => null,
  on: {
    *call(ctx, _state, { type, body }) {
      const port = ctx.port(disk)
      // The casts allow any message of the protocol. The suite itself checks the types.
      return yield* ask(port, diskTimeoutMs, type as keyof DiskProtocol & 'rotate', ...([body] as unknown as []))
    },
    save: (ctx, _state, { bytes, segment }) => ctx.save(bytes, segment)
  }
}
