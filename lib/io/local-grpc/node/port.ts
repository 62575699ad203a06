// Implements the local gRPC port with HTTP/2 over Unix sockets. It connects to each plugin on first use, and reconnects
// if the connection breaks or the socket file is replaced.

import { type BigIntStats, readdirSync, statSync } from 'node:fs'
import { connect as dial } from 'node:net'
import { join } from 'node:path'
import {
  type Actor,
  type AnyActor,
  type DeferredReply,
  type PortFactory,
  type Rejection,
  reject
} from '../../../runtime/actor/index.js'
import { type CallResult, Channel, type ResponseStreamEvents, ResponseStreams } from '../../grpc/client/index.js'
import { grpcCodeName, grpcCodes } from '../../grpc/index.js'
import { type LocalGrpcProtocol, type LocalSocket, localResponseBytesMax } from '../index.js'

interface LocalGrpcEvents extends ResponseStreamEvents {
  answered(response: {
    readonly deferredReply: DeferredReply<Uint8Array>
    readonly outcome: Uint8Array | Rejection
  }): void
}

/** The channels by socket path. `file` identifies the socket file as of the last call. */
type PluginChannels = Map<string, { readonly channel: Channel; file: string | undefined }>

const socketsMax = 64
const depthMax = 4 // How many directory levels are searched for sockets.

export const createLocalGrpcPort = (): PortFactory => (_owner, post) => {
  const streams = new ResponseStreams(post, toRejection)
  const port: Actor<LocalGrpcProtocol & LocalGrpcEvents, undefined, PluginChannels> = {
    name: 'local-grpc',
    guarded: true,
    init: () => new Map(),
    on: {
      call(ctx, plugins, { socket, method, message, timeoutMs }) {
        const channel = channelOf(plugins, socket)
        if (channel === undefined) return reject('overloaded', `${socketsMax} programs are asked`)
        const deferredReply = ctx.defer()
        channel.unary(
          { method, message, responseBytesMax: localResponseBytesMax, timeoutMs, waitsForReady: true },
          (result, response) => {
            const outcome =
              response === undefined
                ? rpcRejection(grpcCodes.internal, 'the answer is no message of gRPC')
                : new Uint8Array(response)
            post('answered', { deferredReply, outcome: toRejection(result) ?? outcome })
          }
        )
        return deferredReply
      },
      follow(ctx, plugins, { socket, method, message }) {
        const channel = channelOf(plugins, socket)
        if (channel === undefined) return reject('overloaded', `${socketsMax} programs are asked`)
        return streams.start(ctx.stream(), channel, { method, message, responseBytesMax: localResponseBytesMax })
      },
      received: (_ctx, _plugins, { sink }) => streams.flush(sink),
      answered: (ctx, _plugins, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome),
      sockets(_ctx, _plugins, { directory }) {
        try {
          return socketsIn(directory)
        } catch (error) {
          return reject('not found', String(error))
        }
      }
    },
    sink: (_ctx, _plugins, sink, event) => streams.handleSinkEvent(sink, event),
    stopping(_ctx, plugins) {
      for (const { channel } of plugins.values()) channel.disconnect({ now: true })
    }
  }
  return port as AnyActor
}

function socketsIn(directory: string): readonly LocalSocket[] {
  const found: (LocalSocket & { readonly createdMs: number })[] = []
  for (const path of socketPaths(directory, depthMax)) {
    const stats = statsOf(path)
    const file = fileIdOf(stats)
    if (file !== undefined) found.push({ path, file, createdMs: Number(stats?.mtimeMs) })
    if (found.length === socketsMax) break
  }
  return found.sort((a, b) => a.createdMs - b.createdMs).map(({ path, file }) => ({ path, file }))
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
const fileIdOf = (stats: BigIntStats | undefined): string | undefined => stats && `${stats.ino} ${stats.mtimeNs}`

/** Returns undefined if the limit on channels is reached. */
function channelOf(plugins: PluginChannels, socket: string): Channel | undefined {
  const file = socket.startsWith('@') ? undefined : fileIdOf(statsOf(socket))
  const existing = plugins.get(socket)
  if (existing !== undefined) {
    if (file !== undefined && file !== existing.file) existing.channel.disconnect()
    existing.file = file ?? existing.file
    return existing.channel
  }
  for (const [other, { channel }] of plugins)
    if (channel.activeCalls === 0 && channel.state !== 'ready') plugins.delete(other)
  if (plugins.size >= socketsMax) return undefined
  const channel = new Channel('http://localhost', () => dial({ path: socket.replace(/^@/, '\0') }))
  plugins.set(socket, { channel, file })
  return channel
}

/** Converts a failed call to a rejection with the message of Go's client. Returns undefined on success. */
const toRejection = ({ by, code, text }: CallResult): Rejection | undefined =>
  code === grpcCodes.ok ? undefined : rpcRejection(code, by === 'connection' ? 'error reading from server: EOF' : text)

function rpcRejection(code: number, text: string): Rejection {
  const name = grpcCodeName(code) ?? `code(${code})`
  return reject('rpc', `rpc error: code = ${name.charAt(0).toUpperCase()}${name.slice(1)} desc = ${text}`)
}
