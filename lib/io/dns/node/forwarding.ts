// Forwarding: asks another name server what the cluster does not know.

import * as dgram from 'node:dgram'
import { getServers, Resolver } from 'node:dns/promises'
import * as net from 'node:net'
import type { Transport } from '../../sockets/index.js'
import type { DnsAnswer, DnsQuestion } from '../index.js'

const forwardMs = 4_000 // Resolvers ask again after 5 s.
const namesPort = 53

/** The first of this machine's that has an IPv4 address and the usual port. */
export const hostNameserver = (): string | undefined => getServers().find(server => net.isIPv4(server))

/** The response to that very message. `unreachable`: no route leads to the server. */
export function forward(message: Buffer, transport: Transport, server: string): Promise<Buffer | 'unreachable' | 'silent'> {
  return new Promise(resolve => {
    const socket = transport === 'UDP' ? dgram.createSocket('udp4') : new net.Socket()
    let isOver = false
    const finish = (outcome: Buffer | 'unreachable' | 'silent'): void => {
      if (isOver) return
      isOver = true
      clearTimeout(timer)
      if (socket instanceof net.Socket) socket.destroy()
      else socket.close()
      resolve(outcome)
    }
    const failed = (error: NodeJS.ErrnoException): void => finish(error.code === 'ENETUNREACH' ? 'unreachable' : 'silent')
    const timer = setTimeout(finish, forwardMs, 'silent')
    socket.on('error', failed)
    if (socket instanceof net.Socket) {
      let bytes = Buffer.alloc(0)
      socket.on('close', () => finish('silent'))
      socket.on('data', (more: Buffer) => {
        bytes = Buffer.concat([bytes, more])
        if (bytes.length >= 2 && bytes.length >= 2 + bytes.readUInt16BE(0)) finish(bytes.subarray(2, 2 + bytes.readUInt16BE(0)))
      })
      socket.connect(namesPort, server).write(framed(message))
    } else {
      socket.on('message', finish)
      socket.connect(namesPort, server, (error?: Error) => (error ? failed(error) : socket.send(message)))
    }
  })
}

/** Over TCP a message has its length before it (RFC 1035, 4.2.2). */
export const framed = (message: Buffer): Buffer => Buffer.concat([Buffer.of(message.length >> 8, message.length & 255), message])

/** Adds the addresses of an alias that leaves the cluster: the resolver of a C library does not follow it by itself. */
export async function withAddresses(answer: DnsAnswer, { type }: DnsQuestion, server: string): Promise<DnsAnswer> {
  const last = answer.records.at(-1)
  if (last?.type !== 'CNAME' || (type !== 'A' && type !== 'AAAA')) return answer
  const resolver = new Resolver({ timeout: forwardMs, tries: 1 })
  resolver.setServers([server])
  const addresses = await (type === 'A' ? resolver.resolve4(last.target) : resolver.resolve6(last.target)).catch(() => [])
  return { ...answer, records: [...answer.records, ...addresses.map(address => ({ type, name: last.target, address }) as const)] }
}
