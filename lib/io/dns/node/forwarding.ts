// Forwards queries for names outside the cluster to another name server.

import * as dgram from 'node:dgram'
import { getServers, Resolver } from 'node:dns/promises'
import * as net from 'node:net'
import type { Transport } from '../../sockets/index.js'
import type { DnsQuestion, DnsResponse } from '../index.js'

const forwardTimeoutMs = 4_000 // Resolvers retry after 5 s.
const nameServerPort = 53

/** Returns the host's first name server that has an IPv4 address and uses the standard port. */
export const hostNameserver = (): string | undefined => getServers().find(server => net.isIPv4(server))

/**
 * Sends the query unchanged and returns the response. Returns `unreachable` if there is no route to the server, and
 * `silent` on any other failure.
 */
export function forwardQuery(
  message: Buffer,
  transport: Transport,
  server: string
): Promise<Buffer | 'unreachable' | 'silent'> {
  return new Promise(resolve => {
    const socket = transport === 'UDP' ? dgram.createSocket('udp4') : new net.Socket()
    let isFinished = false
    const finish = (outcome: Buffer | 'unreachable' | 'silent'): void => {
      if (isFinished) return
      isFinished = true
      clearTimeout(timer)
      if (socket instanceof net.Socket) socket.destroy()
      else socket.close()
      resolve(outcome)
    }
    const onError = (error: NodeJS.ErrnoException): void =>
      finish(error.code === 'ENETUNREACH' ? 'unreachable' : 'silent')
    const timer = setTimeout(finish, forwardTimeoutMs, 'silent')
    socket.on('error', onError)
    if (socket instanceof net.Socket) {
      let bytes = Buffer.alloc(0)
      socket.on('close', () => finish('silent'))
      socket.on('data', (chunk: Buffer) => {
        bytes = Buffer.concat([bytes, chunk])
        if (bytes.length >= 2 && bytes.length >= 2 + bytes.readUInt16BE(0))
          finish(bytes.subarray(2, 2 + bytes.readUInt16BE(0)))
      })
      socket.connect(nameServerPort, server).write(addLengthPrefix(message))
    } else {
      socket.on('message', finish)
      socket.connect(nameServerPort, server, (error?: Error) => (error ? onError(error) : socket.send(message)))
    }
  })
}

/** Over TCP, each message is prefixed with its length (RFC 1035, 4.2.2). */
export const addLengthPrefix = (message: Uint8Array): Buffer =>
  Buffer.concat([Buffer.of(message.length >> 8, message.length & 255), message])

/**
 * Adds the addresses of a CNAME target outside the cluster, because the resolvers of C libraries do not follow a CNAME
 * themselves.
 */
export async function resolveExternalCname(
  response: DnsResponse,
  { type }: DnsQuestion,
  server: string
): Promise<DnsResponse> {
  const last = response.records.at(-1)
  if (last?.type !== 'CNAME' || (type !== 'A' && type !== 'AAAA')) return response
  const resolver = new Resolver({ timeout: forwardTimeoutMs, tries: 1 })
  resolver.setServers([server])
  const addresses = await (type === 'A' ? resolver.resolve4(last.target) : resolver.resolve6(last.target)).catch(
    () => []
  )
  return {
    ...response,
    records: [...response.records, ...addresses.map(address => ({ type, name: last.target, address }) as const)]
  }
}
