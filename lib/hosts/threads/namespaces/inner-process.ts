// The process inside the cluster's namespaces, and its IPC protocol with the outer process. It exits whenever the outer
// process does.
//
// A socket stays in the network namespace where it was created. So this process creates the relay's sockets and hands
// them out, and no traffic passes through its main thread.

import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import * as net from 'node:net'
import { type AddressTable, useRelay } from '../../../io/network/index.js'
import type { Listener } from '../../../io/sockets/index.js'

/** A request from the outer process for a socket that is connected to a listener in the cluster. */
export interface SocketRequest extends Listener {
  readonly id: number
  /** If set, the request is for a TCP server that listens on the address, instead of a connected socket. */
  readonly listens?: true
  /** The address of a client of the advertised API. */
  readonly client?: string
}

export type InnerMessage =
  /** This message carries the handle of the server on which the relay accepts requests. */
  | { readonly type: 'relay'; readonly token: string }
  /** This message carries the socket's handle, unless the socket could not be connected or bound. */
  | { readonly type: 'socket'; readonly id: number }
  | { readonly type: 'ready'; readonly kubeconfig: string }

/** Connects to the outer process. Await this before starting a thread or claiming a port. */
export async function connectToOuterProcess(): Promise<void> {
  // If the outer process is killed, the cluster must die with it. The janitor process cleans up afterwards.
  const die = (): void => void process.kill(process.pid, 'SIGKILL')
  if (!process.connected) die()
  process.on('disconnect', die)
  process.on('message', (request: SocketRequest) => {
    if (request.listens === true) sendTcpServer(request)
    else if (request.transport === 'TCP') sendTcpSocket(request)
    else sendUdpSocket(request)
  })
  const access = { path: `\0kabuki-${randomBytes(8).toString('hex')}`, token: randomBytes(16).toString('hex') }
  const server = net.createServer().listen(access.path)
  await once(server, 'listening')
  await send({ type: 'relay', token: access.token }, server)
  server.close()
  useRelay(access)
}

export const notifyReady = (kubeconfig: string): Promise<void> => send({ type: 'ready', kubeconfig })

let clientAddresses: AddressTable | undefined

/**
 * After this call, a remote client's connections come from the loopback address that this table assigns to that client.
 */
export function setClientAddressTable(addresses: AddressTable): void {
  clientAddresses = addresses
}

function sendTcpSocket({ id, address, port, client }: SocketRequest): void {
  const localAddress = client && clientAddresses?.lend(client)
  // The socket is paused so that any data that the server sends first stays in the kernel until the outer process reads
  // it.
  const socket = new net.Socket({ noDelay: true }).pause()
  socket.on('error', () => void send({ type: 'socket', id }))
  socket.connect(
    { host: address, port, ...(localAddress && { localAddress }) },
    () => void send({ type: 'socket', id }, socket).then(() => socket.destroy())
  )
}

function sendTcpServer({ id, address, port }: SocketRequest): void {
  const server = net.createServer(early => early.on('error', () => undefined).resetAndDestroy())
  server.on('error', () => void send({ type: 'socket', id }))
  server.listen(
    { host: address, port, exclusive: true },
    () => void send({ type: 'socket', id }, server).then(() => server.close())
  )
}

function sendUdpSocket({ id, address }: SocketRequest): void {
  const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4')
  socket.on('error', () => void send({ type: 'socket', id }).then(() => socket.close()))
  socket.bind({ port: 0, exclusive: true }, () => void send({ type: 'socket', id }, socket).then(() => socket.close()))
}

const send = (message: InnerMessage, handle?: unknown): Promise<void> =>
  new Promise(resolve => process.send?.(message, handle as net.Socket, {}, () => resolve()))
