// Makes a Node program follow a cluster's clock. It is loaded with `--import`, and does nothing unless KABUKI_CLOCK
// names a socket.
//
// lib/hosts/threads/control/connect-program-to-clock.ts describes the protocol.

import { subscribe } from 'node:diagnostics_channel'
import { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { connectToLocalSocket } from '../../runtime/platform/index.js'
import { dueTimes, moveClock, nowMs, realTime, replaceTimers } from './node-timers.js'

const commandBytes = 32
const dueTimesMax = 512
/** A request that has no response after this long is assumed to be a long poll or lost, and stops counting as work. */
const requestMsMax = 2_000
/** The names that `process.getActiveResourcesInfo` gives to work in progress. */
const activeWorkPattern = /^(Immediate|FSReq|Get\w+InfoReq|ConnectWrap|CloseReq)/

/** The real time at which each HTTP request without a response began. */
const requests = new Map<unknown, number>()
/**
 * For each open connection, its byte count when the clock was last moved, and the time since which that count has not
 * changed.
 */
const sockets = new Map<Socket, { bytes: number; sinceMs: number }>()
/** For each connection, when it first wrote after its last read, and how many bytes it had read by then. */
const writes = new Map<Socket, { readonly bytesRead: number; readonly atMs: number }>()
let closedTransfers = 0

const bytesOf = ({ bytesRead, bytesWritten }: Socket): number => bytesRead + (bytesWritten ?? 0)
const transferCount = (): number => [...sockets.keys()].reduce((sum, socket) => sum + bytesOf(socket), closedTransfers)

function watchNetwork(): void {
  const on = (name: string, handler: (request: unknown) => void): void =>
    subscribe(name, message => handler((message as { request: unknown }).request))
  for (const name of ['http.client.request.start', 'undici:request:create'])
    on(name, request => requests.set(request, realTime.nowMs()))
  for (const name of [
    'http.client.response.finish',
    'http.client.request.error',
    'undici:request:headers',
    'undici:request:error'
  ])
    on(name, request => requests.delete(request))
  // An upgraded request, such as an exec, has no response.
  on('http.client.request.start', request =>
    (request as NodeJS.EventEmitter).once('close', () => requests.delete(request))
  )
  const realConnect = Socket.prototype.connect
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
    sockets.set(this, { bytes: -1, sinceMs: 0 })
    this.once('close', () => {
      closedTransfers += bytesOf(this) + 1
      sockets.delete(this)
      writes.delete(this)
    })
    return Reflect.apply(realConnect, this, args)
  }
  const realWrite = Socket.prototype.write
  Socket.prototype.write = function (this: Socket, ...args: unknown[]) {
    const { bytesRead } = this
    if (sockets.has(this) && writes.get(this)?.bytesRead !== bytesRead)
      writes.set(this, { bytesRead, atMs: realTime.nowMs() })
    return Reflect.apply(realWrite, this, args)
  }
}

function isIdle(): boolean {
  for (const [request, startedMs] of requests) if (realTime.nowMs() - startedMs > requestMsMax) requests.delete(request)
  // In any protocol, a client that has written and has read nothing since is probably waiting for a response.
  for (const [socket, { bytesRead, atMs }] of writes)
    if (socket.bytesRead === bytesRead && realTime.nowMs() - atMs < requestMsMax) return false
  return requests.size === 0 && !process.getActiveResourcesInfo().some(name => activeWorkPattern.test(name))
}

/**
 * Emits the socket timeouts that are due. `socket.setTimeout` uses an internal timer of Node, which does not follow the
 * moved clock.
 */
function timeOutSockets(byMs: number): void {
  for (const [socket, seen] of sockets) {
    if (seen.bytes !== bytesOf(socket)) Object.assign(seen, { bytes: bytesOf(socket), sinceMs: nowMs() - byMs })
    if (!socket.timeout || nowMs() - seen.sinceMs < socket.timeout) continue
    seen.sinceMs = Number.POSITIVE_INFINITY
    socket.emit('timeout')
  }
}

async function handleCommand(command: Buffer): Promise<string> {
  const [kind, aheadMs = 0, byMs = 0, expected = 0] = [0, 8, 16, 24].map(at => Number(command.readBigInt64BE(at)))
  if (kind === 1) {
    if (expected >= 0 && !(expected === transferCount() && isIdle())) return 'busy'
    moveClock(aheadMs, byMs)
    timeOutSockets(byMs)
    return 'moved'
  }
  // Two turns of the event loop let the program read all data that has arrived.
  await nextTurn()
  await nextTurn()
  const now = nowMs()
  const deadlines = dueTimes().sort((a, b) => a - b)
  if (!isIdle() || deadlines.some(dueMs => dueMs <= now)) return 'busy'
  return ['idle', transferCount(), Math.floor(now), ...deadlines.slice(0, dueTimesMax).map(Math.ceil)].join(' ')
}

/** Resolves once the program has received the cluster's time, or if no cluster listens on the socket. */
async function followClusterClock(path: string): Promise<void> {
  const cluster = await connectToLocalSocket(path).catch(() => undefined)
  if (cluster === undefined) return
  replaceTimers()
  watchNetwork()
  let received = Buffer.alloc(0)
  let queue: Promise<unknown> = Promise.resolve()
  return new Promise(resolve => {
    cluster.on('error', () => undefined).on('close', () => resolve(moveClock(0, 0)))
    cluster.on('data', (bytes: Buffer) => {
      for (
        received = Buffer.concat([received, bytes]);
        received.length >= commandBytes;
        received = received.subarray(commandBytes)
      ) {
        const command = received
        queue = queue.then(async () => {
          cluster.unref().write(`${await handleCommand(command)}\n`)
          resolve()
        })
      }
    })
  })
}

if (process.env.KABUKI_CLOCK) await followClusterClock(process.env.KABUKI_CLOCK)
