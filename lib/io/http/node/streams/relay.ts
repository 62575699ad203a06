// Proxies a request to another server and relays its response, which may be a body of any length or an upgraded connection.

import * as http from 'node:http'
import * as https from 'node:https'
import type { Duplex } from 'node:stream'
import {
  type Carry,
  connectionOf,
  connectTimeoutMs,
  distrustOf,
  encoded,
  faultOf,
  fieldsOf,
  joinStreams,
  type Network,
  noFinalStatus,
  socketError,
  trusting,
  type Way
} from '../../../network/index.js'
import { endToEnd } from '../../../sockets/index.js'
import type { HttpRelay, HttpRelayed } from '../../index.js'
import type { Exchange } from '../exchange.js'
import { translationOf } from './translation.js'
import { UpgradeExchange } from './upgrade-exchange.js'

/** Upstream reads the same amount of a kubelet's error response. */
const withheldBytesMax = 50_000
/** TCP keep-alive detects a server on another machine that disappears in the middle of a response. */
const keepAliveMs = 30_000

/** Calls `done` once, when the other server starts to respond or turns out to be unreachable. */
export function relay(
  exchange: Exchange,
  way: HttpRelay,
  network: Network,
  machine: string,
  done: (outcome: Error | HttpRelayed) => void
): void {
  const dial = (to: Way, carry: Carry): void => {
    if (to === 'dropped') return void setTimeout(() => done(faultOf(to, way)), Math.min(way.timeoutMs, connectTimeoutMs)).unref()
    if (typeof to === 'string') return done(faultOf(to, way))
    if (exchange.closed) return done(socketError('ECONNRESET', 'the client left during a partition'))
    try {
      relayTo(exchange, way, to, carry, done)
    } catch (error) {
      done(error as Error)
    }
  }
  network.approach(way, undefined, machine, dial, Math.max(0, way.timeoutMs - connectTimeoutMs))
}

function relayTo(
  exchange: Exchange,
  way: HttpRelay,
  to: Extract<Way, object>,
  carry: Carry,
  done: (outcome: Error | HttpRelayed) => void
): void {
  const { scheme, path, body, trust, marks, bodyUnder, timeoutMs } = way
  const upgrade = exchange instanceof UpgradeExchange && bodyUnder === undefined ? exchange : undefined
  const translation = upgrade && translationOf(upgrade, way)
  const { method, headers } = translation ?? way
  const options: https.RequestOptions & { located: true } = {
    ...connectionOf(to, scheme === 'https'),
    method,
    path,
    headers: {
      ...encoded(headers),
      ...connectionHeaders(translation?.upgrade ?? upgrade?.request.headers.upgrade),
      ...(body.length > 0 && { 'content-length': body.length })
    },
    located: true,
    ...(scheme === 'https' && trusting(trust))
  }
  const call = (scheme === 'https' ? https : http).request(options)
  call.once('socket', socket => carry(socket.setKeepAlive(true, keepAliveMs)))
  let begun = false
  const answered = (outcome: Error | HttpRelayed): void => {
    if (begun) return
    begun = true
    clearTimeout(timer)
    done(outcome)
  }
  const timer = setTimeout(() => call.destroy(socketError('ETIMEDOUT', `no answer within ${timeoutMs} ms`)), timeoutMs)
  call.on('error', error => answered(distrustOf(error)))
  call.on('upgrade', (response: http.IncomingMessage, socket: Duplex, head: Buffer) => {
    if (upgrade === undefined) {
      socket.destroy()
      return answered(noFinalStatus(101))
    }
    answered({ status: 101 })
    if (head.length > 0) socket.unshift(head)
    if (translation === undefined) joinStreams(upgrade.take(response.rawHeaders), socket)
    else translation.carry(socket)
    exchange.answered = false // This makes the port send `httpClosed` to its owner at the end, as for any relayed request.
  })
  call.on('response', (response: http.IncomingMessage) => {
    const { statusCode: status = 0 } = response
    if (status < 200) return void call.destroy(noFinalStatus(status))
    const isWanted = bodyUnder === undefined ? way.translates === undefined || status >= 400 : status === 200
    if (!isWanted) return withhold(response, withheld => answered({ status, withheld }))
    answered({ status })
    exchange.begin(status, { ...(bodyUnder ?? endToEnd(fieldsOf(response))), ...marks })
    passOn(response, exchange)
  })
  exchange.onGone(() => call.destroy())
  call.end(body)
}

const connectionHeaders = (upgrade: string | undefined): http.OutgoingHttpHeaders =>
  upgrade === undefined ? { connection: 'close' } : { connection: 'Upgrade', upgrade }

function passOn(response: http.IncomingMessage, exchange: Exchange): void {
  response.on('data', (chunk: Buffer) => {
    if (exchange.write(chunk)) return
    response.pause()
    exchange.onDrained(() => response.resume())
  })
  response.on('end', () => exchange.end())
  response.on('error', () => exchange.abort())
}

function withhold(response: http.IncomingMessage, done: (text: string) => void): void {
  let text = ''
  response.setEncoding('utf8').on('data', (piece: string) => {
    text += piece
    if (text.length >= withheldBytesMax) response.destroy()
  })
  response.on('error', () => undefined).on('close', () => done(text.slice(0, withheldBytesMax)))
}
