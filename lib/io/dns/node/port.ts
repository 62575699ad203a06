// Implements the DNS port (lib/io/dns/protocol.ts) with node:dgram and node:net.

import type * as net from 'node:net'
import {
  ask,
  type DeferredReply,
  definePort,
  type Flow,
  type Ref,
  type Rejection
} from '../../../runtime/actor/index.js'
import type { PortLoader } from '../../../runtime/threads/index.js'
import { AddressTable, bind, errorToRejection } from '../../network/index.js'
import type { SocketAddress, Transport } from '../../sockets/index.js'
import { openTcp, openUdp } from '../../sockets/node/index.js'
import {
  type DnsOwner,
  type DnsProtocol,
  type DnsQuestion,
  type DnsResponse,
  datagramBytesOf,
  encodeResponse,
  forwardingNameserver,
  messageBytesMax,
  readQuery
} from '../index.js'
import { forwardQuery, hostNameserver, resolveExternalCname } from './forwarding.js'
import { handleConnection, handleDatagram, type QueryHandler } from './transports.js'

const ownerTimeoutMs = 2_000 // Resolvers retry after 5 s.
const pendingQueriesMax = 4_096 // The limit is per owner. Further queries are dropped, and their clients retry.
// The limit on forwarded queries in flight per owner, each of which holds a socket. Further queries fail.
const forwardedMax = 512
const connectionsMax = 256

interface PendingQuery {
  readonly question: DnsQuestion
  reply(result: DnsResponse | 'SERVFAIL'): void
}

interface DnsEvents {
  asked(asked: PendingQuery): void
  opened(event: {
    readonly deferredReply: DeferredReply<unknown>
    readonly outcome: (SocketAddress & { readonly moved: boolean }) | Rejection
  }): void
}

export const loadDns: PortLoader = async () => services => (owner, post) => {
  const servers = new Set<{ close(): unknown }>()
  let waiting = 0
  let forwarded = 0
  const addresses = new AddressTable(services.portMemory)
  const handleQuery: QueryHandler = (message, transport, client, send) => {
    const query = readQuery(message)
    if (query === undefined || waiting >= pendingQueriesMax) return false
    const { questionOrError } = query
    const respond = (result: Parameters<typeof encodeResponse>[1] | Uint8Array): void =>
      send(
        result instanceof Uint8Array
          ? result
          : encodeResponse(query, result, transport === 'UDP' ? datagramBytesOf(query) : messageBytesMax)
      )
    if (typeof questionOrError === 'string') {
      respond(questionOrError)
      return true
    }
    const reply: PendingQuery['reply'] = result => {
      if (result === 'SERVFAIL' || result.isExternal !== true) return respond(result)
      const server = externalServerFor(addresses, client)
      if (server === undefined) return respond(result)
      if (forwarded >= forwardedMax) return respond('SERVFAIL')
      forwarded++
      void resolveExternally(message, transport, questionOrError, result, server).then(found => {
        forwarded--
        if (servers.size > 0) respond(found)
      })
    }
    waiting++
    const question = { ...questionOrError, client: addresses.twinOf(client) }
    post('asked', { question, reply } satisfies PendingQuery)
    return true
  }
  return definePort<DnsProtocol & DnsEvents>({
    name: 'dns',
    mailboxMax: 2 * pendingQueriesMax,
    on: {
      serve(ctx, _state, endpoint) {
        const deferredReply = ctx.defer()
        open(addresses, endpoint, servers, handleQuery).then(
          outcome => post('opened', { deferredReply, outcome }),
          error => post('opened', { deferredReply, outcome: errorToRejection(error) })
        )
        return deferredReply
      },
      opened: (ctx, _state, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome),
      *asked(_ctx, _state, { question, reply }): Flow<void> {
        const result = yield* ask(owner as Ref<DnsOwner>, ownerTimeoutMs, 'question', question)
        waiting--
        reply(result.ok ? result.value : 'SERVFAIL')
      }
    },
    stopping() {
      for (const server of servers) server.close()
      servers.clear()
    }
  })
}

/**
 * Returns the name server for names outside the cluster. Only real pods and clients on other machines can resolve such
 * names.
 */
function externalServerFor(addresses: AddressTable, client: string): string | undefined {
  if (addresses.isRouted) return forwardingNameserver
  return addresses.isGuest(addresses.nameOf(client)) ? hostNameserver() : undefined
}

/** Falls back to the cluster's own response if there is no route to the external server. */
async function resolveExternally(
  message: Buffer,
  transport: Transport,
  question: DnsQuestion,
  localResponse: DnsResponse,
  server: string
) {
  if (localResponse.records.length > 0) return resolveExternalCname(localResponse, question, server)
  const response = await forwardQuery(message, transport, server)
  return response === 'unreachable' ? localResponse : response === 'silent' ? 'SERVFAIL' : response
}

/** Listens on both UDP and TCP. The TCP listener uses the same port as the UDP socket. */
async function open(
  addresses: AddressTable,
  endpoint: SocketAddress,
  servers: Set<{ close(): unknown }>,
  handleQuery: QueryHandler
) {
  const { socket, ...bound } = await bind(addresses, { ...endpoint, transport: 'UDP' }, openUdp)
  servers.add(withCloseCallback(socket, () => addresses.note('UDP', endpoint.address, endpoint.port, null)))
  socket.on('message', (bytes, client) => handleDatagram(bytes, client, socket, handleQuery))
  const port = endpoint.port === 0 ? bound.port : endpoint.port
  const tcp = await bind(addresses, { ...endpoint, port, transport: 'TCP' }, openTcp)
  servers.add(withCloseCallback(tcp.socket, () => addresses.note('TCP', endpoint.address, endpoint.port, null)))
  const open = new Set<net.Socket>()
  tcp.socket.maxConnections = connectionsMax
  tcp.socket.on('connection', socket => {
    open.add(socket)
    socket.on('close', () => open.delete(socket))
    handleConnection(socket, handleQuery)
  })
  servers.add({ close: () => open.forEach(socket => void socket.destroy()) })
  return bound
}

const withCloseCallback = (socket: { close(): unknown }, onClosed: () => void) => ({
  close() {
    socket.close()
    onClosed()
  }
})
