// Passes bytes between an HTTP/2 session and its socket.
//
// If node:http2 is given the socket itself, it reads and writes in native code, where no fault can interfere. Through
// this stream, it uses the socket's ordinary methods and events, so a fault can delay or drop the traffic.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'

export function streamOf(socket: Socket): Duplex {
  const stream = new Duplex({
    read: () => socket.resume(),
    writev(writes, done) {
      socket.cork()
      for (const { chunk } of writes.slice(0, -1)) socket.write(chunk)
      socket.write(writes.at(-1)?.chunk, () => done())
      socket.uncork()
    },
    final: done => socket.end(done),
    destroy(error, done) {
      socket.destroy()
      done(error)
    }
  })
  socket.on('data', (chunk: Buffer) => {
    if (!stream.push(chunk)) socket.pause()
  })
  socket.on('close', () => stream.destroy())
  return stream
}
