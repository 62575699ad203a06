// The outer process's side of lib/io/network/host-relay.ts. It dials, listens and runs credential helpers on the host
// for the cluster's threads. Every request needs the token.

import { execFile } from 'node:child_process'
import { timingSafeEqual } from 'node:crypto'
import * as net from 'node:net'
import type { SocketSource } from '../../../io/namespace/node/index.js'
import { joinSockets, type RelayReply, type RelayRequest, readLine } from '../../../io/network/index.js'
import { forwardPorts } from './forwarded-ports.js'
import { HostListeners } from './host-listeners.js'

/** The limit on outgoing connections and listeners combined. */
const requestsMax = 32_768
const requestTimeoutMs = 60_000
const dialTimeoutMs = 60_000
const runTimeoutMs = 60_000
const outputBytesMax = 32_768
const credentialHelperPattern = /^docker-credential-[\w.-]+$/

export function serveRelay(server: net.Server, token: string, sockets: SocketSource): void {
  const listeners = new HostListeners(sockets)
  server.maxConnections = requestsMax
  server.on('error', () => undefined)
  server.on('connection', socket => {
    socket.allowHalfOpen = true
    socket.resetAndDestroy = () => socket.destroy() // A Unix socket has no reset.
    const timer = setTimeout(() => socket.destroy(), requestTimeoutMs)
    socket.on('error', () => undefined).on('close', () => clearTimeout(timer))
    readLine(socket, line => {
      clearTimeout(timer)
      const request = parseRequest(line, token)
      if (request === undefined) return void socket.destroy()
      handleRequest(socket, request, listeners, sockets).catch(
        (error: NodeJS.ErrnoException & { readonly errors?: readonly NodeJS.ErrnoException[] }) => {
          // A name with several addresses fails with an error for each.
          const { code = 'EINVAL', message } = error.errors?.[0] ?? error
          reply(socket, { code, message }).destroySoon()
        }
      )
    })
  })
}

function parseRequest(line: string, token: string): RelayRequest | undefined {
  try {
    const request = JSON.parse(line)
    return typeof request.token === 'string' && timingSafeEqual(Buffer.from(request.token), Buffer.from(token))
      ? request
      : undefined
  } catch {
    return undefined
  }
}

function reply(socket: net.Socket, response: RelayReply<unknown>): net.Socket {
  socket.write(`${JSON.stringify(response)}\n`)
  return socket
}

async function handleRequest(
  socket: net.Socket,
  request: RelayRequest,
  listeners: HostListeners,
  sockets: SocketSource
): Promise<void> {
  if ('dial' in request) return dial(socket, request.dial)
  if ('forward' in request) {
    void forwardPorts(sockets, request.forward.address, request.forward.ports)
    return reply(socket, { value: null }).destroySoon()
  }
  if ('listen' in request) {
    const { boundAddress, close } = await listeners.open(request.listen)
    const end = (): void => {
      close()
      socket.destroy()
    }
    if (socket.destroyed || socket.readableEnded) return end()
    return void reply(socket, { value: boundAddress }).on('end', end).on('close', end).resume()
  }
  reply(socket, { value: await runCredentialHelper(request.run) }).destroySoon()
}

const dial = (socket: net.Socket, { host, port }: { readonly host: string; readonly port: number }): Promise<void> =>
  new Promise((resolve, reject) => {
    const remote = net.connect({ host, port, noDelay: true, allowHalfOpen: true, timeout: dialTimeoutMs })
    const giveUp = (): void =>
      void remote.destroy(Object.assign(new Error(`connect ETIMEDOUT ${host}:${port}`), { code: 'ETIMEDOUT' }))
    // The client sends nothing before the reply, so the end of its stream means that it has gone away.
    socket.on('end', giveUp).on('close', giveUp).read(0)
    remote.on('error', reject).on('timeout', giveUp)
    remote.on('connect', () => {
      remote.setTimeout(0).off('error', reject)
      socket.off('end', giveUp).off('close', giveUp)
      joinSockets(reply(socket, { value: null }), remote)
      resolve()
    })
  })

const runCredentialHelper = ({
  argv: [program = '', ...args],
  input
}: Extract<RelayRequest, { run: unknown }>['run']) =>
  new Promise((resolve, reject) => {
    if (!credentialHelperPattern.test(program)) throw new Error(`${program} is not a credential helper`)
    const child = execFile(program, args, { timeout: runTimeoutMs, maxBuffer: outputBytesMax }, (error, stdout) =>
      typeof error?.code === 'string'
        ? reject(error)
        : resolve({ code: error === null ? 0 : (error.code ?? 1), stdout })
    )
    child.stdin?.on('error', () => undefined).end(input)
  })
