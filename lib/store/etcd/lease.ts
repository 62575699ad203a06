// Implements etcd's Lease service: LeaseGrant, LeaseRevoke, LeaseTimeToLive, LeaseLeases and the LeaseKeepAlive stream.
//
// Lease IDs are positive and have at most 53 bits, whereas etcd's have 63. A request to grant a larger ID is rejected.

import type { GrpcCall } from '../../io/grpc/index.js'
import { grpcCodes } from '../../io/grpc/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { etcdErrors, grpcStatusOf } from './errors.js'
import type { Gateway } from './gateway.js'
import { type OpenStream, RpcError, type StreamHandler, toRpcError, type UnaryHandler } from './method-handler.js'
import { SerialQueue } from './serial-queue.js'

const isLeaseId = (id: number): boolean => id > 0 && Number.isSafeInteger(id)
const unknownLease = new RpcError(etcdErrors.leaseNotFound)
const idTooLong = new RpcError({
  code: grpcCodes.invalidArgument,
  text: 'a lease ID must be a positive number of at most 53 bits, or 0 to let the server choose'
})

export const leaseService: Readonly<Record<string, UnaryHandler>> = {
  *LeaseGrant(gateway, { ID, TTL }: { ID: number; TTL: number }, call) {
    if (ID !== 0 && !isLeaseId(ID)) return idTooLong
    const response = yield* gateway.ask(call, 'write', 'grantLease', { id: ID, ttlSeconds: TTL })
    if (!response.ok) return toRpcError(response.error)
    const { id, ttlSeconds, revision } = response.value
    return { header: gateway.header(revision), ID: id, TTL: ttlSeconds }
  },
  *LeaseRevoke(gateway, { ID }: { ID: number }, call) {
    if (!isLeaseId(ID)) return unknownLease
    const response = yield* gateway.ask(call, 'write', 'revokeLease', { id: ID })
    return response.ok ? { header: gateway.header(response.value.revision) } : toRpcError(response.error)
  },
  *LeaseTimeToLive(gateway, { ID, keys }: { ID: number; keys: boolean | string }, call) {
    const notFound = { ID, TTL: -1 } // As in etcd, an unknown lease is reported with a TTL of -1 instead of an error.
    if (!isLeaseId(ID)) return { header: gateway.header(gateway.lastKnownRevision), ...notFound }
    const response = yield* gateway.ask(call, 'read', 'lease', { id: ID, keys: keys === true })
    if (!response.ok) {
      if (response.error.code !== 'lease not found') return toRpcError(response.error)
      return { header: gateway.header(gateway.lastKnownRevision), ...notFound }
    }
    const { grantedTtlSeconds, remainingTtlSeconds, keys: attachedKeys, revision } = response.value
    return {
      header: gateway.header(revision),
      ID,
      TTL: remainingTtlSeconds,
      grantedTTL: grantedTtlSeconds,
      keys: attachedKeys
    }
  },
  *LeaseLeases(gateway, _request: object, call) {
    const response = yield* gateway.ask(call, 'read', 'leases')
    if (!response.ok) return toRpcError(response.error)
    return { header: gateway.header(response.value.revision), leases: response.value.ids.map(ID => ({ ID })) }
  }
}

/** Responses are sent in the order of the requests. */
export const serveKeepAlive: StreamHandler = (gateway, call): OpenStream => {
  const queue: SerialQueue<{ ID: number }> = new SerialQueue<{ ID: number }>(
    gateway.ctx,
    ({ ID }) => keepAliveOnce(gateway, call, ID, queue),
    {
      onOverflow: () => gateway.finish(call.id, etcdErrors.tooManyRequests),
      onDone: () => gateway.finish(call.id, { code: grpcCodes.ok, text: '' })
    }
  )
  return {
    message: message => queue.add(message),
    halfClosed: () => queue.end(),
    closed: () => queue.cancel(),
    // No backpressure is needed, because each request gets one equally small response.
    stalled: () => undefined,
    drained: () => undefined
  }
}

function* keepAliveOnce(gateway: Gateway, call: GrpcCall, ID: number, queue: SerialQueue<{ ID: number }>): Flow<void> {
  let TTL = 0
  let revision = gateway.lastKnownRevision
  if (isLeaseId(ID)) {
    const response = yield* gateway.ask(call, 'write', 'keepAliveLease', { id: ID })
    if (response.ok) {
      TTL = response.value.ttlSeconds
      revision = response.value.revision
    } else if (response.error.code !== 'lease not found') {
      queue.stop()
      return gateway.finish(call.id, grpcStatusOf(response.error))
    }
  }
  gateway.send(
    [call.id],
    gateway.frame('etcdserverpb.LeaseKeepAliveResponse', { header: gateway.header(revision), ID, TTL })
  )
}
