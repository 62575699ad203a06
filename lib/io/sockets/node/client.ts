// Implements the one-shot client operations of the sockets port: dial, fetch and exchange. Each calls back exactly
// once.

import * as http from 'node:http'
import * as https from 'node:https'
import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { dropsAllTraffic } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import {
  applyFaultsToDatagram,
  connectionOptionsFor,
  type DialTarget,
  dialError,
  encodeHeaders,
  informationalStatusError,
  type Network,
  normalizeCertificateError,
  type RouteConditions,
  readHeaderFields,
  socketError,
  tlsOptionsFor,
  verifyPeerChain
} from '../../network/index.js'
import type { Destination, ExchangeRequest, FetchRequest, FetchResponse, SocketAddress } from '../index.js'
import { createSocket, familyOf } from './udp-proxy-listener.js'

/** Starts an operation and returns a function that cancels it. A cancelled operation does not call `done`. */
export type CancellableOperation<T> = (done: (error: Error | undefined, value?: T) => void) => () => void

const clusterTimeoutSlackMs = 50

export function dial(
  network: Network,
  machine: string,
  options: Destination & { readonly from?: string; readonly timeoutMs: number }
): CancellableOperation<undefined> {
  return done => {
    const socket = network.connect(options, options.from, machine, options.timeoutMs, error => {
      socket.destroy()
      done(error)
    })
    return () => socket.destroy()
  }
}

/** Whether a fault keeps every response from arriving in time. */
export function isDoomed(route: RouteConditions | undefined, timeoutMs: number): boolean {
  if (route === undefined) return false
  const { out, back } = route
  return dropsAllTraffic(out) || dropsAllTraffic(back) || (out.delayMs ?? 0) + (back.delayMs ?? 0) >= timeoutMs
}

/** Adds a timeout that follows an advance of the clock. In real time, the operation's own timeout comes first. */
export function withClusterTimeout<T>(
  network: Network,
  request: Destination & { readonly timeoutMs: number },
  operation: CancellableOperation<T>
): CancellableOperation<T> {
  return done => {
    const cancelTimer = network.services.after(request.timeoutMs + clusterTimeoutSlackMs, () => {
      cancelOperation()
      done(dialError('dropped', request))
    })
    const cancelOperation = operation((error, value) => {
      cancelTimer()
      done(error, value)
    })
    return () => {
      cancelTimer()
      cancelOperation()
    }
  }
}

export function fetchOnce(
  network: Network,
  machine: string,
  request: FetchRequest
): CancellableOperation<FetchResponse> {
  return withTimeout(request.timeoutMs, 'fetch', finish => {
    const { connectTimeoutMs, from } = request
    const timer =
      connectTimeoutMs === undefined
        ? undefined
        : setTimeout(() => finish(dialError('dropped', request)), connectTimeoutMs)
    let call: http.ClientRequest | undefined
    const cancel = network.prepareDial(request, from, machine, (target, applyFaults) => {
      if (target === 'dropped') return // The request fails when its timeout expires.
      if (typeof target === 'string') return finish(dialError(target, request))
      try {
        call = send(target, request, finish).once('socket', socket => {
          applyFaults(socket)
          if (socket.connecting) socket.once('connect', () => clearTimeout(timer))
          else clearTimeout(timer)
        })
      } catch (error) {
        finish(error as Error) // Node throws if the path, a header name or the port is invalid.
      }
    })
    return () => {
      clearTimeout(timer)
      cancel()
      call?.destroy()
    }
  })
}

function send(
  target: Extract<DialTarget, object>,
  request: FetchRequest,
  finish: (error?: Error, response?: FetchResponse) => void
): http.ClientRequest {
  const { scheme, method, path, headers, body, bodyBytesMax, trust } = request
  const secure = scheme === 'https'
  const options = {
    ...connectionOptionsFor(target, secure),
    method,
    path,
    // Node does not set Content-Length for the body of a GET or DELETE request.
    headers: {
      host: hostHeader(request, secure),
      ...encodeHeaders(headers),
      ...(body && { 'content-length': body.length }),
      connection: 'close'
    },
    ...(secure && tlsOptionsFor(trust)),
    located: true
  }
  const call = (secure ? https : http).request(options)
  call.once('socket', socket => verifyPodCertificate(socket as TLSSocket, request))
  call.on('error', error => finish(trust === undefined ? error : normalizeCertificateError(error)))
  call.on('upgrade', (_, socket) => {
    socket.destroy()
    finish(informationalStatusError(101))
  })
  call.on('response', response => {
    const { statusCode: status = 0 } = response
    if (status < 200) return finish(informationalStatusError(status))
    const chunks: Buffer[] = []
    let remainingBytes = bodyBytesMax
    const complete = (): void =>
      finish(undefined, { status, ...readHeaderFields(response), body: concatChunks(chunks) })
    response.on('data', (chunk: Buffer) => {
      chunks.push(chunk.subarray(0, remainingBytes))
      remainingBytes -= chunk.length
      if (remainingBytes > 0) return
      complete()
      response.destroy()
    })
    response.on('end', complete)
    response.on('error', finish)
  })
  return call.end(body)
}

