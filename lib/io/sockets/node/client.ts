// Implements the one-shot client operations of the sockets port: dial, fetch and exchange. Each calls back exactly once.

import * as http from 'node:http'
import * as https from 'node:https'
import { isIP } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { joinHostPort } from '../../../runtime/std/index.js'
import {
  carryDatagram,
  connectionOf,
  distrustOf,
  encoded,
  faultOf,
  fieldsOf,
  type Network,
  noFinalStatus,
  signedPeer,
  socketError,
  trusting,
  type Way
} from '../../network/index.js'
import type { Destination, ExchangeRequest, FetchRequest, FetchResponse, SocketAddress } from '../index.js'
import { createSocket, familyOf } from './udp.js'

/** Starts an operation and returns a function that cancels it. A cancelled operation does not call `done`. */
export type Work<T> = (done: (error: Error | undefined, value?: T) => void) => () => void

export function dial(
  network: Network,
  machine: string,
  options: Destination & { readonly from?: string; readonly timeoutMs: number }
): Work<undefined> {
  return done => {
    const socket = network.connect(options, options.from, machine, options.timeoutMs, error => {
      socket.destroy()
      done(error)
    })
    return () => socket.destroy()
  }
}

export function fetchOnce(network: Network, machine: string, request: FetchRequest): Work<FetchResponse> {
  return once(request.timeoutMs, 'fetch', finish => {
    const { connectTimeoutMs, from } = request
    const timer = connectTimeoutMs === undefined ? undefined : setTimeout(() => finish(faultOf('dropped', request)), connectTimeoutMs)
    let call: http.ClientRequest | undefined
    const cancel = network.approach(request, from, machine, (way, carry) => {
      if (way === 'dropped') return // The request fails when its timeout expires.
      if (typeof way === 'string') return finish(faultOf(way, request))
      try {
        call = send(way, request, finish).once('socket', socket => {
          carry(socket)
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
  way: Extract<Way, object>,
  request: FetchRequest,
  finish: (error?: Error, response?: FetchResponse) => void
): http.ClientRequest {
  const { scheme, method, path, headers, body, bodyBytesMax, trust } = request
  const secure = scheme === 'https'
  const options = {
    ...connectionOf(way, secure),
    method,
    path,
    // Node does not set Content-Length for the body of a GET or DELETE request.
    headers: {
      host: hostHeader(request, secure),
      ...encoded(headers),
      ...(body && { 'content-length': body.length }),
      connection: 'close'
    },
    ...(secure && trusting(trust)),
    located: true
  }
  const call = (secure ? https : http).request(options)
  call.once('socket', socket => checkPod(socket as TLSSocket, request))
  call.on('error', error => finish(trust === undefined ? error : distrustOf(error)))
  call.on('upgrade', (_, socket) => {
    socket.destroy()
    finish(noFinalStatus(101))
  })
  call.on('response', response => {
    const { statusCode: status = 0 } = response
    if (status < 200) return finish(noFinalStatus(status))
    const chunks: Buffer[] = []
    let left = bodyBytesMax
    const complete = (): void => finish(undefined, { status, ...fieldsOf(response), body: joined(chunks) })
    response.on('data', (chunk: Buffer) => {
      chunks.push(chunk.subarray(0, left))
      left -= chunk.length
      if (left > 0) return
      complete()
      response.destroy()
    })
    response.on('end', complete)
    response.on('error', finish)
  })
  return call.end(body)
}

function checkPod(socket: TLSSocket, { podCaPem, trust, address }: FetchRequest): void {
  if (podCaPem === undefined) return
  socket.once('secureConnect', () => {
    const [peer, name] = [signedPeer(socket, podCaPem), trust?.serverName ?? address]
    const match = isIP(name) === 0 ? peer?.checkHost(name, { subject: 'never' }) : peer?.checkIP(name)
    if (match === undefined) socket.destroy(socketError('untrusted', `no trusted certificate for ${name}`))
  })
}

export function exchange(network: Network, machine: string, request: ExchangeRequest): Work<Uint8Array> {
  return request.transport === 'UDP' ? exchangeUdp(network, machine, request) : exchangeTcp(network, machine, request)
}

function exchangeTcp(network: Network, machine: string, request: ExchangeRequest): Work<Uint8Array> {
  return done => {
    const chunks: Buffer[] = []
    let left = request.bodyBytesMax
    let over = false
    const finish = (error?: Error): void => {
      if (over) return
      over = true
      clearTimeout(timer)
      socket.destroy()
      if (error === undefined || chunks.length > 0) done(undefined, joined(chunks))
      else done(error)
    }
    const timer = setTimeout(() => finish(), request.timeoutMs)
    const socket = network.connect(request, request.from, machine, request.timeoutMs, error => {
      if (error !== undefined) return finish(error)
      socket.on('error', finish)
      socket.on('data', (chunk: Buffer) => {
        chunks.push(chunk.subarray(0, left))
        left -= chunk.length
        if (left <= 0) finish()
      })
      socket.on('end', () => finish())
      socket.end(request.bytes)
    })
    return () => {
      over = true
      clearTimeout(timer)
      socket.destroy()
    }
  }
}

function exchangeUdp(network: Network, machine: string, request: ExchangeRequest): Work<Uint8Array> {
  return once(request.timeoutMs, 'no answer', finish => {
    const way = network.wayTo('UDP', request, request.from, machine)
    if (typeof way === 'string') return () => undefined // The datagram is dropped silently, so the request times out.
    const socket = createSocket(familyOf(way.host))
    let closed = false
    const close = (): void => {
      if (closed) return
      closed = true
      socket.close()
    }
    socket.on('error', finish)
    const route = () => network.routeTo(request, request.from, machine)
    socket.on('message', bytes => carryDatagram(route()?.back, () => finish(undefined, bytes.subarray(0, request.bodyBytesMax))))
    socket.bind({ port: 0, ...(way.localAddress !== undefined && { address: way.localAddress }) }, () => {
      if (closed) return
      socket.connect(way.port, way.host, (error?: Error) => {
        if (error !== undefined) finish(error)
        else carryDatagram(route()?.out, () => closed || socket.send(request.bytes))
      })
    })
    return close
  })
}

/** Wraps an operation so that it calls back once, within `timeoutMs`, and has released its resources by then. */
function once<T>(timeoutMs: number, what: string, start: (finish: (error?: Error, value?: T) => void) => () => void): Work<T> {
  return done => {
    let over = false
    let release: (() => void) | undefined
    const end = (): void => {
      over = true
      clearTimeout(timer)
      release?.()
    }
    const timer = setTimeout(() => finish(socketError('ETIMEDOUT', `${what} within ${timeoutMs} ms`)), timeoutMs)
    const finish = (error?: Error, value?: T): void => {
      if (over) return
      end()
      done(error, value)
    }
    try {
      release = start(finish)
    } catch (error) {
      finish(error as Error)
    }
    if (over) release?.()
    return () => {
      if (!over) end()
    }
  }
}

const hostHeader = ({ address, port }: SocketAddress, secure: boolean): string =>
  port === (secure ? 443 : 80) ? address : joinHostPort(address, port)

const joined = (chunks: readonly Buffer[]): Uint8Array => new Uint8Array(Buffer.concat(chunks))
