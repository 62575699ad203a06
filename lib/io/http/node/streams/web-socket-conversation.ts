// Runs a remote command session over WebSocket. Each message starts with its channel number, which is a byte, or a
// digit in the base64 protocols.

import type { WebSocket } from 'ws'
import type { Heard } from '../../index.js'
import { type Conversation, lastWord, resized, type WantedStreams } from './conversation.js'
import { Inbox } from './inbox.js'

const channels = { stdin: 0, stdout: 1, stderr: 2, error: 3, resize: 4, close: 255 } as const
const normalClosure = 1000

export class WebSocketConversation implements Conversation {
  readonly inbox = new Inbox()
  readonly #socket: WebSocket

  constructor(socket: WebSocket, wanted: WantedStreams) {
    this.#socket = socket
    socket.on('message', (data: Buffer) => this.#heard(isBase64(socket) ? decoded(data) : data, wanted))
    socket.on('close', () => this.inbox.leave())
    socket.on('error', () => undefined)
    // Like upstream, send an empty message to tell the client that the streams are ready.
    void this.#send(wanted.stdout ? channels.stdout : wanted.stderr ? channels.stderr : channels.error, new Uint8Array(0))
  }

  say(stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> {
    return this.#send(channels[stream], bytes)
  }

  conclude(status: object, text: string): void {
    const word = lastWord(this.#socket.protocol.replace('base64.', ''), status, text)
    if (word !== '') void this.#send(channels.error, Buffer.from(word))
    this.#socket.close(normalClosure)
  }

  #heard(message: Buffer, wanted: WantedStreams): void {
    const [channel] = message
    const body = message.subarray(1)
    const size = channel === channels.resize ? resized(body.toString()) : undefined
    if (size !== undefined) this.#put(size)
    else if (channel === channels.stdin && wanted.stdin && body.length > 0) this.#put({ kind: 'bytes', bytes: new Uint8Array(body) })
    else if (channel === channels.close && body[0] === channels.stdin) this.#put({ kind: 'end' })
  }

  #put(item: Heard): void {
    const room = this.inbox.put(item)
    if (room === undefined || this.#socket.isPaused) return
    this.#socket.pause()
    void room.then(() => this.#socket.resume())
  }

  #send(channel: number, bytes: Uint8Array): Promise<void> {
    const binary = !isBase64(this.#socket)
    const data = binary ? Buffer.concat([Buffer.from([channel]), bytes]) : `${channel}${Buffer.from(bytes).toString('base64')}`
    return new Promise(resolve => this.#socket.send(data, { binary }, () => resolve()))
  }
}

export const isBase64 = ({ protocol }: WebSocket): boolean => protocol.includes('base64.')

export const decoded = (message: Buffer): Buffer =>
  Buffer.concat([Buffer.from([Number(message.toString('latin1', 0, 1)) || 0]), Buffer.from(message.toString('latin1', 1), 'base64')])
