// Proxies a request to another server and relays its response, which may be a body of any length or an upgraded
// connection.

import * as http from 'node:http'
import * as https from 'node:https'
import type { Duplex } from 'node:stream'
import {
  type ApplyFaults,
  connectionOptionsFor,
  connectTimeoutMs,
  type DialTarget,
  dialError,
  encodeHeaders,
  informationalStatusError,
  joinStreams,
  type Network,
  normalizeCertificateError,
  readHeaderFields,
  socketError,
  tlsOptionsFor
} from '../../../network/index.js'
import { endToEndHeaders } from '../../../sockets/index.js'
import type { HttpRelayRequest, HttpRelayResult } from '../../index.js'
import type { Exchange } from '../exchange.js'
import { UpgradeExchange } from './upgrade-exchange.js'
import { spdyTranslationFor } from './web-socket-to-spdy.js'

/** Upstream reads the same amount of a kubelet's error response. */
const unrelayedBodyBytesMax = 50_000
/** TCP keep-alive detects a server on another machine that disappears in the middle of a response. */
const keepAliveMs = 30_000

/** Calls `done` once, when the other server starts to respond or turns out to be unreachable. */
export function relay(
  exchange: Exchange,
  request: HttpRelayRequest,
  network: Network,
  machine: string,
  done: (outcome: Error | HttpRelayResult) => void
): void {
  const dial = (target: DialTarget, applyFaults: ApplyFaults): void => {
    if (target === 'dropped')
      return void setTimeout(
        () => done(dialError(target, request)),
        Math.min(request.timeoutMs, connectTimeoutMs)
      ).unref()
    if (typeof target === 'string') return done(dialError(target, request))
    if (exchange.closed) return done(socketError('ECONNRESET', 'the client left during a partition'))
    try {
      relayTo(exchange, request, target, applyFaults, done)
    } catch (error) {
      done(error as Error)
    }
  }
  network.prepareDial(request, undefined, machine, dial, Math.max(0, request.timeoutMs - connectTimeoutMs))
}

function relayTo(
  exchange: Exchange,
  request: HttpRelayRequest,
  target: Extract<DialTarget, object>,
  applyFaults: ApplyFaults,
  done: (outcome: Error | HttpRelayResult) => void
): void {
  const { scheme, path, body, trust, marks, bodyUnder, timeoutMs } = request
  const upgrade = exchange instanceof UpgradeExchange && bodyUnder === undefined ? exchange : undefined
  const translation = upgrade && spdyTranslationFor(upgrade, request)
  const { method, headers } = translation ?? request
  const options: https.RequestOptions & { located: true } = {
    ...connectionOptionsFor(target, scheme === 'https'),
    method,
    path,
    headers: {
      ...encodeHeaders(headers),
      ...connectionHeaders(translation?.upgrade ?? upgrade?.request.headers.upgrade),
      ...(body.length > 0 && { 'content-length': body.length })
    },
    located: true,
    ...(scheme === 'https' && tlsOptionsFor(trust))
  }
  const call = (scheme === 'https' ? https : http).request(options)
  call.once('socket', socket => applyFaults(socket.setKeepAlive(true, keepAliveMs)))
  let isSettled = false
  const settle = (outcome: Error | HttpRelayResult): void => {
    if (isSettled) return
    isSettled = true
    clearTimeout(timer)
    done(outcome)
  }
  const timer = setTimeout(() => call.destroy(socketError('ETIMEDOUT', `no answer within ${timeoutMs} ms`)), timeoutMs)
  call.on('error', error => settle(normalizeCertificateError(error)))
  call.on('upgrade', (response: http.IncomingMessage, socket: Duplex, head: Buffer) => {
    if (upgrade === undefined) {
      socket.destroy()
      return settle(informationalStatusError(101))
    }
    settle({ status: 101 })
    if (head.length > 0) socket.unshift(head)
    if (translation === undefined) joinStreams(upgrade.acceptUpgrade(response.rawHeaders), socket)
    else translation.bridge(socket)
    // This makes the port send `httpClosed` to its owner at the end, as for any relayed request.
    exchange.responded = false
  })
  call.on('response', (response: http.IncomingMessage) => {
    const { statusCode: status = 0 } = response
    if (status < 200) return void call.destroy(informationalStatusError(status))
    const shouldRelay = bodyUnder === undefined ? request.translates === undefined || status >= 400 : status === 200
    if (!shouldRelay) return readUnrelayedBody(response, withheld => settle({ status, withheld }))
    settle({ status })
    exchange.begin(status, { ...(bodyUnder ?? endToEndHeaders(readHeaderFields(response))), ...marks })
    pipeResponse(response, exchange)
  })
  exchange.onClosed(() => call.destroy())
  call.end(body)
}

const connectionHeaders = (upgrade: string | undefined): http.OutgoingHttpHeaders =>
  upgrade === undefined ? { connection: 'close' } : { connection: 'Upgrade', upgrade }

function pipeResponse(response: http.IncomingMessage, exchange: Exchange): void {
  response.on('data', (chunk: Buffer) => {
    if (exchange.write(chunk)) return
    response.pause()
    exchange.onDrained(() => response.resume())
  })
  response.on('end', () => exchange.end())
  response.on('error', () => exchange.abort())
}

function readUnrelayedBody(response: http.IncomingMessage, done: (text: string) => void): void {
  let text = ''
  response.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk
    if (text.length >= unrelayedBodyBytesMax) response.destroy()
  })
  response.on('error', () => undefined).on('close', () => done(text.slice(0, unrelayedBodyBytesMax)))
}
