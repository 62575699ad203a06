// grpc-health: the real implementation, on node:http2, which is loaded for the first check. See lib/io/grpc-health/protocol.ts.

import type { ClientHttp2Session, IncomingHttpHeaders } from 'node:http2'
import type { Socket } from 'node:net'
import { type Actor, type AnyActor, type Later, machineOf, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { PortLoader } from '../../../runtime/threads/index.js'
import { frameHeaderBytes, grpcCodes, writeFrameHeader } from '../../grpc/index.js'
import { Network } from '../../network/index.js'
import { type GrpcHealthAnswer, type GrpcHealthProtocol, type GrpcHealthQuery, grpcChecksMax } from '../index.js'

/** What checks bring back, as a message of the port to itself. */
interface Notices {
  checked(check: { readonly later: Later<GrpcHealthAnswer>; readonly outcome: GrpcHealthAnswer | Refusal }): void
}

const answerBytesMax = 64 << 10
const method = '/grpc.health.v1.Health/Check'

export const loadGrpcHealth: PortLoader = async () => services => (owner, post) => {
  const network = new Network(services)
  const sockets = new Set<Socket>()
  const port: Actor<GrpcHealthProtocol & Notices, undefined, undefined> = {
    name: 'grpc-health',
    mailboxMax: 4 * grpcChecksMax,
    init: () => undefined,
    on: {
      check(ctx, _state, query) {
        if (sockets.size >= grpcChecksMax) return refuse('overloaded', `${grpcChecksMax} checks are under way`)
        const later = ctx.defer()
        const { from, timeoutMs } = query
        const deadlineMs = performance.now() + timeoutMs
        const socket = network.connect(query, from, machineOf(owner), timeoutMs, error => {
          const done = (outcome: GrpcHealthAnswer | Refusal): void => {
            if (!sockets.delete(socket)) return // The port was closed, or an answer is on its way.
            socket.destroy()
            post('checked', { later, outcome })
          }
          if (error !== undefined) done(refuse('unreachable', error.message))
          else void check(socket, query, Math.max(1, deadlineMs - performance.now()), done)
        })
        sockets.add(socket)
        return later
      },
      checked: (ctx, _state, { later, outcome }) => ctx.answer(later, outcome)
    },
    stopping() {
      for (const socket of sockets) socket.destroy()
      sockets.clear()
    }
  }
  return port as unknown as AnyActor
}

async function check(
  socket: Socket,
  { address, port, service }: GrpcHealthQuery,
  timeoutMs: number,
  done: (outcome: GrpcHealthAnswer | Refusal) => void
): Promise<void> {
  const timer = setTimeout(() => done(refuse('timeout', 'no answer')), timeoutMs)
  const finish = (outcome: GrpcHealthAnswer | Refusal): void => {
    clearTimeout(timer)
    done(outcome)
  }
  const { connect } = await import('node:http2')
  const session: ClientHttp2Session = connect(`http://${joinHostPort(address, port)}`, { createConnection: () => socket })
  session.on('error', error => finish(refuse('unreachable', error.message)))
  const stream = session.request({
    ':method': 'POST',
    ':path': method,
    'content-type': 'application/grpc',
    'user-agent': 'kube-probe/1.34',
    te: 'trailers',
    'grpc-timeout': `${Math.ceil(timeoutMs)}m`
  })
  const chunks: Buffer[] = []
  let bytes = 0
  let headers: IncomingHttpHeaders = {}
  stream.on('response', head => {
    headers = head
  })
  stream.on('trailers', trailers => {
    headers = { ...headers, ...trailers }
  })
  stream.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    if (bytes <= answerBytesMax) chunks.push(chunk)
    else stream.close()
  })
  stream.on('error', error => finish(refuse('unreachable', error.message)))
  stream.on('close', () => finish(answerOf(headers, Buffer.concat(chunks))))
  stream.end(framed(service))
}

/** HealthCheckRequest: `string service = 1`. */
function framed(service: string): Uint8Array {
  const name = Buffer.from(service)
  const length: number[] = []
  for (let rest = name.length; length.length === 0 || rest > 0; rest = Math.floor(rest / 128))
    length.push((rest % 128) + (rest > 127 ? 128 : 0))
  const field = name.length === 0 ? [] : [10, ...length]
  const frame = new Uint8Array(frameHeaderBytes + field.length + name.length)
  frame.set(field, frameHeaderBytes)
  frame.set(name, frameHeaderBytes + field.length)
  writeFrameHeader(frame)
  return frame
}

/** The status is in the trailers, or in the head of an answer that has nothing else. */
function answerOf(headers: IncomingHttpHeaders, body: Buffer): GrpcHealthAnswer {
  const code = headers['grpc-status']
  const text = headers['grpc-message']
  if (code === undefined) {
    // As grpc-go reads the status of HTTP where gRPC's is missing: 404 is a method that is not there.
    const http = headers[':status']
    const unexpected = `unexpected HTTP status code received from server: ${http}`
    return { code: Number(http) === 404 ? grpcCodes.unimplemented : grpcCodes.unknown, text: unexpected, status: 0 }
  }
  return { code: Number(code), text: text === undefined ? '' : plain(String(text)), status: statusOf(body.subarray(frameHeaderBytes)) }
}

/** HealthCheckResponse: `ServingStatus status = 1`. What is not there is 0. */
const statusOf = (message: Uint8Array): number => (message[0] === 8 ? (message[1] ?? 0) : 0)

function plain(encoded: string): string {
  try {
    return decodeURIComponent(encoded)
  } catch {
    return encoded
  }
}
