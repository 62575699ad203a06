// Implements the gRPC health port. Each check opens its own connection through the cluster's network.

import type { Socket } from 'node:net'
import {
  type Actor,
  type AnyActor,
  type DeferredReply,
  machineOf,
  type Rejection,
  reject
} from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { PortLoader } from '../../../runtime/threads/index.js'
import { type CallResult, Channel } from '../../grpc/client/index.js'
import { grpcCodes } from '../../grpc/index.js'
import { Network } from '../../network/index.js'
import { type GrpcHealthProtocol, type GrpcHealthQuery, type GrpcHealthResponse, grpcChecksMax } from '../index.js'

/** The messages that the port sends to itself when a check completes. */
interface GrpcHealthEvents {
  checked(check: {
    readonly deferredReply: DeferredReply<GrpcHealthResponse>
    readonly outcome: GrpcHealthResponse | Rejection
  }): void
}

const responseBytesMax = 64 << 10
const method = '/grpc.health.v1.Health/Check'

export const loadGrpcHealth: PortLoader = async () => services => (owner, post) => {
  const network = new Network(services)
  const sockets = new Set<Socket>()
  const port: Actor<GrpcHealthProtocol & GrpcHealthEvents, undefined, undefined> = {
    name: 'grpc-health',
    mailboxMax: 4 * grpcChecksMax,
    init: () => undefined,
    on: {
      check(ctx, _state, query) {
        if (sockets.size >= grpcChecksMax) return reject('overloaded', `${grpcChecksMax} checks are under way`)
        const deferredReply = ctx.defer()
        const { from, timeoutMs } = query
        const deadlineMs = performance.now() + timeoutMs
        const socket = network.connect(query, from, machineOf(owner), timeoutMs, error => {
          const done = (outcome: GrpcHealthResponse | Rejection): void => {
            if (!sockets.delete(socket)) return // The port was closed, or a result was already posted.
            socket.destroy()
            post('checked', { deferredReply, outcome })
          }
          if (error !== undefined) done(reject('unreachable', error.message))
          else check(socket, query, Math.max(1, deadlineMs - performance.now()), done)
        })
        sockets.add(socket)
        return deferredReply
      },
      checked: (ctx, _state, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome)
    },
    stopping() {
      for (const socket of sockets) socket.destroy()
      sockets.clear()
    }
  }
  return port as unknown as AnyActor
}

function check(
  socket: Socket,
  query: GrpcHealthQuery,
  timeoutMs: number,
  done: (outcome: GrpcHealthResponse | Rejection) => void
): void {
  const channel = new Channel(`http://${joinHostPort(query.address, query.port)}`, () => socket)
  const request = {
    method,
    message: encodeRequest(query.service),
    responseBytesMax,
    timeoutMs,
    metadata: { 'user-agent': query.userAgent ?? 'kube-probe' }
  }
  channel.unary(request, (result, response) => done(outcomeOf(result, response)))
}

/** Encodes a protobuf HealthCheckRequest, whose only field is `string service = 1`. */
function encodeRequest(service: string): Uint8Array {
  const name = Buffer.from(service)
  const length: number[] = []
  for (let rest = name.length; rest > 0; rest >>>= 7) length.push((rest & 127) + (rest > 127 ? 128 : 0))
  return name.length === 0 ? name : Buffer.concat([Buffer.of(10, ...length), name])
}

/**
 * Decodes `response` as a protobuf HealthCheckResponse, whose only field is `ServingStatus status = 1`. A missing
 * status is 0.
 */
function outcomeOf(
  { by, code, text, httpStatus }: CallResult,
  response: Uint8Array | undefined
): GrpcHealthResponse | Rejection {
  // The server knows the deadline too, and may notice it first.
  if (code === grpcCodes.deadlineExceeded) return reject('timeout', 'no answer')
  if (by === 'server') return { code, text, status: response?.[0] === 8 ? (response[1] ?? 0) : 0 }
  if (httpStatus === undefined) return reject('unreachable', text)
  // The response has no gRPC status. Like grpc-go, we treat HTTP 404 as an unimplemented method.
  const unexpected = `unexpected HTTP status code received from server: ${httpStatus}`
  return { code: httpStatus === 404 ? grpcCodes.unimplemented : grpcCodes.unknown, text: unexpected, status: 0 }
}
