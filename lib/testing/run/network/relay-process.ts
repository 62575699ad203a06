// The process that relays an isolated program's connections and lookups. It runs in the host's network, and serves
// listeners that were opened in the program's. Apart from the API, it dials only the addresses that the cluster gives
// it.
//
// It is a separate process so that `settled` and the clock can see whether it is busy.

import { spawn } from 'node:child_process'
import type { Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect, type Server, type Socket } from 'node:net'
import type { ProgramAddresses, ProgramLookup, ProgramRoute } from '../../../hosts/threads/index.js'
import { callControl } from '../../../io/control/node/index.js'
import { datagramBytesOf, encodeResponse, messageBytesMax, readQuery } from '../../../io/dns/index.js'
import { handleConnection, handleDatagram, type QueryHandler } from '../../../io/dns/node/index.js'
import { SocketSource } from '../../../io/namespace/node/index.js'
import { joinSockets, resetSocket } from '../../../io/network/index.js'
import { busyProcessTitle } from '../../../runtime/platform/index.js'
import { FailedCallCounts } from './failed-calls.js'
import { originalDestination, webhookClientAddress } from './packet-rules.js'
import { ServerErrors } from './server-errors.js'

export interface RelaySettings extends ProgramAddresses {
  readonly apiPort: number
  readonly controlSocket: string
  readonly namespace: string
  readonly nsenter: string
}

/** The first four come with a listener. The relay responds to `list` with the failed calls. */
export type RelayMessage = 'api' | 'cluster' | 'dns-tcp' | 'dns-udp' | 'list' | 'clear'

/** The message that tells the relay how to enter the program's network. */
export interface NetworkEntry {
  readonly nsenterFlags: readonly string[]
}

const settings: RelaySettings = JSON.parse(process.argv[2] ?? '')
const timeoutMs = 10_000
const connectionsMax = 256
const lookupsMax = 128
/** A call that has waited this long is probably a long poll, or expects no response. */
const busyMsMax = 2_000
/** The socket is paused, or the child would read a server's greeting. */
const dialScript = `process.on('disconnect', () => process.exit()).on('message', ({ id, address, port, localAddress }) => {
  const socket = require('node:net').connect({ port, host: address, localAddress }).pause()
  socket.on('connect', () => process.send({ id }, socket)).on('error', () => process.send({ id }))
})`

const failures = new FailedCallCounts()
const serverErrors = new ServerErrors()
const callsInFlight = new Map<object, NodeJS.Timeout>()
let lookups = 0
let programNetwork: NetworkEntry = { nsenterFlags: [] }
let programSockets: SocketSource | undefined
let clusterSockets: SocketSource | undefined

const askCluster = (method: string, params: object): Promise<unknown> =>
  callControl(settings.controlSocket, { method, params }, timeoutMs)

function beginCall(call: object): void {
  if (callsInFlight.size === 0) process.title = busyProcessTitle
  if (!callsInFlight.has(call)) callsInFlight.set(call, setTimeout(endCall, busyMsMax, call))
}

function endCall(call: object): void {
  clearTimeout(callsInFlight.get(call))
  if (callsInFlight.delete(call) && callsInFlight.size === 0) process.title = 'kabuki-relay'
}

/** It resets only writable sockets, because Node never exits after resetting one that is shutting down. */
function relayToApi(client: Socket): void {
  const server = connect(settings.apiPort, '127.0.0.1')
  for (const from of [client, server]) {
    const to = from === client ? server : client
    from.setNoDelay().pipe(to)
    from
      .on('error', () => (to.writable && !to.connecting ? to.resetAndDestroy() : to.destroy()))
      .on('close', () => to.destroySoon())
  }
}

/** The API keeps the address that it has on the host, unless the program listens there itself. */
async function relayToProgramOrApi(client: Socket): Promise<void> {
  beginCall(client)
  programSockets ??= startDialer(programNetwork.nsenterFlags)
  const request = { address: '127.0.0.1', port: settings.apiPort, localAddress: webhookClientAddress }
  const server = await programSockets.request(request, timeoutMs).catch(() => undefined)
  endCall(client)
  if (server !== undefined) joinSockets(client.setNoDelay(), server.setNoDelay())
  else if (!client.destroyed) relayToApi(client)
}

