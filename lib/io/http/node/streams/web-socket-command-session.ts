// Runs a remote command session over WebSocket. Each message starts with its channel number, which is a byte, or a
// digit in the base64 protocols.

import type { WebSocket } from 'ws'
import type { SessionInput } from '../../index.js'
import { Inbox } from './client-input-queue.js'
import { type CommandSession, formatFinalStatus, parseResize, type RequestedStreams } from './command-session.js'

const channels = { stdin: 0, stdout: 1, stderr: 2, error: 3, resize: 4, close: 255 } as const
const normalClosure = 1000

export class WebSocketCommandSession implements CommandSession {
  readonly inbox = new Inbox()
  readonly #socket: WebSocket

  constructor(socket: WebSocket, requested: RequestedStreams) {
    this.#socket = socket
    socket.on('message', (data: Buffer) =>
      this.#handleMessage(isBase64(socket) ? decodeBase64Message(data) : data, requested)
    )
    socket.on('close', () => this.inbox.close())
    socket.on('error', () => undefined)
    // Like upstream, send an empty message to tell the client that the streams are ready.
    void this.#send(
      requested.stdout ? channels.stdout : requested.stderr ? channels.stderr : channels.error,
      new Uint8Array(0)
    )
  }

  writeOutput(stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> {
    return this.#send(channels[stream], bytes)
  }

  finish(status: object, text: string): void {
    const finalStatus = formatFinalStatus(this.#socket.protocol.replace('base64.', ''), status, text)
    if (finalStatus !== '') void this.#send(channels.error, Buffer.from(finalStatus))
    this.#socket.close(normalClosure)
  }

  #handleMessage(message: Buffer, requested: RequestedStreams): void {
    const [channel] = message
    const body = message.subarray(1)
    const size = channel === channels.resize ? parseResize(body.toString()) : undefined
    if (size !== undefined) this.#put(size)
    else if (channel === channels.stdin && requested.stdin && body.length > 0)
      this.#put({ kind: 'bytes', bytes: new Uint8Array(body) })
    else if (channel === channels.close && body[0] === channels.stdin) this.#put({ kind: 'end' })
  }

  #put(item: SessionInput): void {
    const spaceAvailable = this.inbox.put(item)
    if (spaceAvailable === undefined || this.#socket.isPaused) return
    this.#socket.pause()
    void spaceAvailable.then(() => this.#socket.resume())
  }

  #send(channel: number, bytes: Uint8Array): Promise<void> {
    const binary = !isBase64(this.#socket)
    const data = binary
      ? Buffer.concat([Buffer.from([channel]), bytes])
      : `${channel}${Buffer.from(bytes).toString('base64')}`
    return new Promise(resolve => this.#socket.send(data, { binary }, () => resolve()))
  }
}

export const isBase64 = ({ protocol }: WebSocket): boolean => protocol.includes('base64.')

export const decodeBase64Message = (message: Buffer): Buffer =>
  Buffer.concat([
    Buffer.from([Number(message.toString('latin1', 0, 1)) || 0]),
    Buffer.from(message.toString('latin1', 1), 'base64')
  ])
