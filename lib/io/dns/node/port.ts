// Implements the DNS port (lib/io/dns/protocol.ts) with node:dgram and node:net.

import type * as dgram from 'node:dgram'
import type * as net from 'node:net'
import { ask, type Flow, type Later, portOf, type Ref, type Refusal } from '../../../runtime/actor/index.js'
import type { PortLoader } from '../../../runtime/threads/index.js'
import { AddressTable, bind, refusalOf } from '../../network/index.js'
import type { SocketAddress, Transport } from '../../sockets/index.js'
import { openTcp, openUdp } from '../../sockets/node/index.js'
import { type DnsAnswer, type DnsOwner, type DnsProtocol, type DnsQuestion, worldNameserver } from '../index.js'
import { forward, framed, hostNameserver, withAddresses } from './forwarding.js'
import { datagramBytesOf, messageBytesMax, readQuery, responseTo } from './message.js'

const answerMs = 2_000 // Resolvers retry after 5 s.
const waitingMax = 4_096 // The limit is per owner. Further queries are dropped, and their clients retry.
const forwardedMax = 512 // The limit on forwarded queries in flight per owner, each of which holds a socket. Further queries fail.
const connectionsMax = 256
const idleMs = 10_000 // Idle timeout for a TCP connection.
const pipelinedMax = 16 // The limit on pending queries per TCP connection. Reading pauses at the limit.

interface Asked {
  readonly question: DnsQuestion
  reply(answer: DnsAnswer | 'SERVFAIL'): void
}

/** Sends the response to a query, immediately or later. Returns false if the query is dropped. */
type Answering = (message: Buffer, transport: Transport, client: string, send: (response: Buffer) => void) => boolean

interface DnsEvents {
  asked(asked: Asked): void
  opened(event: { readonly later: Later<unknown>; readonly outcome: (SocketAddress & { readonly moved: boolean }) | Refusal }): void
}

export const loadDns: PortLoader = async () => services => (owner, post) => {
  const servers = new Set<{ close(): unknown }>()
  let waiting = 0
  let forwarded = 0
  const addresses = new AddressTable(services.portMemory)
  const answering: Answering = (message, transport, client, send) => {
    const query = readQuery(message)
    if (query === undefined || waiting >= waitingMax) return false
    const { asked } = query
    const respond = (answer: Parameters<typeof responseTo>[1] | Buffer): void =>
      send(Buffer.isBuffer(answer) ? answer : responseTo(query, answer, transport === 'UDP' ? datagramBytesOf(query) : messageBytesMax))
    if (typeof asked === 'string') {
      respond(asked)
      return true
    }
    const reply: Asked['reply'] = answer => {
      if (answer === 'SERVFAIL' || answer.isForeign !== true) return respond(answer)
      const server = worldServerFor(addresses, client)
      if (server === undefined) return respond(answer)
      if (forwarded >= forwardedMax) return respond('SERVFAIL')
      forwarded++
      void askWorld(message, transport, asked, answer, server).then(found => {
        forwarded--
        if (servers.size > 0) respond(found)
      })
    }
    waiting++
    post('asked', { question: asked, reply } satisfies Asked)
    return true
  }
  return portOf<DnsProtocol & DnsEvents>({
    name: 'dns',
    mailboxMax: 2 * waitingMax,
    on: {
      serve(ctx, _state, at) {
        const later = ctx.defer()
        open(addresses, at, servers, answering).then(
          outcome => post('opened', { later, outcome }),
          error => post('opened', { later, outcome: refusalOf(error) })
        )
        return later
      },
      opened: (ctx, _state, { later, outcome }) => ctx.answer(later, outcome),
      *asked(_ctx, _state, { question, reply }): Flow<void> {
        const answer = yield* ask(owner as Ref<DnsOwner>, answerMs, 'question', question)
        waiting--
        reply(answer.ok ? answer.value : 'SERVFAIL')
      }
    },
    stopping() {
      for (const server of servers) server.close()
      servers.clear()
    }
  })
}

/** Returns the name server for names outside the cluster. Only real pods and clients on other machines can resolve such names. */
function worldServerFor(addresses: AddressTable, client: string): string | undefined {
  if (addresses.isRouted) return worldNameserver
  return addresses.isGuest(addresses.nameOf(client)) ? hostNameserver() : undefined
}

/** Falls back to the cluster's own response if there is no route to the external server. */
async function askWorld(message: Buffer, transport: Transport, question: DnsQuestion, own: DnsAnswer, server: string) {
  if (own.records.length > 0) return withAddresses(own, question, server)
  const response = await forward(message, transport, server)
  return response === 'unreachable' ? own : response === 'silent' ? 'SERVFAIL' : response
}

/** Listens on both UDP and TCP. The TCP listener uses the same port as the UDP socket. */
async function open(addresses: AddressTable, at: SocketAddress, servers: Set<{ close(): unknown }>, answering: Answering) {
  const { socket, ...place } = await bind(addresses, { ...at, transport: 'UDP' }, openUdp)
  servers.add(closing(socket, () => addresses.note('UDP', at.address, at.port, null)))
  socket.on('message', (bytes, client) => datagram(bytes, client, socket, answering))
  const port = at.port === 0 ? place.port : at.port
  const tcp = await bind(addresses, { ...at, port, transport: 'TCP' }, openTcp)
  servers.add(closing(tcp.socket, () => addresses.note('TCP', at.address, at.port, null)))
  const open = new Set<net.Socket>()
  tcp.socket.maxConnections = connectionsMax
  tcp.socket.on('connection', socket => {
    open.add(socket)
    socket.on('close', () => open.delete(socket))
    connection(socket, answering)
  })
  servers.add({ close: () => open.forEach(socket => void socket.destroy()) })
  return place
}

const closing = (socket: { close(): unknown }, closed: () => void) => ({
  close() {
    socket.close()
    closed()
  }
})

function datagram(bytes: Buffer, client: dgram.RemoteInfo, socket: dgram.Socket, answering: Answering): void {
  if (client.port !== 0)
    answering(bytes, 'UDP', client.address, response => socket.send(response, client.port, client.address, () => undefined))
}

/**
 * Serves length-prefixed messages (RFC 1035, 4.2.2). A client that half-closes the connection still gets its responses.
 * A client that does not read its responses is blocked.
 */
function connection(socket: net.Socket, answering: Answering): void {
  let length: number | undefined // The length of the next message.
  let unanswered = 0
  const send = (response: Buffer): void => {
    socket.write(framed(response), () => {
      unanswered--
      read()
    })
  }
  const read = (): void => {
    while (unanswered < pipelinedMax && !socket.destroyed) {
      const bytes: Buffer | null = socket.read(length ?? 2)
      if (bytes === null) break
      const isWhole = bytes.length === (length ?? 2) // At the end of the stream, Node may return fewer bytes than requested.
      if (isWhole && length === undefined && bytes.readUInt16BE(0) > 0) length = bytes.readUInt16BE(0)
      else if (isWhole && length !== undefined && answering(bytes, 'TCP', socket.remoteAddress ?? '', send)) {
        length = undefined
        unanswered++
      } else socket.destroy()
    }
    if (unanswered === 0 && socket.readableEnded) socket.end()
  }
  socket.setTimeout(idleMs, () => socket.destroy())
  socket.on('error', () => undefined)
  socket.on('readable', read)
  socket.on('end', read)
}
