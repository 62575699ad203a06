// Implements the local gRPC port with HTTP/2 over Unix sockets. It connects to each plugin on first use, and reconnects
// if the connection breaks or the socket file is replaced.

import { type BigIntStats, readdirSync, statSync } from 'node:fs'
import { connect as dial } from 'node:net'
import { join } from 'node:path'
import { type Actor, type AnyActor, type Later, type PortFactory, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { type AnswerNotices, AnswerStreams, Channel, type Ending } from '../../grpc/client/index.js'
import { grpcCodeName, grpcCodes } from '../../grpc/index.js'
import { type LocalGrpcProtocol, type LocalSocket, localAnswerBytesMax } from '../index.js'

interface Notices extends AnswerNotices {
  answered(answer: { readonly later: Later<Uint8Array>; readonly outcome: Uint8Array | Refusal }): void
}

/** The channels by socket path. `file` identifies the socket file as of the last call. */
type Programs = Map<string, { readonly channel: Channel; file: string | undefined }>

const socketsMax = 64
const depthMax = 4 // How many directory levels are searched for sockets.

export const localGrpc = (): PortFactory => (_owner, post) => {
  const streams = new AnswerStreams(post, refusalOf)
  const port: Actor<LocalGrpcProtocol & Notices, undefined, Programs> = {
    name: 'local-grpc',
    guarded: true,
    init: () => new Map(),
    on: {
      call(ctx, programs, { socket, method, message, timeoutMs }) {
        const channel = channelOf(programs, socket)
        if (channel === undefined) return refuse('overloaded', `${socketsMax} programs are asked`)
        const later = ctx.defer()
        channel.unary({ method, message, answerBytesMax: localAnswerBytesMax, timeoutMs, waitsForReady: true }, (ending, answer) => {
          const outcome = answer === undefined ? failed(grpcCodes.internal, 'the answer is no message of gRPC') : new Uint8Array(answer)
          post('answered', { later, outcome: refusalOf(ending) ?? outcome })
        })
        return later
      },
      follow(ctx, programs, { socket, method, message }) {
        const channel = channelOf(programs, socket)
        if (channel === undefined) return refuse('overloaded', `${socketsMax} programs are asked`)
        return streams.begin(ctx.stream(), channel, { method, message, answerBytesMax: localAnswerBytesMax })
      },
      received: (_ctx, _programs, { sink }) => streams.flush(sink),
      answered: (ctx, _programs, { later, outcome }) => ctx.answer(later, outcome),
      sockets(_ctx, _programs, { directory }) {
        try {
          return socketsIn(directory)
        } catch (error) {
          return refuse('not found', String(error))
        }
      }
    },
    sink: (_ctx, _programs, sink, event) => streams.told(sink, event),
    stopping(_ctx, programs) {
      for (const { channel } of programs.values()) channel.disconnect({ now: true })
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
      // Skip a directory that was removed or is unreadable, and keep searching the others.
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

/** The id includes the modification time, because file systems reuse inode numbers. */
const fileOf = (stats: BigIntStats | undefined): string | undefined => stats && `${stats.ino} ${stats.mtimeNs}`

/** Returns undefined if the limit on channels is reached. */
function channelOf(programs: Programs, socket: string): Channel | undefined {
  const file = socket.startsWith('@') ? undefined : fileOf(statsOf(socket))
  const known = programs.get(socket)
  if (known !== undefined) {
    if (file !== undefined && file !== known.file) known.channel.disconnect()
    known.file = file ?? known.file
    return known.channel
  }
  for (const [other, { channel }] of programs) if (channel.calls === 0 && channel.state !== 'ready') programs.delete(other)
  if (programs.size >= socketsMax) return undefined
  const channel = new Channel('http://localhost', () => dial({ path: socket.replace(/^@/, '\0') }))
  programs.set(socket, { channel, file })
  return channel
}

/** Converts a failed call to a rejection with the message of Go's client. Returns undefined on success. */
const refusalOf = ({ by, code, text }: Ending): Refusal | undefined =>
  code === grpcCodes.ok ? undefined : failed(code, by === 'connection' ? 'error reading from server: EOF' : text)

function failed(code: number, text: string): Refusal {
  const name = grpcCodeName(code) ?? `code(${code})`
  return refuse('rpc', `rpc error: code = ${name.charAt(0).toUpperCase()}${name.slice(1)} desc = ${text}`)
}
