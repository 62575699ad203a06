// Relay: a request sent on to another server, and its answer sent back, whatever it is: a body of any length, or an upgrade and the bytes that follow.

import * as http from 'node:http'
import * as https from 'node:https'
import type { Duplex } from 'node:stream'
import {
  connectionOf,
  connectTimeoutMs,
  distrustOf,
  encoded,
  faultOf,
  fieldsOf,
  type Network,
  noFinalStatus,
  socketError,
  trusting
} from '../../../network/index.js'
import { endToEnd } from '../../../sockets/index.js'
import type { HttpRelay } from '../../index.js'
import type { Exchange } from '../exchange.js'
import { join } from './forwarding.js'
import { UpgradeExchange } from './upgrade-exchange.js'

/** `done` is called once: the other server has begun to answer, or cannot be reached. */
export function relay(
  exchange: Exchange,
  way: HttpRelay,
  network: Network,
  machine: string,
  done: (outcome: Error | { readonly status: number }) => void
): void {
  const { scheme, method, path, headers, body, trust, marks, timeoutMs } = way
  const to = network.wayTo('TCP', way, undefined, machine)
  if (to === 'dropped') return void setTimeout(() => done(faultOf(to, way)), Math.min(timeoutMs, connectTimeoutMs)).unref()
  if (typeof to === 'string') return done(faultOf(to, way))
  const options: https.RequestOptions & { located: true } = {
    ...connectionOf(to, scheme === 'https'),
    method,
    path,
    headers: { ...encoded(headers), ...connectionHeaders(exchange), ...(body.length > 0 && { 'content-length': body.length }) },
    located: true,
    ...(scheme === 'https' && trusting(trust))
  }
  const call = (scheme === 'https' ? https : http).request(options)
  call.once('socket', socket => network.carry(socket, way, undefined, machine))
  let begun = false
  const answered = (outcome: Error | { readonly status: number }): void => {
    if (begun) return
    begun = true
    clearTimeout(timer)
    done(outcome)
  }
  const timer = setTimeout(() => call.destroy(socketError('ETIMEDOUT', `no answer within ${timeoutMs} ms`)), timeoutMs)
  call.on('error', error => answered(distrustOf(error)))
  call.on('upgrade', (response: http.IncomingMessage, socket: Duplex, head: Buffer) => {
    if (!(exchange instanceof UpgradeExchange)) {
      socket.destroy()
      return answered(noFinalStatus(101))
    }
    answered({ status: 101 })
    const client = exchange.take(response.rawHeaders)
    exchange.answered = false // Its owner hears when it is over, as of any other that is relayed.
    if (head.length > 0) socket.unshift(head)
    join(client, socket)
  })
  call.on('response', (response: http.IncomingMessage) => {
    const { statusCode: status = 0 } = response
    if (status < 200) return void call.destroy(noFinalStatus(status))
    answered({ status })
    exchange.begin(status, { ...endToEnd(fieldsOf(response)), ...marks })
    response.on('data', (chunk: Buffer) => {
      if (exchange.write(chunk)) return
      response.pause()
      exchange.onDrained(() => response.resume())
    })
    response.on('end', () => exchange.end())
    response.on('error', () => exchange.abort())
  })
  exchange.onGone(() => call.destroy())
  call.end(body)
}

const connectionHeaders = (exchange: Exchange): http.OutgoingHttpHeaders =>
  exchange instanceof UpgradeExchange
    ? { connection: 'Upgrade', upgrade: String(exchange.request.headers.upgrade) }
    : { connection: 'close' }
