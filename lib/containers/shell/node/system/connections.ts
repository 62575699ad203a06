// Network access for the shell's programs. They use the cluster's sockets, with the pod's address as the source. The
// port's owner resolves DNS names.

import * as net from 'node:net'
import { type DnsAnswer, type DnsQuestion, namesToTry, readResolvConf } from '../../../../io/dns/index.js'
import { bind, connectTimeoutMs, loopback, synTimeoutMs } from '../../../../io/network/index.js'
import type { SocketAddress, Transport } from '../../../../io/sockets/index.js'
import { exchange, type Work } from '../../../../io/sockets/node/index.js'
import { fromBuffer, toBuffer } from './bytes.js'
import { systemError } from './failures.js'
import type { Process } from './process.js'
import { Condition, Device, pieceBytes, Stream, unlessAborted } from './streams.js'

const backlogMax = 128

/** Resolves a host name to its addresses. /etc/hosts takes precedence over DNS. */
export async function resolve(process: Process, name: string): Promise<{ name: string; addresses: readonly string[] }> {
  const bare = name.replace(/^\[(.*)\]$/, '$1') // URLs put IPv6 addresses in brackets.
  if (net.isIP(bare) !== 0) return { name, addresses: [bare] }
  if (name === 'localhost') return { name, addresses: [loopback] }
  const hosts = await process.fs.readFile('/etc/hosts').catch(() => '')
  const known = hosts.split('\n').map(line => line.replace(/#.*/, '').trim().split(/\s+/))
  const named = known.filter(([address = '', ...names]) => net.isIP(address) !== 0 && names.includes(name)).map(([address = '']) => address)
  const own = named.find(net.isIPv4) ?? named[0]
  if (own !== undefined) return { name, addresses: [own] }
  const four = await search(process, { name, type: 'A' })
  const isNone = four.answer.status === 'NOERROR' && !four.answer.records.some(record => 'address' in record)
  const found = isNone ? await search(process, { name, type: 'AAAA' }) : four
  return { name: found.name, addresses: found.answer.records.flatMap(record => ('address' in record ? [record.address] : [])) }
}

/** Looks up a name using the search list in resolv.conf. */
export async function search(process: Process, { name, type }: DnsQuestion): Promise<{ name: string; answer: DnsAnswer }> {
  const conf = await process.fs.readFile('/etc/resolv.conf').catch(() => '')
  let answer: DnsAnswer = { status: 'NXDOMAIN', records: [], additional: [] }
  for (const candidate of namesToTry(name, readResolvConf(conf))) {
    const next = await process.wait(process.host.owner.lookup({ name: candidate, type }))
    if (next.records.length > 0) return { name: candidate, answer: next }
    // A later candidate may still have the record. If none does, prefer NOERROR to an error, and an error to NXDOMAIN.
    if (next.status === 'NOERROR' || answer.status === 'NXDOMAIN') answer = next
  }
  return { name: name.replace(/\.$/, ''), answer }
}

export async function addressOf(process: Process, host: string, port: number): Promise<SocketAddress & { readonly from?: string }> {
  if (!Number.isInteger(port) || port < 1 || port > 65_535) throw systemError('EINVAL')
  const [address] = (await resolve(process, host)).addresses
  if (address === undefined) throw systemError('ENOTFOUND')
  const { podIp } = process.host.run
  return { address, port, ...(podIp !== undefined && { from: podIp }) }
}

/** Runs a socket operation, and cancels it if the process ends. */
export async function perform<T>(process: Process, work: Work<T>): Promise<T> {
  let cancel = (): void => undefined
  const done = new Promise<T>((resolve, reject) => {
    cancel = work((error, value) => (error === undefined ? resolve(value as T) : reject(error)))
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
  const at = await addressOf(process, host, port)
  if (transport === 'TCP') {
    const connect: Work<Connection> = done => {
      const socket = network.connect(at, at.from, machine, timeoutMs, error => done(error, new Connection(socket)))
      return () => socket.destroy()
    }
    return perform(process, connect)
  }
  // Each datagram is sent from its own port, and a read returns the response to the most recent one.
  let answer: Promise<Uint8Array | undefined> = Promise.resolve(undefined)
  let cancel = (): void => undefined
  const write = async (text: string): Promise<void> => {
    const cancelBefore = cancel
    answer = new Promise(resolve => {
      const request = { ...at, transport, bytes: toBuffer(text), timeoutMs, bodyBytesMax: pieceBytes }
      cancel = exchange(network, machine, request)((_, bytes) => resolve(bytes))
    })
    await new Promise(resolve => setTimeout(resolve, 1)) // Give the datagram time to be sent.
    cancelBefore()
  }
  const read = async (signal: AbortSignal): Promise<string | undefined> => {
    const bytes = await unlessAborted(answer, signal)
    if (bytes !== undefined) answer = Promise.resolve(undefined)
    return bytes && fromBuffer(bytes)
  }
  return new Device({ read, write, close: () => void setTimeout(cancel, 10) })
}

export class Connection extends Stream {
  readonly #socket: net.Socket
  readonly #changed = new Condition()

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

  /** Pending output is still sent. Incoming data is discarded, because unread bytes would turn the close into a reset. */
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
  const waiting: net.Socket[] = []
  const came = new Condition()
  const open = (host: string, port: number): Promise<{ socket: net.Server; port: number }> =>
    new Promise((resolve, reject) => {
      const server = net.createServer({ allowHalfOpen: true }, socket => {
        if (waiting.length >= backlogMax) socket.destroy()
        else waiting.push(socket.on('error', () => undefined))
        came.notify()
      })
      server.on('error', reject)
      server.listen({ host, port, exclusive: true }, () => resolve({ socket: server, port: (server.address() as net.AddressInfo).port }))
    })
  const { socket: server } = await bind(addresses, { transport: 'TCP', address, port }, open)
  const close = (): void => {
    for (const socket of waiting) socket.destroy()
    server.close()
    addresses.note('TCP', address, port, null)
  }
  if (process.signal.aborted) close()
  else process.signal.addEventListener('abort', close)
  return async () => {
    for (process.check(); waiting.length === 0; process.check()) await came.wait(process.signal)
    return new Connection(waiting.shift() as net.Socket)
  }
}