const startDialer = (nsenterFlags: readonly string[]): SocketSource =>
  new SocketSource(
    spawn(settings.nsenter, [...nsenterFlags, process.execPath, '-e', dialScript], {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc']
    })
  )

/**
 * A call is in flight from the connection's start, or from the program's latest request, until the server sends
 * something.
 */
async function relayToCluster(client: Socket): Promise<void> {
  const destination = originalDestination(client)
  client.on('error', () => undefined).on('close', () => endCall(client))
  if (destination === undefined) return resetSocket(client)
  if (destination.address === settings.apiService && destination.port === 443) return relayToApi(client)
  client.allowHalfOpen = true
  if (destination.address === '127.0.0.1' && destination.port === settings.apiPort) return relayToProgramOrApi(client)
  beginCall(client)
  const { target, reason, listener } = (await askCluster('programRoute', destination)) as ProgramRoute
  if (reason !== undefined) failures.add({ target, reason, count: 1 })
  if (listener === undefined) return resetSocket(client)
  const server = await dial(listener)
  joinSockets(client.setNoDelay(), server.setNoDelay())
  if (settings.networkPid === undefined) serverErrors.observe(client, server, target)
  client.on('data', () => beginCall(client))
  for (const event of ['data', 'end']) server.on(event, () => endCall(client))
}

async function dial({ address, port }: NonNullable<ProgramRoute['listener']>): Promise<Socket> {
  if (settings.networkPid === undefined) {
    const socket = connect(port, address)
    return once(socket, 'connect').then(() => socket)
  }
  clusterSockets ??= startDialer([`--target=${settings.networkPid}`, '--user', '--net', '--preserve-credentials'])
  return clusterSockets.request({ address, port }, timeoutMs)
}

async function lookUp(question: object): Promise<ProgramLookup['response']> {
  const { response, blockedName } = (await askCluster('programLookup', {
    question,
    namespace: settings.namespace
  })) as ProgramLookup
  if (blockedName !== undefined) failures.add({ target: `lookup of ${blockedName}`, reason: 'isolated', count: 1 })
  return response
}

const handleQuery: QueryHandler = (message, transport, _client, send) => {
  const query = readQuery(message)
  if (query === undefined || lookups >= lookupsMax) return false
  const respond = (response: Parameters<typeof encodeResponse>[1]): void => {
    send(encodeResponse(query, response, transport === 'UDP' ? datagramBytesOf(query) : messageBytesMax))
    lookups--
    endCall(query)
  }
  lookups++
  beginCall(query)
  if (typeof query.questionOrError === 'string') respond(query.questionOrError)
  else lookUp(query.questionOrError).then(respond, () => respond('SERVFAIL'))
  return true
}

const withLimit = (server: unknown): Server => Object.assign(server as Server, { maxConnections: connectionsMax })

const handlers: Readonly<Record<RelayMessage, (listener: unknown) => void>> = {
  api: server => (server as Server).on('connection', relayToApi),
  cluster: server =>
    withLimit(server).on('connection', client => relayToCluster(client).catch(() => resetSocket(client))),
  'dns-tcp': server => withLimit(server).on('connection', client => handleConnection(client, handleQuery)),
  'dns-udp': socket =>
    (socket as UdpSocket).on('message', (bytes, client) =>
      handleDatagram(bytes, client, socket as UdpSocket, handleQuery)
    ),
  list: () => process.send?.([...failures.list(), ...serverErrors.list()]),
  clear() {
    failures.clear()
    serverErrors.clear()
  }
}

process.on('disconnect', () => process.exit())
process.on('message', (message, listener) => {
  if (typeof message === 'string') handlers[message as RelayMessage](listener)
  else programNetwork = message as NetworkEntry
})
