// Network access for the shell's programs. They use the cluster's sockets, with the pod's address as the source. DNS
// queries go to the actor that started the shell run.

import * as net from 'node:net'
import { type DnsQuestion, type DnsResponse, namesToTry, readResolvConf } from '../../../../io/dns/index.js'
import { bind, connectTimeoutMs, loopback, synTimeoutMs } from '../../../../io/network/index.js'
import type { SocketAddress, Transport } from '../../../../io/sockets/index.js'
import { type CancellableOperation, exchange } from '../../../../io/sockets/node/index.js'
import { fromBuffer, toBuffer } from './byte-strings.js'
import { systemError } from './errors.js'
import type { Process } from './process.js'
import { ConditionVariable, Device, Stream, streamChunkBytes, unlessAborted } from './streams.js'

const backlogMax = 128

/** Resolves a host name to its addresses. /etc/hosts takes precedence over DNS. */
export async function resolve(process: Process, name: string): Promise<{ name: string; addresses: readonly string[] }> {
  const bare = name.replace(/^\[(.*)\]$/, '$1') // URLs put IPv6 addresses in brackets.
  if (net.isIP(bare) !== 0) return { name, addresses: [bare] }
  if (name === 'localhost') return { name, addresses: [loopback] }
  const hosts = await process.fs.readFile('/etc/hosts').catch(() => '')
  const hostsEntries = hosts.split('\n').map(line => line.replace(/#.*/, '').trim().split(/\s+/))
  const matching = hostsEntries
    .filter(([address = '', ...names]) => net.isIP(address) !== 0 && names.includes(name))
    .map(([address = '']) => address)
  const hostsAddress = matching.find(net.isIPv4) ?? matching[0]
  if (hostsAddress !== undefined) return { name, addresses: [hostsAddress] }
  const ipv4Result = await searchDns(process, { name, type: 'A' })
  const hasNoIpv4 =
    ipv4Result.response.status === 'NOERROR' && !ipv4Result.response.records.some(record => 'address' in record)
  const found = hasNoIpv4 ? await searchDns(process, { name, type: 'AAAA' }) : ipv4Result
  return {
    name: found.name,
    addresses: found.response.records.flatMap(record => ('address' in record ? [record.address] : []))
  }
}

/** Looks up a name using the search list in resolv.conf. */
export async function searchDns(
  process: Process,
  { name, type }: DnsQuestion
): Promise<{ name: string; response: DnsResponse }> {
  const conf = await process.fs.readFile('/etc/resolv.conf').catch(() => '')
  let response: DnsResponse = { status: 'NXDOMAIN', records: [], additional: [] }
  for (const candidate of namesToTry(name, readResolvConf(conf))) {
    const next = await process.wait(process.host.owner.lookup({ name: candidate, type }))
    if (next.records.length > 0) return { name: candidate, response: next }
    // A later candidate may still have the record. If none does, prefer NOERROR to an error, and an error to NXDOMAIN.
    if (next.status === 'NOERROR' || response.status === 'NXDOMAIN') response = next
  }
  return { name: name.replace(/\.$/, ''), response }
}

export async function resolveSocketAddress(
  process: Process,
  host: string,
  port: number
): Promise<SocketAddress & { readonly from?: string }> {
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw systemError('EINVAL')
  const [address] = (await resolve(process, host)).addresses
  if (address === undefined) throw systemError('ENOTFOUND')
  const { podIp } = process.host.run
  return { address, port, ...(podIp !== undefined && { from: podIp }) }
}

/** Runs a socket operation, and cancels it if the process ends. */
export async function runSocketOperation<T>(process: Process, operation: CancellableOperation<T>): Promise<T> {
  let cancel = (): void => undefined
  const done = new Promise<T>((resolve, reject) => {
    cancel = operation((error, value) => (error === undefined ? resolve(value as T) : reject(error)))
  })
  return process.wait(done).finally(() => (process.signal.aborted ? cancel() : undefined))
}

export async function openConnection(
  process: Process,
  transport: Transport,
  host: string,
  port: number,
  timeoutMs = transport === 'TCP' ? synTimeoutMs : connectTimeoutMs
): Promise<Stream> {
  const { network, machine } = process.host
  const destination = await resolveSocketAddress(process, host, port)
  if (transport === 'TCP') {
    const connect: CancellableOperation<Connection> = done => {
      const socket = network.connect(destination, destination.from, machine, timeoutMs, error =>
        done(error, new Connection(socket))
      )
      return () => socket.destroy()
    }
    return runSocketOperation(process, connect)
  }
  // Each datagram is sent from its own port, and a read returns the response to the most recent one.
  let response: Promise<Uint8Array | undefined> = Promise.resolve(undefined)
  let cancel = (): void => undefined
  const write = async (text: string): Promise<void> => {
    const cancelPrevious = cancel
    response = new Promise(resolve => {
      const request = { ...destination, transport, bytes: toBuffer(text), timeoutMs, bodyBytesMax: streamChunkBytes }
      cancel = exchange(network, machine, request)((_, bytes) => resolve(bytes))
    })
    await new Promise(resolve => setTimeout(resolve, 1)) // Give the datagram time to be sent.
    cancelPrevious()
  }
  const read = async (signal: AbortSignal): Promise<string | undefined> => {
    const bytes = await unlessAborted(response, signal)
    if (bytes !== undefined) response = Promise.resolve(undefined)
    return bytes && fromBuffer(bytes)
  }
  return new Device({ read, write, close: () => void setTimeout(cancel, 10) })
}

export class Connection extends Stream {
  readonly #socket: net.Socket
  readonly #changed = new ConditionVariable()

  constructor(socket: net.Socket) {
    super()
    this.#socket = socket
    for (const event of ['readable', 'end', 'close', 'drain', 'error']) socket.on(event, () => this.#changed.notify())
  }

  /** Closes the sending side of the connection. */
  shutdown(): void {
    this.#socket.end()
  }

  override async write(bytes: string, signal: AbortSignal): Promise<void> {
    const socket = this.#socket
    if (!socket.writable) throw systemError('EPIPE')
    socket.write(bytes, 'latin1')
    while (socket.writableNeedDrain && !socket.destroyed && !signal.aborted) await this.#changed.wait(signal)
  }

  protected override async next(signal: AbortSignal): Promise<string | undefined> {
    const socket = this.#socket
    while (!signal.aborted) {
      const bytes: Buffer | null = socket.read()
      if (bytes !== null) return fromBuffer(bytes)
      if (socket.readableEnded || socket.destroyed) break
      await this.#changed.wait(signal)
    }
    return undefined
  }

  /**
   * Pending output is still sent. Incoming data is discarded, because unread bytes would turn the close into a reset.
   */
  protected override close(): void {
    const socket = this.#socket
    socket.removeAllListeners('readable').resume().end()
    const timer = setTimeout(() => socket.destroy(), connectTimeoutMs).unref()
    socket.once('close', () => clearTimeout(timer))
  }
}

/** Listens on the pod's address until the process ends. Returns a function that waits for the next connection. */
export async function listen(process: Process, port: number): Promise<() => Promise<Connection>> {
  const { addresses } = process.host.network
  const address = process.host.run.podIp || loopback
  const backlog: net.Socket[] = []
  const connectionArrived = new ConditionVariable()
  const open = (host: string, port: number): Promise<{ socket: net.Server; port: number }> =>
    new Promise((resolve, reject) => {
      const server = net.createServer({ allowHalfOpen: true }, socket => {
        if (backlog.length >= backlogMax) socket.destroy()
        else backlog.push(socket.on('error', () => undefined))
        connectionArrived.notify()
      })
      server.on('error', reject)
      server.listen({ host, port, exclusive: true }, () =>
        resolve({ socket: server, port: (server.address() as net.AddressInfo).port })
      )
    })
  const { socket: server } = await bind(addresses, { transport: 'TCP', address, port }, open)
  const close = (): void => {
    for (const socket of backlog) socket.destroy()
    server.close()
    addresses.note('TCP', address, port, null)
  }
  if (process.signal.aborted) close()
  else process.signal.addEventListener('abort', close)
  return async () => {
    for (process.throwIfKilled(); backlog.length === 0; process.throwIfKilled())
      await connectionArrived.wait(process.signal)
    return new Connection(backlog.shift() as net.Socket)
  }
}
