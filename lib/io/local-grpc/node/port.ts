// local-grpc: the real implementation: HTTP/2 on a Unix socket, a connection for each program, made when it is first needed and again when it broke,
// or when another program has made its socket in that place.

import { type BigIntStats, readdirSync, statSync } from 'node:fs'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants, type IncomingHttpHeaders } from 'node:http2'
import { connect as dial } from 'node:net'
import { join } from 'node:path'
import { type Actor, type AnyActor, type Later, type PortFactory, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { frameHeaderBytes, writeFrameHeader } from '../../grpc/index.js'
import { type LocalGrpcCall, type LocalGrpcProtocol, type LocalSocket, localAnswerBytesMax } from '../index.js'
import { FollowedCalls, type FollowedEvents } from './followed-calls.js'
import { failed, refusalOf } from './status.js'

interface Events {
  answered(answer: { readonly later: Later<Uint8Array>; readonly outcome: Outcome }): void
}

type Outcome = Uint8Array | Refusal
type Sessions = Map<string, { readonly session: ClientHttp2Session; readonly file: string | undefined }>

const retryMs = 50
const socketsMax = 64
const depthMax = 4 // Of directories that are searched for sockets.

export const localGrpc = (): PortFactory => (_owner, post) => {
  const followed = new FollowedCalls(post)
  const port: Actor<LocalGrpcProtocol & Events & FollowedEvents, undefined, Sessions> = {
    name: 'local-grpc',
    guarded: true,
    init: () => new Map(),
    on: {
      call(ctx, sessions, call) {
        if (!sessions.has(call.socket) && sessions.size >= socketsMax) return refuse('overloaded', `${socketsMax} programs are asked`)
        const later = ctx.defer()
        const done = (outcome: Outcome): void => post('answered', { later, outcome })
        attempt(sessions, call, performance.now() + call.timeoutMs, done)
        return later
      },
      follow(ctx, sessions, call) {
        if (!sessions.has(call.socket) && sessions.size >= socketsMax) return refuse('overloaded', `${socketsMax} programs are asked`)
        const sink = ctx.stream()
        followed.begin(sink, requested(sessionOf(sessions, call.socket), call))
        return sink
      },
      received: (_ctx, _sessions, event) => followed.received(event),
      finished: (_ctx, _sessions, event) => followed.finished(event),
      answered: (ctx, _sessions, { later, outcome }) => ctx.answer(later, outcome),
      sockets(_ctx, _sessions, { directory }) {
        try {
          return socketsIn(directory)
        } catch (error) {
          return refuse('not found', String(error))
        }
      }
    },
    sink: (_ctx, _sessions, sink, event) => followed.told(sink, event),
    stopping(_ctx, sessions) {
      for (const { session } of sessions.values()) session.destroy()
    }
  }
  return port as AnyActor
}

function socketsIn(directory: string): readonly LocalSocket[] {
  const found: (LocalSocket & { readonly madeMs: number })[] = []
  for (const path of socketPaths(directory, depthMax)) {
    const stats = statsOf(path)
    const file = fileOf(stats)
    if (file !== undefined) found.push({ path, file, madeMs: Number(stats?.mtimeMs) })
    if (found.length === socketsMax) break
  }
  return found.sort((a, b) => a.madeMs - b.madeMs).map(({ path, file }) => ({ path, file }))
}

function* socketPaths(directory: string, depth: number): Generator<string> {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.name.startsWith('.')) continue
    const path = join(directory, entry.name)
    if (entry.isSocket()) yield path
    try {
      if (entry.isDirectory() && depth > 1) yield* socketPaths(path, depth - 1)
    } catch {
      // A directory that went or is closed hides no other's sockets.
    }
  }
}

function statsOf(path: string): BigIntStats | undefined {
  try {
    return statSync(path, { bigint: true, throwIfNoEntry: false })
  } catch {
    return undefined
  }
}

/** Filesystems give the number of a removed file to the next, so the time of its making is a part of it. */
const fileOf = (stats: BigIntStats | undefined): string | undefined => stats && `${stats.ino} ${stats.mtimeNs}`

