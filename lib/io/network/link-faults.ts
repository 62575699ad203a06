// Applies the injected faults of a link between two machines to the connections and datagrams that cross it.
//
// The connecting side applies the faults of both directions, unless it is another process. A socket is left untouched
// until a fault affects it. As in real TCP, duplication and reordering are invisible, and packet loss becomes a delay.
// Bytes arrive complete and in order, or the connection ends.

import type * as net from 'node:net'
import {
  dropsAllTraffic,
  type LinkCondition,
  randomDeliveries,
  randomSegmentDelayMs
} from '../../runtime/actor/index.js'
import { DelayQueue, type PortServices } from '../../runtime/threads/index.js'

/** The conditions of the link from the connecting side to its peer, and of the link back. */
export interface RouteConditions {
  readonly out: LinkCondition
  readonly back: LinkCondition
}

/** Bytes in flight per direction of a connection before the sender has to wait. */
const windowBytes = 1 << 20
/** Smaller chunks count as this size, which bounds the number of chunks in flight. */
const chunkBytesMin = 64
/** Without acknowledgements, TCP sends at most ten segments (RFC 6928). */
const unacknowledgedBytesMax = 14_600
/** The limit on delayed datagrams per thread. Further datagrams are dropped. */
const datagramsMax = 1 << 14

const healthyRoute: RouteConditions = { out: {}, back: {} }
let delayedDatagrams = 0

const segmentDelayMs = (link: LinkCondition): number => randomSegmentDelayMs(link, Math.random)

/**
 * Calls `deliver` when the datagram has crossed the link. It is never called for a lost datagram, and twice for a
 * duplicated one.
 */
export function applyFaultsToDatagram(link: LinkCondition | undefined, deliver: () => void): void {
  if (link === undefined) return deliver()
  for (const { delayMs } of randomDeliveries(link, Math.random)) {
    if (delayedDatagrams >= datagramsMax) return
    delayedDatagrams++
    const arrived = (): void => {
      delayedDatagrams--
      deliver()
    }
    setTimeout(arrived, Math.min(delayMs, 2 ** 31 - 1)).unref()
  }
}

/**
 * Applies the route's current and future faults to a socket that is about to connect. Returns the delay of its
 * handshake.
 */
export function applyFaultsToOutgoing(
  socket: net.Socket,
  currentRoute: () => RouteConditions | undefined,
  services: Pick<PortServices, 'onFaults'>
): number {
  const first = currentRoute()
  const handshakeMs = first === undefined ? 0 : segmentDelayMs(first.out) + segmentDelayMs(first.back)
  let reroute = first && interceptTraffic(socket, first, handshakeMs)
  const onFaultsChanged = (): void => {
    const route = currentRoute()
    if (reroute !== undefined) reroute(route ?? healthyRoute)
    else if (route !== undefined) reroute = interceptTraffic(socket, route, 0)
  }
  socket.once('close', services.onFaults(onFaultsChanged))
  return handshakeMs
}

/**
 * Applies faults to an established connection that another process opened. The route's `out` is the link to that
 * process.
 */
export function applyFaultsToAccepted(
  socket: net.Socket,
  currentRoute: () => RouteConditions | undefined,
  services: Pick<PortServices, 'onFaults'>
): void {
  let reroute: ((route: RouteConditions) => void) | undefined
  const onFaultsChanged = (): void => {
    const route = currentRoute()
    if (reroute !== undefined) return reroute(route ?? healthyRoute)
    if (route === undefined) return
    // Node's HTTP/1 parser bypasses the stream until a `data` listener is added.
    if ((socket as { parser?: unknown }).parser) socket.on('data', () => undefined)
    reroute = interceptTraffic(socket, route, 0)
    // Discard the data of a client that gives up during a partition. Otherwise all its retries would arrive when the
    // partition heals.
    const { push } = socket
    socket.push = chunk =>
      chunk === null && dropsAllTraffic(currentRoute()?.back ?? {}) ? socket.destroy().readable : push(chunk)
  }
  onFaultsChanged()
  socket.once('close', services.onFaults(onFaultsChanged))
}

/** Intercepts the socket's reads and writes. Returns a function that updates the link conditions. */
function interceptTraffic(
  socket: net.Socket,
  { out, back }: RouteConditions,
  handshakeMs: number
): (route: RouteConditions) => void {
  const sent = new Direction(out, back, handshakeMs)
  const received = new Direction(back, out, handshakeMs)
  interceptWrites(socket, sent)
  interceptReads(socket, received)
  socket.once('close', () => {
    sent.close()
    received.close()
  })
  return route => {
    sent.reroute(route.out, route.back)
    received.reroute(route.back, route.out)
  }
}

