// Applies the injected faults of a link between two machines to the connections and datagrams that cross it.
//
// The connecting side applies the faults of both directions, unless it is another process. A socket is left untouched
// until a fault affects it. As in real TCP, duplication and reordering are invisible, and packet loss becomes a delay.
// Bytes arrive complete and in order, or the connection ends.

import type * as net from 'node:net'
import { drawArrivals, drawDelayMs, type LinkCondition } from '../../runtime/actor/index.js'
import { DelayLine, type PortServices } from '../../runtime/threads/index.js'

/** The conditions of the link from the connecting side to its peer, and of the link back. */
export interface Route {
  readonly out: LinkCondition
  readonly back: LinkCondition
}

/** Bytes in flight per direction of a connection before the sender has to wait. */
const windowBytes = 1 << 20
/** Smaller chunks count as this size, which bounds the number of chunks in flight. */
const pieceBytesMin = 64
/** Without acknowledgements, TCP sends at most ten segments (RFC 6928). */
const unacknowledgedBytesMax = 14_600
/** As in Linux, the retransmission timeout starts at 200 ms and doubles up to two minutes. */
const retransmitMs = { min: 200, max: 120_000 }
/** The limit on delayed datagrams per thread. Further datagrams are dropped. */
const datagramsMax = 1 << 14

const whole: Route = { out: {}, back: {} }
let datagrams = 0

export const passesNothing = ({ cut, loss }: LinkCondition): boolean => cut === true || loss === 1

/** Calls `arrive` when the datagram has crossed the link. It is never called for a lost datagram, and twice for a duplicated one. */
export function carryDatagram(link: LinkCondition | undefined, arrive: () => void): void {
  if (link === undefined) return arrive()
  for (const { delayMs } of drawArrivals(link, Math.random)) {
    if (datagrams >= datagramsMax) return
    datagrams++
    const arrived = (): void => {
      datagrams--
      arrive()
    }
    setTimeout(arrived, Math.min(delayMs, 2 ** 31 - 1)).unref()
  }
}

/** Applies the route's current and future faults to a socket that is about to connect. Returns the delay of its handshake. */
export function carryConnection(socket: net.Socket, routeNow: () => Route | undefined, services: Pick<PortServices, 'onFaults'>): number {
  const first = routeNow()
  const handshakeMs = first === undefined ? 0 : segmentMs(first.out) + segmentMs(first.back)
  let reroute = first && holdBack(socket, first, handshakeMs)
  const changed = (): void => {
    const route = routeNow()
    if (reroute !== undefined) reroute(route ?? whole)
    else if (route !== undefined) reroute = holdBack(socket, route, 0)
  }
  socket.once('close', services.onFaults(changed))
  return handshakeMs
}

/** Applies faults to an established connection that another process opened. The route's `out` is the link to that process. */
export function carryAccepted(socket: net.Socket, routeNow: () => Route | undefined, services: Pick<PortServices, 'onFaults'>): void {
  let reroute: ((route: Route) => void) | undefined
  const changed = (): void => {
    const route = routeNow()
    if (reroute !== undefined) return reroute(route ?? whole)
    if (route === undefined) return
    // Node's HTTP/1 parser bypasses the stream until a `data` listener is added.
    if ((socket as { parser?: unknown }).parser) socket.on('data', () => undefined)
    reroute = holdBack(socket, route, 0)
    // Discard the data of a client that gives up during a partition. Otherwise all its retries would arrive when the partition heals.
    const { push } = socket
    socket.push = chunk => (chunk === null && passesNothing(routeNow()?.back ?? {}) ? socket.destroy().readable : push(chunk))
  }
  changed()
  socket.once('close', services.onFaults(changed))
}

/** Returns a random delay for one TCP segment, including retransmissions. */
function segmentMs(link: LinkCondition): number {
  let delayMs = drawDelayMs(link, Math.random)
  for (let waitMs = retransmitMs.min; waitMs < retransmitMs.max && Math.random() < (link.loss ?? 0); waitMs *= 2) delayMs += waitMs
  return delayMs
}