/** Until there is a connection, and no longer than there is time. */
function attempt(sessions: Sessions, call: LocalGrpcCall, deadlineMs: number, done: (outcome: Outcome) => void): void {
  const session = sessionOf(sessions, call.socket)
  const leftMs = deadlineMs - performance.now()
  let isOver = false
  let stream: ClientHttp2Stream | undefined
  const finish = (next: () => void): void => {
    if (isOver) return
    isOver = true
    clearTimeout(late)
    session.off('close', closed)
    next()
  }
  const tooLate = (): void => {
    finish(() => done(failed('deadlineExceeded', 'context deadline exceeded')))
    stream?.close(constants.NGHTTP2_CANCEL)
  }
  const late = setTimeout(tooLate, Math.max(0, leftMs))
  const closed = (): void => finish(() => void setTimeout(() => attempt(sessions, call, deadlineMs, done), retryMs))
  const send = (): void => {
    session.off('close', closed)
    stream = exchange(session, call, leftMs, outcome => finish(() => done(outcome)))
  }
  session.once('close', closed)
  if (session.connecting) session.once('connect', send)
  else send()
}

function sessionOf(sessions: Sessions, socket: string): ClientHttp2Session {
  const known = sessions.get(socket)
  const file = socket.startsWith('@') ? undefined : fileOf(statsOf(socket))
  const isReplaced = file !== undefined && file !== known?.file
  if (known !== undefined && !isReplaced && !known.session.closed && !known.session.destroyed) return known.session
  known?.session.close() // Calls that are under way go on.
  const path = socket.replace(/^@/, '\0')
  const session = connect('http://localhost', { createConnection: () => dial({ path }) })
  session.on('error', () => undefined) // `close` follows.
  session.once('close', () => {
    if (sessions.get(socket)?.session === session) sessions.delete(socket)
  })
  session.unref()
  sessions.set(socket, { session, file })
  return session
}

/** `leftMs`: absent: it has no deadline. */
function requested(session: ClientHttp2Session, call: Pick<LocalGrpcCall, 'method' | 'message'>, leftMs?: number): ClientHttp2Stream {
  const frame = new Uint8Array(frameHeaderBytes + call.message.length)
  frame.set(call.message, frameHeaderBytes)
  writeFrameHeader(frame)
  const headers = { ':method': 'POST', ':path': call.method, 'content-type': 'application/grpc', te: 'trailers' }
  const timeout = leftMs === undefined ? {} : { 'grpc-timeout': `${Math.max(1, Math.floor(leftMs))}m` }
  return session.request({ ...headers, ...timeout }).end(frame)
}

function exchange(session: ClientHttp2Session, call: LocalGrpcCall, leftMs: number, done: (outcome: Outcome) => void): ClientHttp2Stream {
  const stream = requested(session, call, leftMs)
  const pieces: Uint8Array[] = []
  let bytes = 0
  let status: IncomingHttpHeaders = {}
  stream.on('response', head => (status = head)) // One that has nothing else to say has its status there.
  stream.on('trailers', trailers => (status = trailers))
  stream.on('data', (piece: Uint8Array) => {
    bytes += piece.length
    if (bytes <= localAnswerBytesMax) pieces.push(piece)
    else stream.close(constants.NGHTTP2_CANCEL)
  })
  stream.on('error', () => undefined)
  stream.on('close', () => done(outcomeOf(status, Buffer.concat(pieces), bytes)))
  return stream
}

function outcomeOf(status: IncomingHttpHeaders, body: Buffer, bytes: number): Outcome {
  if (bytes > localAnswerBytesMax)
    return failed('resourceExhausted', `grpc: received message larger than max (${bytes} vs. ${localAnswerBytesMax})`)
  const refusal = refusalOf(status)
  if (refusal !== undefined) return refusal
  const length = body.length < frameHeaderBytes ? -1 : body.readUInt32BE(1)
  if (body[0] !== 0 || length !== body.length - frameHeaderBytes) return failed('internal', 'the answer is no message of gRPC')
  return new Uint8Array(body.subarray(frameHeaderBytes))
}