type WriteCallback = (error?: Error | null) => void

/** Replaces the stream's low-level write methods, so that it works both underneath HTTP and on top of TLS. */
function interceptWrites(socket: net.Socket, direction: Direction): void {
  const write = socket._write.bind(socket)
  const final = socket._final.bind(socket)
  let heldBytes = 0
  let blockedWriter: WriteCallback | undefined // The callback of the write that waits for space in the window.
  let written = Promise.resolve()
  // Run one write at a time, because TLS does not allow concurrent writes.
  const serialize = (operation: (done: WriteCallback) => void, then: WriteCallback) => (): void => {
    written = written
      .then(() => new Promise<Error | null | undefined>(done => void (socket.destroyed || operation(done))))
      .then(then, then)
  }
  const send = (
    chunks: readonly { readonly chunk: Uint8Array | string; readonly encoding: BufferEncoding }[],
    done: WriteCallback
  ): void => {
    // Copy the data, because the writer may reuse its buffer after `done`.
    const bytes = Buffer.concat(
      chunks.map(({ chunk, encoding }) => (typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk))
    )
    const size = Math.max(bytes.length, chunkBytesMin)
    const onFlushed: WriteCallback = error => {
      if (error) return void socket.destroy(error)
      heldBytes -= size
      const waiting = heldBytes < windowBytes ? blockedWriter : undefined
      if (waiting !== undefined) blockedWriter = undefined
      waiting?.()
    }
    heldBytes += size
    direction.send(
      size,
      serialize(written => write(bytes, 'buffer' as BufferEncoding, written), onFlushed)
    )
    if (heldBytes < windowBytes) done()
    else blockedWriter = done
  }
  socket._write = (chunk, encoding, done) => send([{ chunk, encoding }], done)
  socket._writev = send
  socket._final = done => direction.send(0, serialize(final, done))
}

function interceptReads(socket: net.Socket, direction: Direction): void {
  const push = socket.push.bind(socket)
  const read = socket._read.bind(socket)
  let heldBytes = 0
  let hasEnded = false
  socket._read = size => {
    // If we skip this read, Node calls `_read` again after the next chunk is delivered.
    if (heldBytes < windowBytes && !hasEnded) read(size)
  }
  socket.push = (chunk: Buffer | null) => {
    if (hasEnded) return false
    hasEnded = chunk === null
    const size = Math.max(chunk?.length ?? 0, chunkBytesMin)
    heldBytes += size
    direction.send(size, () => {
      heldBytes -= size
      if (socket.destroyed) return
      push(chunk)
      if (chunk === null) socket.read(0) // Like Node, emit `end` even if nothing reads the stream.
    })
    return heldBytes + socket.readableLength < windowBytes
  }
}

/**
 * One direction of a connection. A partition of the opposite direction also stalls it after a while, because
 * acknowledgements are lost.
 */
class Direction {
  readonly #line = new DelayQueue<() => void>(deliver => deliver())
  #stalled: { readonly bytes: number; readonly deliver: () => void }[] = []
  #link: LinkCondition
  #opposite: LinkCondition
  #unacknowledgedBytes = 0
  #handshakeEndMs: number

  constructor(link: LinkCondition, opposite: LinkCondition, handshakeMs: number) {
    this.#link = link
    this.#opposite = opposite
    this.#handshakeEndMs = performance.now() + handshakeMs
  }

  send(bytes: number, deliver: () => void): void {
    const areAcksDropped = dropsAllTraffic(this.#opposite)
    const isWindowFull = areAcksDropped && this.#unacknowledgedBytes + bytes > unacknowledgedBytesMax
    if (this.#stalled.length > 0 || dropsAllTraffic(this.#link) || isWindowFull)
      return void this.#stalled.push({ bytes, deliver })
    this.#unacknowledgedBytes = areAcksDropped ? this.#unacknowledgedBytes + bytes : 0
    const delayMs = Math.max(0, this.#handshakeEndMs - performance.now()) + segmentDelayMs(this.#link)
    if (delayMs === 0 && this.#line.empty) deliver()
    else this.#line.send(deliver, delayMs)
  }

  reroute(link: LinkCondition, opposite: LinkCondition): void {
    this.#link = link
    this.#opposite = opposite
    this.#handshakeEndMs = 0
    this.#line.capDelay((link.delayMs ?? 0) + (link.jitterMs ?? 0))
    for (const { bytes, deliver } of this.#stalled.splice(0)) this.send(bytes, deliver)
  }

  close(): void {
    this.#line.close()
    this.#stalled = []
  }
}