/** Intercepts the socket's reads and writes. Returns a function that updates the link conditions. */
function holdBack(socket: net.Socket, { out, back }: Route, handshakeMs: number): (route: Route) => void {
  const sent = new Direction(out, back, handshakeMs)
  const received = new Direction(back, out, handshakeMs)
  holdWrites(socket, sent)
  holdReads(socket, received)
  socket.once('close', () => {
    sent.close()
    received.close()
  })
  return route => {
    sent.reroute(route.out, route.back)
    received.reroute(route.back, route.out)
  }
}

type Done = (error?: Error | null) => void

/** Replaces the stream's low-level write methods, so that it works both underneath HTTP and on top of TLS. */
function holdWrites(socket: net.Socket, direction: Direction): void {
  const write = socket._write.bind(socket)
  const final = socket._final.bind(socket)
  let heldBytes = 0
  let goOn: Done | undefined // The callback of the write that waits for space in the window.
  let written = Promise.resolve()
  // Run one write at a time, because TLS does not allow concurrent writes.
  const inTurn = (act: (done: Done) => void, then: Done) => (): void => {
    written = written.then(() => new Promise<Error | null | undefined>(done => void (socket.destroyed || act(done)))).then(then, then)
  }
  const send = (pieces: readonly { readonly chunk: Uint8Array | string; readonly encoding: BufferEncoding }[], done: Done): void => {
    // Copy the data, because the writer may reuse its buffer after `done`.
    const bytes = Buffer.concat(pieces.map(({ chunk, encoding }) => (typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk)))
    const size = Math.max(bytes.length, pieceBytesMin)
    const left: Done = error => {
      if (error) return void socket.destroy(error)
      heldBytes -= size
      const waiting = heldBytes < windowBytes ? goOn : undefined
      if (waiting !== undefined) goOn = undefined
      waiting?.()
    }
    heldBytes += size
    direction.send(
      size,
      inTurn(written => write(bytes, 'buffer' as BufferEncoding, written), left)
    )
    if (heldBytes < windowBytes) done()
    else goOn = done
  }
  socket._write = (chunk, encoding, done) => send([{ chunk, encoding }], done)
  socket._writev = send
  socket._final = done => direction.send(0, inTurn(final, done))
}

function holdReads(socket: net.Socket, direction: Direction): void {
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
    const size = Math.max(chunk?.length ?? 0, pieceBytesMin)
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
  readonly #line = new DelayLine<() => void>(arrive => arrive())
  #stalled: { readonly bytes: number; readonly arrive: () => void }[] = []
  #link: LinkCondition
  #opposite: LinkCondition
  #unacknowledgedBytes = 0
  #opensMs: number

  constructor(link: LinkCondition, opposite: LinkCondition, handshakeMs: number) {
    this.#link = link
    this.#opposite = opposite
    this.#opensMs = performance.now() + handshakeMs
  }

  send(bytes: number, arrive: () => void): void {
    const isUnheard = passesNothing(this.#opposite)
    const isWindowFull = isUnheard && this.#unacknowledgedBytes + bytes > unacknowledgedBytesMax
    if (this.#stalled.length > 0 || passesNothing(this.#link) || isWindowFull) return void this.#stalled.push({ bytes, arrive })
    this.#unacknowledgedBytes = isUnheard ? this.#unacknowledgedBytes + bytes : 0
    const delayMs = Math.max(0, this.#opensMs - performance.now()) + segmentMs(this.#link)
    if (delayMs === 0 && this.#line.empty) arrive()
    else this.#line.send(arrive, delayMs)
  }

  reroute(link: LinkCondition, opposite: LinkCondition): void {
    this.#link = link
    this.#opposite = opposite
    this.#opensMs = 0
    this.#line.hurry((link.delayMs ?? 0) + (link.jitterMs ?? 0))
    for (const { bytes, arrive } of this.#stalled.splice(0)) this.send(bytes, arrive)
  }

  close(): void {
    this.#line.close()
    this.#stalled = []
  }
}
