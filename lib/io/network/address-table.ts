// The address table is shared memory through which all threads of a cluster agree on where each listener is really
// bound, which addresses belong to the cluster, and which machine has them.
//
// Any IPv4 or IPv6 address can be recorded. An address that the host lacks is virtual: its listeners bind a port of
// 127.0.0.1, and connections from inside the cluster are redirected there. An address may also have a loopback alias
// (see `RangePlace`). It is then served on the alias, and both addresses reach the same listener.
//
// A client on another machine is assigned a loopback alias, which a proxy uses as the source address when it forwards
// the client's connection. `nameOf` translates the alias back for the server.
//
// An entry is visible to all threads immediately, and survives the thread that wrote it. No thread waits for another.
// Other threads skip a slot that is being written, so a thread that dies during a write only leaks that slot.
//
// Every listener of the cluster is recorded, even if its port was not remapped, and an unrecorded port counts as not
// the cluster's. Otherwise, on Linux, a host program that listens on all addresses would receive the connections for a
// pod that is not listening.

import { formatIp, type Ip, type IpRange, ipAt, isFour, isInRange, parseIp, parseIpRange } from '../../runtime/std/index.js'
import type { Listener, RangePlace, SocketAddress, Transport } from '../sockets/index.js'
import { Handshakes, handshakeWords } from './handshakes.js'

const listenersMax = 16_384 // `homeOf` relies on this being 2^14.
const listenerWords = 6 // A slot holds the state (1 word), the address (4), and the transport and port (1).
// The limit on linear probing. Slots of closed listeners never become empty again, so a search needs this limit to end.
// With half the slots in use, fewer than 1 in 10^9 insertions find no free slot within it.
const probesMax = 128
const rangesMax = 2048
const nameBytesMax = 60
// A range entry holds its kind (0 until it is written), first address, prefix length and loopback alias, and the length
// and bytes of its machine's name.
const rangeWords = 8 + nameBytesMax / 4
const rangesAt = listenersMax * listenerWords
const rangesCountAt = rangesAt + rangesMax * rangeWords
const confinedAt = rangesCountAt + 1
const namedAt = confinedAt + 1
const routedAt = namedAt + 1
const exposedAt = routedAt + 1
const changesAt = exposedAt + 1
const guestRangeAt = changesAt + 1
const guestsAt = guestRangeAt + 1
const guestsMax = 16_384 // This must equal `listenersMax`, because both tables use `homeOf`.
const guestProbesMax = 16
const handshakesAt = guestsAt + guestsMax
export const addressTableBytes = (handshakesAt + handshakeWords) * 4

const placed = 1
const placedFirst = 2 // See `RangePlace.isFirst`.

// A slot's state is 0 if the slot was never used. Otherwise it packs a generation number, the flags below, and the port
// that is really bound.
const portMask = 0xffff
const elsewhere = 1 << 16 // The listener is bound on 127.0.0.1 instead of its own address.
const held = 1 << 17 // A thread is writing the slot.
const refusing = 1 << 18
const proxied = 1 << 19 // The listener is a proxy, which confirms handshakes (see `handshakes.ts`).
const useUnit = 1 << 20
const usesMax = 2047

/** The one loopback address that every system has. */
export const loopback = '127.0.0.1'
/** An alias of `loopback` that distinguishes clients inside the cluster from host programs (see `host-clients.ts`). */
export const insideClient = '127.0.0.254'

export class AddressTable {
  readonly handshakes: Handshakes
  readonly #words: Int32Array

