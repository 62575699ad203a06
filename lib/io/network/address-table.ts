// The address table is shared memory through which all threads of a cluster agree on where each listener is really
// bound, which addresses belong to the cluster, and which machine has them.
//
// Any IPv4 or IPv6 address can be recorded. An address that the host lacks is virtual: its listeners bind a port of
// 127.0.0.1, and connections from inside the cluster are redirected there. An address may also have a loopback alias
// (see `AddressRangeSpec`). It is then served on the alias, and both addresses reach the same listener.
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

import type { Socket } from 'node:net'
import {
  formatIp,
  type Ip,
  type IpRange,
  ipAt,
  isInRange,
  isIpv4,
  parseIp,
  parseIpRange
} from '../../runtime/std/index.js'
import type { AddressRangeSpec, Listener, SocketAddress, Transport } from '../sockets/index.js'
import { LoopbackPortOwners, portOwnerWords } from './loopback-port-owners.js'
import { Handshakes, handshakeWords } from './transparent-proxy-handshakes.js'

const listenersMax = 16_384 // `homeSlotOf` relies on this being 2^14.
const listenerWords = 6 // A slot holds the state (1 word), the address (4), and the transport and port (1).
// The limit on linear probing. Slots of closed listeners never become empty again, so a search needs this limit to end.
// With half the slots in use, fewer than 1 in 10^9 insertions find no free slot within it.
const probesMax = 128
const rangesMax = 2048
const nameBytesMax = 256 // A node's name has up to 253.
// A range entry holds its kind (0 until it is written), first address, prefix length and loopback alias, and the length
// and bytes of its machine's name.
const rangeWords = 8 + nameBytesMax / 4
const rangesOffset = listenersMax * listenerWords
const rangeCountOffset = rangesOffset + rangesMax * rangeWords
const singleLoopbackOffset = rangeCountOffset + 1
const hasAliasesOffset = singleLoopbackOffset + 1
const routedOffset = hasAliasesOffset + 1
const exposedOffset = routedOffset + 1
const changeCountOffset = exposedOffset + 1
const remoteRangeOffset = changeCountOffset + 1
const remoteClientsOffset = remoteRangeOffset + 1
const remoteClientsMax = 16_384 // This must equal `listenersMax`, because both tables use `homeSlotOf`.
const remoteProbesMax = 16
const handshakesOffset = remoteClientsOffset + remoteClientsMax
const portOwnersOffset = handshakesOffset + handshakeWords
export const addressTableBytes = (portOwnersOffset + portOwnerWords) * 4

const registeredRange = 1
const primaryRange = 2 // See `AddressRangeSpec.isFirst`.

// A slot's state is 0 if the slot was never used. Otherwise it packs a generation number, the flags below, and the port
// that is really bound.
const portMask = 0xffff
const boundOnLoopbackFlag = 1 << 16 // The listener is bound on 127.0.0.1 instead of its own address.
const lockedFlag = 1 << 17 // A thread is writing the slot.
const refusedFlag = 1 << 18
const proxyFlag = 1 << 19 // The listener is a proxy, which confirms handshakes (see `transparent-proxy-handshakes.ts`).
const generationUnit = 1 << 20
const generationMax = 2047

/** The one loopback address that every system has. */
export const loopback = '127.0.0.1'
/**
 * An alias of `loopback` that distinguishes clients inside the cluster from host programs (see
 * `host-client-link-faults.ts`).
 */
export const internalClientAddress = '127.0.0.254'

export type SocketEnds = Partial<Pick<Socket, 'remoteAddress' | 'remotePort' | 'localAddress' | 'localPort'>>

export class AddressTable {
  readonly handshakes: Handshakes
  readonly portOwners: LoopbackPortOwners
  readonly #words: Int32Array

