// Gives any thread access to the host's network. A cluster with real containers has its own network namespace. The
// process that started it stays outside, and connects and listens on its behalf (lib/hosts/threads/namespaces). Other
// clusters use the host's network directly.
//
// Each request opens a connection to an abstract Unix socket and exchanges one line of JSON each way. For a dial, the
// relayed bytes follow. A granted resource lasts as long as that connection, so a thread that dies leaks nothing. Pods
// with `hostNetwork` can see the socket, but do not have the token.

import * as net from 'node:net'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import type { SocketAddress, Transport } from '../sockets/index.js'

export interface RelayAccess {
  readonly path: string
  readonly token: string
}

export interface HostListenRequest {
  readonly transport: Transport
  /** The candidate endpoints. The first one that is available on the host is used. */
  readonly places: readonly SocketAddress[]
  /** Where to forward connections inside the cluster's namespace. Without a target, the port is only reserved. */
  readonly target?: SocketAddress
  /**
   * Set only for the API's advertised address. It allows a non-loopback endpoint, and passes each client's address to
   * the target.
   */
  readonly isAdvertised?: boolean
}

export type RelayRequest =
  | { readonly dial: { readonly host: string; readonly port: number } }
  | { readonly listen: HostListenRequest }
  | { readonly forward: { readonly address: string; readonly ports: readonly number[] } }
  | { readonly run: { readonly argv: readonly string[]; readonly input: string } }

export type RelayReply<V> = { readonly value: V } | { readonly code: string; readonly message: string }

export interface HostListener extends SocketAddress {
  /** Resolves when the host's port is released. Established connections stay open. */
  close(): Promise<void>
}

interface CommandResult {
  readonly code: number
  readonly stdout: string
}

const accessKey = 'kabuki-relay'
const lineBytesMax = 1 << 18
const newline = 10

const getRelayAccess = (): RelayAccess | undefined => getEnvironmentData(accessKey) as RelayAccess | undefined

/** Configures the relay for this thread and for all threads that it starts afterwards. */
export const useRelay = (access: RelayAccess): void => setEnvironmentData(accessKey, access)

/** Whether this process is in a cluster's own network namespace. */
export const hasOwnNetwork = (): boolean => getRelayAccess() !== undefined

/**
 * Resolves the name and opens a TCP connection from the host's network, without a timeout. Rejects with the system's
 * error and its `code`. It can reach the host's loopback, so use it only for registries and for addresses that an
 * administrator configured.
 */
export function dialHost(host: string, port: number, signal?: AbortSignal): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    const socket = new net.Socket()
    const abort = (): void => void socket.destroy(signal?.reason)
    signal?.addEventListener('abort', abort)
    socket.on('error', reject).once('close', () => signal?.removeEventListener('abort', abort))
    connectToHost(socket, { host, port }, () => {
      signal?.removeEventListener('abort', abort)
      resolve(socket)
    })
  })
}

/**
 * Works like `dialHost` with the caller's socket, which is destroyed with the error on failure. Do not write to the
 * socket before `connected` is called.
 */
export function connectToHost(
  socket: net.Socket,
  { host, port }: { host: string; port: number },
  connected: () => void
): void {
  if (!hasOwnNetwork())
    return void socket.connect({ host, port, noDelay: true, located: true } as net.TcpNetConnectOpts, connected)
  socket.resetAndDestroy = () => socket.destroy() // A Unix socket cannot be reset.
  request(socket, { dial: { host, port } }, connected)
}

/**
 * Listens on the host, without keeping the thread alive. Requires `hasOwnNetwork`. If no endpoint is available, rejects
 * with the system's error for the last one.
 */
export function listenOnHost(listen: HostListenRequest): Promise<HostListener> {
  return new Promise((resolve, reject) => {
    const socket = new net.Socket().on('error', reject)
    const closed = new Promise<void>(done => socket.once('close', () => done()))
    request<SocketAddress>(socket, { listen }, endpoint => {
      socket.resume().unref()
      const close = (): Promise<void> => {
        socket.ref().end()
        return closed
      }
      resolve({ ...endpoint, close })
    })
  })
}

/**
 * Forwards these TCP ports of `address` to the host's 127.0.0.1, for as long as the cluster runs. Requires
 * `hasOwnNetwork`.
 */
export function forwardToHost(address: string, ports: readonly number[]): Promise<void> {
  const socket = new net.Socket()
  const granted = new Promise<void>((resolve, reject) =>
    request(socket.on('error', reject), { forward: { address, ports } }, resolve)
  )
  return granted.finally(() => socket.destroy())
}

/**
 * Runs a Docker credential helper as the user on the host. No other program is allowed. Requires `hasOwnNetwork`.
 * Rejects with `ENOENT` if the helper is missing.
 */
export function runOnHost(argv: readonly string[], input: string): Promise<CommandResult> {
  const socket = new net.Socket()
  const result = new Promise<CommandResult>((resolve, reject) =>
    request(socket.on('error', reject), { run: { argv, input } }, resolve)
  )
  return result.finally(() => socket.destroy())
}

function request<V>(socket: net.Socket, message: RelayRequest, onSuccess: (value: V) => void): void {
  const { path, token } = getRelayAccess() as RelayAccess
  socket.connect({ path, located: true } as net.IpcNetConnectOpts).write(`${JSON.stringify({ token, ...message })}\n`)
  readLine(socket, line => {
    const reply = JSON.parse(line) as RelayReply<V>
    if ('code' in reply) socket.destroy(Object.assign(new Error(reply.message), { code: reply.code }))
    else onSuccess(reply.value)
  })
}

/**
 * Reads one line and leaves the remaining data in the socket. If no complete line arrives, the socket is destroyed with
 * an error.
 */
export function readLine(socket: net.Socket, onLine: (line: string) => void): void {
  let bytes = Buffer.alloc(0)
  const fail = (): void =>
    void socket.destroy(Object.assign(new Error('the relay to the host hung up'), { code: 'ECONNRESET' }))
  const onReadable = (): void => {
    const chunk = socket.read() as Buffer | null
    if (chunk !== null) bytes = Buffer.concat([bytes, chunk])
    const end = bytes.indexOf(newline)
    if (end < 0) return void (bytes.length > lineBytesMax && fail())
    socket.off('readable', onReadable).off('end', fail)
    if (end + 1 < bytes.length) socket.unshift(bytes.subarray(end + 1))
    onLine(bytes.toString('utf8', 0, end))
  }
  socket.on('readable', onReadable).on('end', fail)
}