  constructor(shared: SharedArrayBuffer) {
    this.#words = new Int32Array(shared)
    this.handshakes = new Handshakes(this.#words.subarray(handshakesAt))
  }

  /** For systems with a single loopback address (macOS): maps all other cluster addresses to ports of that address. */
  confine(): void {
    Atomics.store(this.#words, confinedAt, 1)
  }

  /**
   * Declares that every registered range can be bound and that no host program competes for its ports. Real pods listen
   * there too, but they are not in this table and do not use it.
   */
  route(): void {
    Atomics.store(this.#words, routedAt, 1)
  }

  get isRouted(): boolean {
    return Atomics.load(this.#words, routedAt) === 1
  }

  /** Whether the aliases of the loopback addresses exist on this machine, so that connections can originate from them. */
  get isExposed(): boolean {
    return Atomics.load(this.#words, exposedAt) === 1
  }

  set isExposed(isExposed: boolean) {
    Atomics.store(this.#words, exposedAt, Number(isExposed))
  }

  /** Whether other machines are part of the cluster. */
  get hasGuests(): boolean {
    return Atomics.load(this.#words, guestRangeAt) !== 0
  }

  /** Whether the client with this address is on another machine. */
  isGuest(name: string): boolean {
    return this.hasGuests && !isLoopback(name) && !this.isPlaced(name)
  }

  /** A counter that increases with every call of `note`. */
  get changes(): number {
    return Atomics.load(this.#words, changesAt)
  }

  /** Resolves when the change counter differs from the given value. */
  async changedFrom(changes: number): Promise<void> {
    await Atomics.waitAsync(this.#words, changesAt, changes).value
  }

  /**
   * Returns a loopback address that represents a client on another machine. It is reassigned once enough other clients
   * have connected.
   */
  lend(address: string): string | undefined {
    const ip = parseIp(address)
    if (!this.hasGuests || ip === undefined || !isFour(ip) || ip[3] === 0) return undefined
    const word = ip[3] | 0
    const lent = (slot: number): string => formatIp([0, 0, 0xffff, Atomics.load(this.#words, guestRangeAt) + 1 + slot])
    const home = homeOf([word])
    for (let i = 0, slot = home; i < guestProbesMax; i++, slot = (slot + 1) % guestsMax) {
      const before = Atomics.compareExchange(this.#words, guestsAt + slot, 0, word)
      if (before === 0 || before === word) return lent(slot)
    }
    Atomics.store(this.#words, guestsAt + home, word)
    return lent(home)
  }

  /** Returns the registered ranges within 127.0.0.0/8. */
  loopbackRanges(): readonly string[] {
    const ranges: string[] = []
    for (let at = rangesAt; at < this.#rangesEnd(); at += rangeWords) {
      const first = formatIp(this.#firstAt(at))
      if (isLoopback(first)) ranges.push(`${first}/${(this.#words[at + 5] as number) - 96}`)
    }
    return ranges
  }

  /** The address on which this address is served, unless the table overrides it. */
  standIn(address: string): string {
    const twin = this.twinOf(address)
    return Atomics.load(this.#words, confinedAt) === 1 && isLoopback(twin) ? loopback : twin
  }

  /** The port that is actually bound for this listener, as last recorded. */
  boundAt(transport: Transport, address: string, port: number): number | undefined {
    return this.placeOf(transport, address, port)?.port
  }

  /** The listener's actual address and port, as last recorded. */
  placeOf(transport: Transport, address: string, port: number): SocketAddress | undefined {
    const state = this.#stateOf(transport, address, port)
    const bound = state & portMask
    return bound === 0 ? undefined : { address: (state & elsewhere) === 0 ? this.twinOf(address) : loopback, port: bound }
  }

  /** Returns the real destination of a connection, if a listener was recorded for the address or one of its aliases. */
  wayTo(transport: Transport, address: string, port: number): SocketAddress | undefined {
    const own = this.placeOf(transport, address, port)
    if (own !== undefined || (!address.includes(':') && Atomics.load(this.#words, namedAt) === 0)) return own
    return this.placeOf(transport, this.twinOf(address), port) ?? this.placeOf(transport, this.nameOf(address), port)
  }

  /** Returns the ports that have a listener on this address, before any remapping. */
  portsOf(address: string): readonly { readonly transport: Transport; readonly port: number }[] {
    const first = parseIp(address)
    const found = first === undefined ? [] : this.listenersIn({ first, bits: 128 })
    return found.map(({ transport, port }) => ({ transport, port })).sort((a, b) => a.port - b.port)
  }

  /** All listeners in this range, with the addresses that they requested. */
  listenersIn(range: IpRange): readonly Listener[] {
    const found: Listener[] = []
    for (let at = 0; at < rangesAt; at += listenerWords) {
      const state = Atomics.load(this.#words, at)
      if ((state & portMask) === 0 || (state & held) !== 0 || !isInRange(range, this.#firstAt(at))) continue
      const last = this.#words[at + 5] as number
      found.push({ transport: last >>> 16 === transports.UDP ? 'UDP' : 'TCP', address: formatIp(this.#firstAt(at)), port: last & portMask })
    }
    return found
  }

  /** Whether connections to this address are recorded as refused. */
  isRefused(transport: Transport, address: string, port: number): boolean {
    return (this.#stateOf(transport, address, port) & refusing) !== 0
  }

  /**
   * Records the port and address that a listener is really bound to. If `bound` is 'refused', all connections to it
   * fail, and null means that the listener has closed. Returns false if the table is full or the address is invalid.
   */
  note(transport: Transport, address: string, port: number, bound: number | 'refused' | null, on = this.standIn(address)): boolean {
    const key = keyOf(transport, address, port)
    if (key === undefined) return false
    const isNoted = this.#write(key, bound === 'refused' ? refusing : (bound ?? 0) | (on === this.twinOf(address) ? 0 : elsewhere))
    Atomics.add(this.#words, changesAt, 1)
    Atomics.notify(this.#words, changesAt)
    return isNoted
  }

  /** Marks a recorded TCP listener as a proxy, until it is recorded again. */
  noteProxy(address: string, port: number): void {
    const key = keyOf('TCP', address, port)
    const known = key && this.#find(key)
    if (known !== undefined) Atomics.compareExchange(this.#words, known.at, known.state, known.state | proxied)
  }

  isProxy(address: string, port: number): boolean {
    return (this.#stateOf('TCP', address, port) & proxied) !== 0
  }

  #write(key: Key, says: number): boolean {
    const known = this.#find(key)
    if (known !== undefined) {
      const { at, state } = known
      if (Atomics.compareExchange(this.#words, at, state, nextUse(state) | says) === state) return true
    }
    if ((says & (portMask | refusing)) === 0) return true
    for (let i = 0, slot = homeOf(key); i < probesMax; i++, slot = (slot + 1) % listenersMax) {
      const at = slot * listenerWords
      const old = Atomics.load(this.#words, at)
      if ((old & (portMask | held | refusing)) !== 0) continue // Skip slots that are in use. A closed listener's slot is reused.
      if (Atomics.compareExchange(this.#words, at, old, nextUse(old) | held) !== old) continue // Another thread claimed the slot first.
      key.forEach((word, index) => void Atomics.store(this.#words, at + 1 + index, word))
      Atomics.store(this.#words, at, nextUse(old) | says)
      return true
    }
    return false
  }

  /** Registers a range, or updates it if it already exists. Returns false if the range is invalid or the table is full. */
  place({ range, machine = '', twin, isFirst = false, isForGuests = false }: RangePlace): boolean {
    const parsed = parseIpRange(range)
    const name = new TextEncoder().encode(machine)
    const other = twin === undefined ? undefined : parseIpRange(twin)
    if (parsed === undefined || name.length > nameBytesMax || (twin !== undefined && (other === undefined || !isFour(other.first))))
      return false
    const at = this.#rangeAt(parsed)
    if (at === undefined) return false
    const padded = new Uint8Array(nameBytesMax)
    padded.set(name)
    new Uint8Array(this.#words.buffer, (at + 8) * 4, nameBytesMax).set(padded)
    this.#words.set([...parsed.first, parsed.bits, other?.first[3] ?? 0, name.length], at + 1)
    Atomics.store(this.#words, at, isFirst ? placedFirst : placed)
    if (isFirst || isForGuests) Atomics.store(this.#words, namedAt, 1)
    if (isForGuests) Atomics.store(this.#words, guestRangeAt, parsed.first[3])
    return true
  }

  /** Whether this address belongs entirely to the cluster. */
  isPlaced(address: string): boolean {
    return this.#nearest(address) !== undefined
  }

  machineOf(address: string): string | undefined {
    const at = this.#nearest(address)
    const length = at === undefined ? 0 : (this.#words[at + 7] as number)
    if (at === undefined || length === 0) return undefined
    return new TextDecoder().decode(new Uint8Array(this.#words.buffer, (at + 8) * 4, length).slice())
  }

  /** Translates an alias to the primary address that the cluster uses. Most addresses are returned unchanged. */
  nameOf(address: string): string {
    if (address === insideClient) return loopback
    const twin = this.twinOf(address)
    const ip = Atomics.load(this.#words, namedAt) === 0 ? undefined : parseIp(twin)
    if (ip === undefined || !isFour(ip)) return twin
    const slot = this.hasGuests ? ip[3] - Atomics.load(this.#words, guestRangeAt) - 1 : -1
    const guest = slot >= 0 && slot < guestsMax ? Atomics.load(this.#words, guestsAt + slot) : 0
    if (guest !== 0) return formatIp([0, 0, 0xffff, guest >>> 0])
    for (let at = rangesAt; at < this.#rangesEnd(); at += rangeWords) {
      const index = (ip[3] - ((this.#words[at + 6] as number) >>> 0)) >>> 0
      if (Atomics.load(this.#words, at) !== placedFirst || index >= 2 ** (128 - (this.#words[at + 5] as number))) continue
      return formatIp(ipAt({ first: this.#firstAt(at), bits: 0 }, index))
    }
    return twin
  }

  /** Returns the loopback alias on which an address is served, or the address itself if it has none. */
  twinOf(address: string): string {
    if (!address.includes(':') && !this.hasGuests) return address
    const at = this.#nearest(address)
    const base = at === undefined ? 0 : (this.#words[at + 6] as number)
    if (at === undefined || base === 0) return address
    const [, , , last] = parseIp(address) as Ip
    const index = (last - ((this.#words[at + 4] as number) >>> 0)) >>> 0
    return formatIp([0, 0, 0xffff, ((base >>> 0) + index) >>> 0])
  }

  #stateOf(transport: Transport, address: string, port: number): number {
    const key = keyOf(transport, address, port)
    return (key === undefined ? undefined : this.#find(key)?.state) ?? 0
  }

  #find(key: Key): { readonly at: number; readonly state: number } | undefined {
    for (let i = 0, slot = homeOf(key); i < probesMax; i++, slot = (slot + 1) % listenersMax) {
      const at = slot * listenerWords
      const state = Atomics.load(this.#words, at)
      if (state === 0) return undefined
      if ((state & held) !== 0 || !key.every((word, index) => Atomics.load(this.#words, at + 1 + index) === word)) continue
      // A changed state means that the slot was reused while we read it.
      if (Atomics.load(this.#words, at) === state) return { at, state }
    }
    return undefined
  }

  #rangeAt({ first, bits }: IpRange): number | undefined {
    for (let at = rangesAt; at < this.#rangesEnd(); at += rangeWords)
      if (this.#words[at + 5] === bits && this.#begins(at, first, bits)) return at
    const index = Atomics.add(this.#words, rangesCountAt, 1)
    return index < rangesMax ? rangesAt + index * rangeWords : undefined
  }

  #firstAt(at: number): Ip {
    return [1, 2, 3, 4].map(word => (this.#words[at + word] as number) >>> 0) as unknown as Ip
  }

  #rangesEnd(): number {
    return rangesAt + Math.min(Atomics.load(this.#words, rangesCountAt), rangesMax) * rangeWords
  }

  /** Returns the offset of the smallest range that contains the address. */
  #nearest(address: string): number | undefined {
    const ip = parseIp(address)
    if (ip === undefined) return undefined
    let nearest: number | undefined
    let most = -1
    for (let at = rangesAt; at < this.#rangesEnd(); at += rangeWords) {
      const bits = this.#words[at + 5] as number
      if (bits <= most || !this.#begins(at, ip, bits)) continue
      nearest = at
      most = bits
    }
    return nearest
  }

  /** Whether the first `bits` bits of `ip` match the range stored at `at`. */
  #begins(at: number, ip: Ip, bits: number): boolean {
    if (Atomics.load(this.#words, at) === 0) return false
    for (let index = 0, left = bits; left > 0; index++, left -= 32) {
      const other = (this.#words[at + 1 + index] as number) ^ (ip[index] as number)
      if ((left >= 32 ? other : other >>> (32 - left)) !== 0) return false
    }
    return true
  }
}

/** The address, transport and port, packed as signed 32-bit words. */
type Key = readonly number[]

const transports: Readonly<Record<Transport, number>> = { TCP: 0, UDP: 1 }

function keyOf(transport: Transport, address: string, port: number): Key | undefined {
  const ip = parseIp(address)
  if (ip === undefined || port < 1 || port > 65_535) return undefined
  return [...ip.map(word => word | 0), (transports[transport] << 16) | port]
}

// Uses the top bits of a multiplicative hash. The low bits of keys are similar, because neighbouring pods listen on the same port.
function homeOf(key: Key): number {
  let hash = 0
  for (const word of key) hash = Math.imul(hash ^ word ^ (hash >>> 15), 0x9e3779b1)
  return hash >>> 18
}

const nextUse = (state: number): number => {
  const use = Math.floor((state >>> 0) / useUnit)
  return (use >= usesMax ? 1 : use + 1) * useUnit
}

export const isLoopback = (address: string): boolean => address.startsWith('127.') && parseIp(address) !== undefined