  constructor(shared: SharedArrayBuffer) {
    this.#words = new Int32Array(shared)
    this.handshakes = new Handshakes(this.#words.subarray(handshakesOffset))
    this.portOwners = new LoopbackPortOwners(this.#words.subarray(portOwnersOffset))
  }

  /** For systems with a single loopback address (macOS): maps all other cluster addresses to ports of that address. */
  confine(): void {
    Atomics.store(this.#words, singleLoopbackOffset, 1)
  }

  get isConfined(): boolean {
    return Atomics.load(this.#words, singleLoopbackOffset) === 1
  }

  /** Returns the address that an accepted client would have if the system had all loopback addresses. */
  remoteAddressOf(
    { remoteAddress = '', remotePort = 0, localPort = 0 }: SocketEnds,
    transport: Transport = 'TCP'
  ): string {
    return (
      (remoteAddress === loopback && this.isConfined && this.portOwners.findClient(transport, remotePort, localPort)) ||
      remoteAddress
    )
  }

  /** Returns the address that a TCP server would have if the system had all loopback addresses. */
  localAddressOf({ localAddress = '', localPort = 0 }: SocketEnds): string {
    const last = localAddress === loopback && this.isConfined ? this.portOwners.findListener(localPort) : undefined
    return last !== undefined && this.wayTo('TCP', last.address, last.port)?.port === localPort
      ? last.address
      : localAddress
  }

  /**
   * Declares that every registered range can be bound and that no host program competes for its ports. Real pods listen
   * there too, but they are not in this table and do not use it.
   */
  route(): void {
    Atomics.store(this.#words, routedOffset, 1)
  }

  get isRouted(): boolean {
    return Atomics.load(this.#words, routedOffset) === 1
  }

  /**
   * Whether the routable addresses of pods and nodes are configured on this machine, so that connections can originate
   * from them.
   */
  get isExposed(): boolean {
    return Atomics.load(this.#words, exposedOffset) === 1
  }

  set isExposed(isExposed: boolean) {
    Atomics.store(this.#words, exposedOffset, Number(isExposed))
  }

  /** Whether other machines are part of the cluster. */
  get hasGuests(): boolean {
    return Atomics.load(this.#words, remoteRangeOffset) !== 0
  }

  /** Whether the client with this address is on another machine. */
  isGuest(name: string): boolean {
    return this.hasGuests && !isLoopback(name) && !this.isPlaced(name)
  }

  /** A counter that increases whenever `note` records a change to a listener. */
  get changes(): number {
    return Atomics.load(this.#words, changeCountOffset)
  }

  /** Resolves when the change counter differs from the given value. */
  async changedFrom(changes: number): Promise<void> {
    await Atomics.waitAsync(this.#words, changeCountOffset, changes).value
  }

  /**
   * Returns a loopback address that represents a client on another machine. It is reassigned once enough other clients
   * have connected.
   */
  lend(address: string): string | undefined {
    const ip = parseIp(address)
    if (!this.hasGuests || ip === undefined || !isIpv4(ip) || ip[3] === 0) return undefined
    const word = ip[3] | 0
    const aliasOfSlot = (slot: number): string =>
      formatIp([0, 0, 0xffff, Atomics.load(this.#words, remoteRangeOffset) + 1 + slot])
    const homeSlot = homeSlotOf([word])
    for (let i = 0, slot = homeSlot; i < remoteProbesMax; i++, slot = (slot + 1) % remoteClientsMax) {
      const before = Atomics.compareExchange(this.#words, remoteClientsOffset + slot, 0, word)
      if (before === 0 || before === word) return aliasOfSlot(slot)
    }
    Atomics.store(this.#words, remoteClientsOffset + homeSlot, word)
    return aliasOfSlot(homeSlot)
  }

  /** Returns the registered ranges within 127.0.0.0/8. */
  loopbackRanges(): readonly string[] {
    const ranges: string[] = []
    for (let offset = rangesOffset; offset < this.#rangesEnd(); offset += rangeWords) {
      const first = formatIp(this.#ipAt(offset))
      if (isLoopback(first)) ranges.push(`${first}/${(this.#words[offset + 5] as number) - 96}`)
    }
    return ranges
  }

  /** Returns the host address that serves `address` by default. A listener's entry in the table may specify another. */
  standIn(address: string): string {
    const alias = this.twinOf(address)
    return this.isConfined && isLoopback(alias) ? loopback : alias
  }

  /** The port that is actually bound for this listener, as last recorded. */
  boundAt(transport: Transport, address: string, port: number): number | undefined {
    return this.placeOf(transport, address, port)?.port
  }

  /** The listener's actual address and port, as last recorded. */
  placeOf(transport: Transport, address: string, port: number): SocketAddress | undefined {
    const state = this.#stateOf(transport, address, port)
    const bound = state & portMask
    return bound === 0
      ? undefined
      : { address: (state & boundOnLoopbackFlag) === 0 ? this.twinOf(address) : loopback, port: bound }
  }

  /** Returns the real destination of a connection, if a listener was recorded for the address or one of its aliases. */
  wayTo(transport: Transport, address: string, port: number): SocketAddress | undefined {
    const direct = this.placeOf(transport, address, port)
    if (direct !== undefined || (!address.includes(':') && Atomics.load(this.#words, hasAliasesOffset) === 0))
      return direct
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
    for (let offset = 0; offset < rangesOffset; offset += listenerWords) {
      const state = Atomics.load(this.#words, offset)
      if ((state & portMask) === 0 || (state & lockedFlag) !== 0 || !isInRange(range, this.#ipAt(offset))) continue
      const last = this.#words[offset + 5] as number
      found.push({
        transport: last >>> 16 === transports.UDP ? 'UDP' : 'TCP',
        address: formatIp(this.#ipAt(offset)),
        port: last & portMask
      })
    }
    return found
  }

  /** Whether connections to this address are recorded as refused. */
  isRefused(transport: Transport, address: string, port: number): boolean {
    return (this.#stateOf(transport, address, port) & refusedFlag) !== 0
  }

  /**
   * Records the port and address that a listener is really bound to. If `bound` is 'refused', all connections to it
   * fail, and null means that the listener has closed. Returns false if the table is full or the address is invalid.
   */
  note(
    transport: Transport,
    address: string,
    port: number,
    bound: number | 'refused' | null,
    boundAddress = this.standIn(address)
  ): boolean {
    const key = keyOf(transport, address, port)
    if (key === undefined) return false
    if (this.isConfined && transport === 'TCP' && typeof bound === 'number')
      this.portOwners.recordListener(bound, { address: this.twinOf(address), port })
    const isRecorded = this.#write(
      key,
      bound === 'refused'
        ? refusedFlag
        : (bound ?? 0) | (boundAddress === this.twinOf(address) ? 0 : boundOnLoopbackFlag)
    )
    Atomics.add(this.#words, changeCountOffset, 1)
    Atomics.notify(this.#words, changeCountOffset)
    return isRecorded
  }

  /** Marks a recorded TCP listener as a proxy, until it is recorded again. */
  noteProxy(address: string, port: number): void {
    const key = keyOf('TCP', address, port)
    const existing = key && this.#find(key)
    if (existing !== undefined)
      Atomics.compareExchange(this.#words, existing.offset, existing.state, existing.state | proxyFlag)
  }

  isProxy(address: string, port: number): boolean {
    return (this.#stateOf('TCP', address, port) & proxyFlag) !== 0
  }

  #write(key: ListenerKey, value: number): boolean {
    const existing = this.#find(key)
    if (existing !== undefined) {
      const { offset, state } = existing
      if (Atomics.compareExchange(this.#words, offset, state, nextGeneration(state) | value) === state) return true
    }
    if ((value & (portMask | refusedFlag)) === 0) return true
    for (let i = 0, slot = homeSlotOf(key); i < probesMax; i++, slot = (slot + 1) % listenersMax) {
      const offset = slot * listenerWords
      const old = Atomics.load(this.#words, offset)
      // Skip slots that are in use. A closed listener's slot is reused.
      if ((old & (portMask | lockedFlag | refusedFlag)) !== 0) continue
      // Another thread claimed the slot first.
      if (Atomics.compareExchange(this.#words, offset, old, nextGeneration(old) | lockedFlag) !== old) continue
      key.forEach((word, index) => void Atomics.store(this.#words, offset + 1 + index, word))
      Atomics.store(this.#words, offset, nextGeneration(old) | value)
      return true
    }
    return false
  }

  /**
   * Registers a range, or updates it if it already exists. Returns false if the range is invalid or the table is full.
   */
  place({ range, machine = '', twin: alias, isFirst = false, isForGuests = false }: AddressRangeSpec): boolean {
    const parsed = parseIpRange(range)
    const name = new TextEncoder().encode(machine)
    const other = alias === undefined ? undefined : parseIpRange(alias)
    if (
      parsed === undefined ||
      name.length > nameBytesMax ||
      (alias !== undefined && (other === undefined || !isIpv4(other.first)))
    )
      return false
    const offset = this.#rangeAt(parsed)
    if (offset === undefined) return false
    const padded = new Uint8Array(nameBytesMax)
    padded.set(name)
    new Uint8Array(this.#words.buffer, (offset + 8) * 4, nameBytesMax).set(padded)
    this.#words.set([...parsed.first, parsed.bits, other?.first[3] ?? 0, name.length], offset + 1)
    Atomics.store(this.#words, offset, isFirst ? primaryRange : registeredRange)
    if (isFirst || isForGuests) Atomics.store(this.#words, hasAliasesOffset, 1)
    if (isForGuests) Atomics.store(this.#words, remoteRangeOffset, parsed.first[3])
    return true
  }

  /** Whether the address is in a registered range, so that all its ports belong to the cluster. */
  isPlaced(address: string): boolean {
    return this.#findLongestPrefix(address) !== undefined
  }

  machineOf(address: string): string | undefined {
    const offset = this.#findLongestPrefix(address)
    const length = offset === undefined ? 0 : (this.#words[offset + 7] as number)
    if (offset === undefined || length === 0) return undefined
    return new TextDecoder().decode(new Uint8Array(this.#words.buffer, (offset + 8) * 4, length).slice())
  }

  /** Translates an alias to the primary address that the cluster uses. Most addresses are returned unchanged. */
  nameOf(address: string): string {
    if (address === internalClientAddress) return loopback
    const alias = this.twinOf(address)
    const ip = Atomics.load(this.#words, hasAliasesOffset) === 0 ? undefined : parseIp(alias)
    if (ip === undefined || !isIpv4(ip)) return alias
    const slot = this.hasGuests ? ip[3] - Atomics.load(this.#words, remoteRangeOffset) - 1 : -1
    const remoteIp = slot >= 0 && slot < remoteClientsMax ? Atomics.load(this.#words, remoteClientsOffset + slot) : 0
    if (remoteIp !== 0) return formatIp([0, 0, 0xffff, remoteIp >>> 0])
    for (let offset = rangesOffset; offset < this.#rangesEnd(); offset += rangeWords) {
      const index = (ip[3] - ((this.#words[offset + 6] as number) >>> 0)) >>> 0
      if (
        Atomics.load(this.#words, offset) !== primaryRange ||
        index >= 2 ** (128 - (this.#words[offset + 5] as number))
      )
        continue
      return formatIp(ipAt({ first: this.#ipAt(offset), bits: 0 }, index))
    }
    return alias
  }

  /** Returns the loopback alias on which an address is served, or the address itself if it has none. */
  twinOf(address: string): string {
    if (!address.includes(':') && !this.hasGuests) return address
    const offset = this.#findLongestPrefix(address)
    const base = offset === undefined ? 0 : (this.#words[offset + 6] as number)
    if (offset === undefined || base === 0) return address
    const [, , , last] = parseIp(address) as Ip
    const index = (last - ((this.#words[offset + 4] as number) >>> 0)) >>> 0
    return formatIp([0, 0, 0xffff, ((base >>> 0) + index) >>> 0])
  }

  #stateOf(transport: Transport, address: string, port: number): number {
    const key = keyOf(transport, address, port)
    return (key === undefined ? undefined : this.#find(key)?.state) ?? 0
  }

  #find(key: ListenerKey): { readonly offset: number; readonly state: number } | undefined {
    for (let i = 0, slot = homeSlotOf(key); i < probesMax; i++, slot = (slot + 1) % listenersMax) {
      const offset = slot * listenerWords
      const state = Atomics.load(this.#words, offset)
      if (state === 0) return undefined
      if (
        (state & lockedFlag) !== 0 ||
        !key.every((word, index) => Atomics.load(this.#words, offset + 1 + index) === word)
      )
        continue
      // A changed state means that the slot was reused while we read it.
      if (Atomics.load(this.#words, offset) === state) return { offset, state }
    }
    return undefined
  }

  #rangeAt({ first, bits }: IpRange): number | undefined {
    for (let offset = rangesOffset; offset < this.#rangesEnd(); offset += rangeWords)
      if (this.#words[offset + 5] === bits && this.#matchesPrefix(offset, first, bits)) return offset
    const index = Atomics.add(this.#words, rangeCountOffset, 1)
    return index < rangesMax ? rangesOffset + index * rangeWords : undefined
  }

  #ipAt(offset: number): Ip {
    return [1, 2, 3, 4].map(word => (this.#words[offset + word] as number) >>> 0) as unknown as Ip
  }

  #rangesEnd(): number {
    return rangesOffset + Math.min(Atomics.load(this.#words, rangeCountOffset), rangesMax) * rangeWords
  }

  /** Returns the offset of the smallest range that contains the address. */
  #findLongestPrefix(address: string): number | undefined {
    const ip = parseIp(address)
    if (ip === undefined) return undefined
    let nearest: number | undefined
    let longestBits = -1
    for (let offset = rangesOffset; offset < this.#rangesEnd(); offset += rangeWords) {
      const bits = this.#words[offset + 5] as number
      if (bits <= longestBits || !this.#matchesPrefix(offset, ip, bits)) continue
      nearest = offset
      longestBits = bits
    }
    return nearest
  }

  /** Whether the first `bits` bits of `ip` match the range stored at `offset`. */
  #matchesPrefix(offset: number, ip: Ip, bits: number): boolean {
    if (Atomics.load(this.#words, offset) === 0) return false
    for (let index = 0, remainingBits = bits; remainingBits > 0; index++, remainingBits -= 32) {
      const other = (this.#words[offset + 1 + index] as number) ^ (ip[index] as number)
      if ((remainingBits >= 32 ? other : other >>> (32 - remainingBits)) !== 0) return false
    }
    return true
  }
}

/** The address, transport and port, packed as signed 32-bit words. */
type ListenerKey = readonly number[]

const transports: Readonly<Record<Transport, number>> = { TCP: 0, UDP: 1 }

function keyOf(transport: Transport, address: string, port: number): ListenerKey | undefined {
  const ip = parseIp(address)
  if (ip === undefined || port < 1 || port > 65_535) return undefined
  return [...ip.map(word => word | 0), (transports[transport] << 16) | port]
}

// Uses the top bits of a multiplicative hash. The low bits of keys are similar, because neighbouring pods listen on the
// same port.
function homeSlotOf(key: ListenerKey): number {
  let hash = 0
  for (const word of key) hash = Math.imul(hash ^ word ^ (hash >>> 15), 0x9e3779b1)
  return hash >>> 18
}

const nextGeneration = (state: number): number => {
  const generation = Math.floor((state >>> 0) / generationUnit)
  return (generation >= generationMax ? 1 : generation + 1) * generationUnit
}

export const isLoopback = (address: string): boolean => address.startsWith('127.') && parseIp(address) !== undefined
