// Implements etcd's Snapshot call. It streams the member's snapshot file and then, as etcd does, the file's SHA-256.
//
// The file that etcdctl saves is not an etcd database. `kabuki store restore` can read it, but etcd's tools cannot.

import { type GrpcCall, grpcCodes } from '../../io/grpc/index.js'
import { type Failure, type Flow, sleep } from '../../runtime/actor/index.js'
import { newSha256 } from '../../runtime/std/index.js'
import { grpcStatusOf } from './errors.js'
import type { Gateway } from './gateway.js'
import type { OpenStream, StreamHandler } from './method-handler.js'

const blobBytesMax = 256 << 10 // Far below what clients accept by default (4 MiB).
const stalledRetryMs = 20

export const serveSnapshot: StreamHandler = (gateway, call): OpenStream => {
  const reader = { isStalled: false }
  const running = gateway.ctx.run(sendSnapshot(gateway, call, reader))
  return {
    message: () => undefined,
    halfClosed: () => undefined,
    closed: () => running.cancel(),
    stalled: () => {
      reader.isStalled = true
    },
    drained: () => {
      reader.isStalled = false
    }
  }
}

function* sendSnapshot(gateway: Gateway, call: GrpcCall, reader: { readonly isStalled: boolean }): Flow<void> {
  const fail = (error: Failure): void => gateway.finish(call.id, grpcStatusOf(error))
  const fresh = yield* gateway.ask(call, 'read', 'freshSnapshot')
  if (!fresh.ok) return fail(fresh.error)
  const hash = newSha256()
  const send = (blob: Uint8Array, remainingBytes: number): void =>
    gateway.send(
      [call.id],
      gateway.frame('etcdserverpb.SnapshotResponse', {
        header: gateway.header(gateway.lastKnownRevision),
        remainingBytes,
        blob
      })
    )
  let { index } = fresh.value
  for (let offset = 0, fileBytes = 1; offset < fileBytes;) {
    while (reader.isStalled) yield* sleep('monotonic', stalledRetryMs)
    const chunk = yield* gateway.ask(call, 'read', 'snapshotPart', { index, offset })
    if (!chunk.ok) return fail(chunk.error)
    const { bytes } = chunk.value
    index = chunk.value.index // At offset 0, the member may return a newer snapshot than the one requested.
    fileBytes = chunk.value.fileBytes
    if (bytes.length === 0)
      return gateway.finish(call.id, { code: grpcCodes.dataLoss, text: `the snapshot at ${index} ends early` })
    hash.update(bytes)
    for (let at = 0; at < bytes.length; at += blobBytesMax) {
      const blob = bytes.subarray(at, at + blobBytesMax)
      offset += blob.length
      send(blob, fileBytes - offset)
    }
  }
  send(hash.digest(), 0)
  gateway.finish(call.id, { code: grpcCodes.ok, text: '' })
}