function verifyPodCertificate(socket: TLSSocket, { podCaPem, trust, address }: FetchRequest): void {
  if (podCaPem === undefined) return
  socket.once('secureConnect', () => {
    const [peer, name] = [verifyPeerChain(socket, podCaPem), trust?.serverName ?? address]
    const match = isIP(name) === 0 ? peer?.checkHost(name, { subject: 'never' }) : peer?.checkIP(name)
    if (match === undefined) socket.destroy(socketError('untrusted', `no trusted certificate for ${name}`))
  })
}

export function exchange(
  network: Network,
  machine: string,
  request: ExchangeRequest
): CancellableOperation<Uint8Array> {
  return request.transport === 'UDP' ? exchangeUdp(network, machine, request) : exchangeTcp(network, machine, request)
}

function exchangeTcp(network: Network, machine: string, request: ExchangeRequest): CancellableOperation<Uint8Array> {
  return done => {
    const chunks: Buffer[] = []
    let remainingBytes = request.bodyBytesMax
    let isFinished = false
    const finish = (error?: Error): void => {
      if (isFinished) return
      isFinished = true
      clearTimeout(timer)
      socket.destroy()
      if (error === undefined || chunks.length > 0) done(undefined, concatChunks(chunks))
      else done(error)
    }
    const timer = setTimeout(() => finish(), request.timeoutMs)
    const socket = network.connect(request, request.from, machine, request.timeoutMs, error => {
      if (error !== undefined) return finish(error)
      socket.on('error', finish)
      socket.on('data', (chunk: Buffer) => {
        chunks.push(chunk.subarray(0, remainingBytes))
        remainingBytes -= chunk.length
        if (remainingBytes <= 0) finish()
      })
      socket.on('end', () => finish())
      socket.end(request.bytes)
    })
    return () => {
      isFinished = true
      clearTimeout(timer)
      socket.destroy()
    }
  }
}

function exchangeUdp(network: Network, machine: string, request: ExchangeRequest): CancellableOperation<Uint8Array> {
  return withTimeout(request.timeoutMs, 'no answer', finish => {
    const target = network.resolveTarget('UDP', request, request.from, machine)
    // Where the address exists, the system reports the closed port.
    if (
      target === 'refused' &&
      network.addresses.standIn(request.address) !== network.addresses.twinOf(request.address)
    )
      setImmediate(finish, dialError(target, request))
    // The datagram is dropped silently, so the request times out.
    if (typeof target === 'string') return () => undefined
    const socket = createSocket(familyOf(target.host))
    let closed = false
    const close = (): void => {
      if (closed) return
      closed = true
      socket.close()
    }
    socket.on('error', finish)
    const route = () => network.routeTo(request, request.from, machine)
    socket.on('message', bytes =>
      applyFaultsToDatagram(route()?.back, () => finish(undefined, bytes.subarray(0, request.bodyBytesMax)))
    )
    target.identify?.(socket)
    socket.bind({ port: 0, ...(target.localAddress !== undefined && { address: target.localAddress }) }, () => {
      if (closed) return
      socket.connect(target.port, target.host, (error?: Error) => {
        if (error !== undefined) finish(error)
        else applyFaultsToDatagram(route()?.out, () => closed || socket.send(request.bytes))
      })
    })
    return close
  })
}

/** Wraps an operation so that it calls back once, within `timeoutMs`, and has released its resources by then. */
function withTimeout<T>(
  timeoutMs: number,
  description: string,
  start: (finish: (error?: Error, value?: T) => void) => () => void
): CancellableOperation<T> {
  return done => {
    let isFinished = false
    let release: (() => void) | undefined
    const end = (): void => {
      isFinished = true
      clearTimeout(timer)
      release?.()
    }
    const timer = setTimeout(() => finish(socketError('ETIMEDOUT', `${description} within ${timeoutMs} ms`)), timeoutMs)
    const finish = (error?: Error, value?: T): void => {
      if (isFinished) return
      end()
      done(error, value)
    }
    try {
      release = start(finish)
    } catch (error) {
      finish(error as Error)
    }
    if (isFinished) release?.()
    return () => {
      if (!isFinished) end()
    }
  }
}

const hostHeader = ({ address, port }: SocketAddress, secure: boolean): string =>
  port === (secure ? 443 : 80) ? address : joinHostPort(address, port)

const concatChunks = (chunks: readonly Buffer[]): Uint8Array => new Uint8Array(Buffer.concat(chunks))
