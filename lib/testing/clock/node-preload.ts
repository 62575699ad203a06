// Makes a Node program follow a cluster's clock. It is loaded with `--import`, and does nothing unless KABUKI_CLOCK names a socket.
//
// lib/cluster/control/follower.ts describes the protocol.

import { subscribe } from 'node:diagnostics_channel'
import { connect, Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { dueTimes, move, nowMs, real, replaceTimers } from './node-timers.js'

const commandBytes = 32
const duesMax = 512
/** A request that has no response after this long is assumed to be a long poll or lost, and stops counting as work. */
const requestMsMax = 2_000
/** The names that `process.getActiveResourcesInfo` gives to work in progress. */
const work = /^(Immediate|FSReq|Get\w+InfoReq|ConnectWrap|CloseReq)/

/** The real time at which each HTTP request without a response began. */
const requests = new Map<unknown, number>()
/** For each open connection, its byte count when the clock was last moved, and the time since which that count has not changed. */
const sockets = new Map<Socket, { bytes: number; sinceMs: number }>()
let closedTransfers = 0

const bytesOf = ({ bytesRead, bytesWritten }: Socket): number => bytesRead + (bytesWritten ?? 0)
const transfers = (): number => [...sockets.keys()].reduce((sum, socket) => sum + bytesOf(socket), closedTransfers)

function watchNetwork(): void {
  const on = (name: string, act: (request: unknown) => void): void =>
    subscribe(name, message => act((message as { request: unknown }).request))
  for (const name of ['http.client.request.start', 'undici:request:create']) on(name, request => requests.set(request, real.nowMs()))
  for (const name of ['http.client.response.finish', 'http.client.request.error', 'undici:request:headers', 'undici:request:error'])
    on(name, request => requests.delete(request))
  const realConnect = Socket.prototype.connect
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
    sockets.set(this, { bytes: -1, sinceMs: 0 })
    this.once('close', () => {
      closedTransfers += bytesOf(this) + 1
      sockets.delete(this)
    })
    return Reflect.apply(realConnect, this, args)
  }
}

function isIdle(): boolean {
  for (const [request, beganMs] of requests) if (real.nowMs() - beganMs > requestMsMax) requests.delete(request)
  return requests.size === 0 && !process.getActiveResourcesInfo().some(name => work.test(name))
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

async function obey(command: Buffer): Promise<string> {
  const [kind, aheadMs = 0, byMs = 0, expected = 0] = [0, 8, 16, 24].map(at => Number(command.readBigInt64BE(at)))
  if (kind === 1) {
    if (expected >= 0 && !(expected === transfers() && isIdle())) return 'busy'
    move(aheadMs, byMs)
    timeOutSockets(byMs)
    return 'moved'
  }
  // Two turns of the event loop let the program read all data that has arrived.
  await nextTurn()
  await nextTurn()
  const now = nowMs()
  const dues = dueTimes().sort((a, b) => a - b)
  if (!isIdle() || dues.some(dueMs => dueMs <= now)) return 'busy'
  return ['idle', transfers(), Math.floor(now), ...dues.slice(0, duesMax).map(Math.ceil)].join(' ')
}

/** Resolves once the program has received the cluster's time, or if no cluster listens on the socket. */
function follow(path: string): Promise<void> {
  const cluster = connect(path)
  replaceTimers()
  watchNetwork()
  let received = Buffer.alloc(0)
  let turn: Promise<unknown> = Promise.resolve()
  return new Promise(resolve => {
    cluster.on('error', () => undefined).on('close', () => resolve(move(0, 0)))
    cluster.on('data', bytes => {
      for (received = Buffer.concat([received, bytes]); received.length >= commandBytes; received = received.subarray(commandBytes)) {
        const command = received
        turn = turn.then(async () => {
          cluster.unref().write(`${await obey(command)}\n`)
          resolve()
        })
      }
    })
  })
}

if (process.env.KABUKI_CLOCK) await follow(process.env.KABUKI_CLOCK)
