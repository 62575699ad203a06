// Receives DNS queries and sends their responses, over UDP and TCP.

import type * as dgram from 'node:dgram'
import type * as net from 'node:net'
import type { Transport } from '../../sockets/index.js'
import { addLengthPrefix } from './forwarding.js'

const idleTimeoutMs = 10_000 // Idle timeout for a TCP connection.
const pipelinedMax = 16 // The limit on pending queries per TCP connection. Reading pauses at the limit.

/** Sends the response to a query, immediately or later. Returns false if the query is dropped. */
export type QueryHandler = (
  message: Buffer,
  transport: Transport,
  client: string,
  send: (response: Uint8Array) => void
) => boolean

export function handleDatagram(
  bytes: Buffer,
  client: dgram.RemoteInfo,
  socket: dgram.Socket,
  handleQuery: QueryHandler
): void {
  if (client.port !== 0)
    handleQuery(bytes, 'UDP', client.address, response =>
      socket.send(response, client.port, client.address, () => undefined)
    )
}

/**
 * Serves length-prefixed messages (RFC 1035, 4.2.2). A client that half-closes the connection still gets its responses.
 * A client that does not read its responses is blocked.
 */
export function handleConnection(socket: net.Socket, handleQuery: QueryHandler): void {
  let length: number | undefined // The length of the next message.
  let pendingResponses = 0
  const send = (response: Uint8Array): void => {
    socket.write(addLengthPrefix(response), () => {
      pendingResponses--
      read()
    })
  }
  const read = (): void => {
    while (pendingResponses < pipelinedMax && !socket.destroyed) {
      const bytes: Buffer | null = socket.read(length ?? 2)
      if (bytes === null) break
      // At the end of the stream, Node may return fewer bytes than requested.
      const isComplete = bytes.length === (length ?? 2)
      if (isComplete && length === undefined && bytes.readUInt16BE(0) > 0) length = bytes.readUInt16BE(0)
      else if (isComplete && length !== undefined && handleQuery(bytes, 'TCP', socket.remoteAddress ?? '', send)) {
        length = undefined
        pendingResponses++
      } else socket.destroy()
    }
    if (pendingResponses === 0 && socket.readableEnded) socket.end()
  }
  socket.setTimeout(idleTimeoutMs, () => socket.destroy())
  socket.on('error', () => undefined)
  socket.on('readable', read)
  socket.on('end', read)
}
