// FaultyTraffic: what the faults of a link between two machines do to the connections and datagrams that cross it.
//
// All is done at the end that dialled, for both directions, unless that is another process. A socket is not touched until a fault hits it.
// TCP hides what is doubled or reordered, and turns a loss into a wait. Guarantee: bytes arrive whole and in order, or the connection ends.

import type * as net from 'node:net'
import { drawArrivals, drawDelayMs, type LinkCondition } from '../../runtime/actor/index.js'
import { DelayLine, type PortServices } from '../../runtime/threads/index.js'

/** The link from whoever dials to the other end, and the one back. */
export interface Route {
  readonly out: LinkCondition
  readonly back: LinkCondition
}

/** Bytes in flight per direction of a connection before the sender has to wait. */
const windowBytes = 1 << 20
/** A smaller piece counts as this much, which bounds their number. */
const pieceBytesMin = 64
/** What TCP sends while no acknowledgement comes: ten segments (RFC 6928). */
const unacknowledgedBytesMax = 14_600
/** As Linux: the first retransmission after 200 ms, each later one after twice as long, up to two minutes. */
const retransmitMs = { min: 200, max: 120_000 }
/** Datagrams that wait in one thread; more are lost. */
const datagramsMax = 1 << 14

const whole: Route = { out: {}, back: {} }
let datagrams = 0

export const passesNothing = ({ cut, loss }: LinkCondition): boolean => cut === true || loss === 1

/** Calls `arrive` when a datagram has crossed that link: never, once or twice. */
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

/** Subjects a socket that is about to connect to the faults of its route, now and later. Answers how long its handshake takes. */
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

/** The same for a connection that another process dialled. `out` is the link to it. Its handshake is over by now. */
export function carryAccepted(socket: net.Socket, routeNow: () => Route | undefined, services: Pick<PortServices, 'onFaults'>): void {
  let reroute: ((route: Route) => void) | undefined
  const changed = (): void => {
    const route = routeNow()
    if (reroute !== undefined) return reroute(route ?? whole)
    if (route === undefined) return
    // Node's parser of HTTP/1 reads past the stream until somebody else listens.
    if ((socket as { parser?: unknown }).parser) socket.on('data', () => undefined)
    reroute = holdBack(socket, route, 0)
    // What a client has given up during a cut never arrives. Otherwise each of its retries would, at the end of the cut.
    const { push } = socket
    socket.push = chunk => (chunk === null && passesNothing(routeNow()?.back ?? {}) ? socket.destroy().readable : push(chunk))
  }
  changed()
  socket.once('close', services.onFaults(changed))
}

/** How long a segment takes, with the times that it is sent again. */
function segmentMs(link: LinkCondition): number {
  let delayMs = drawDelayMs(link, Math.random)
  for (let waitMs = retransmitMs.min; waitMs < retransmitMs.max && Math.random() < (link.loss ?? 0); waitMs *= 2) delayMs += waitMs
  return delayMs
}

/** Answers how it is told of another route. */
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

/** It replaces the methods by which a stream hands its bytes to the system, so it works below HTTP and above TLS alike. */
function holdWrites(socket: net.Socket, direction: Direction): void {
  const write = socket._write.bind(socket)
  const final = socket._final.bind(socket)
  let heldBytes = 0
  let goOn: Done | undefined // The writer that waits for room.
  let written = Promise.resolve()
  // One at a time: TLS takes no second write while one is under way.
  const inTurn = (act: (done: Done) => void, then: Done) => (): void => {
    written = written.then(() => new Promise<Error | null | undefined>(done => void (socket.destroyed || act(done)))).then(then, then)
  }
  const send = (pieces: readonly { readonly chunk: Uint8Array | string; readonly encoding: BufferEncoding }[], done: Done): void => {
    // A copy, since the writer may use its memory again once it is told `done`.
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
    if (heldBytes < windowBytes && !hasEnded) read(size) // Else it is asked again after the next piece has arrived.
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
      if (chunk === null) socket.read(0) // As Node does: the end is told even if nobody reads.
    })
    return heldBytes + socket.readableLength < windowBytes
  }
}

/** One direction of a connection. Its acknowledgements go the other way, so a cut there stalls it too, a little later. */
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
