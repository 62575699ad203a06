// Wraps a connection so that data only passes during the turns of a port. The port of a paused actor takes no turns, so
// the connection stalls with the actor, even if the rest of the thread keeps running.

import { Duplex } from 'node:stream'

/** Runs the action in a later turn of the port. Actions run in the order of the calls. */
export type InTurn = (action: () => void) => void

export function turnBound(socket: Duplex, inTurn: InTurn): Duplex {
  const bound = new Duplex({
    read: () => void socket.resume(),
    write: (chunk, _encoding, done) => inTurn(() => socket.write(chunk, done)),
    final: done => inTurn(() => socket.end(() => done())),
    destroy(error, done) {
      socket.destroy()
      done(error)
    }
  })
  socket.on('data', chunk => {
    socket.pause()
    inTurn(() => bound.push(chunk) && socket.resume())
  })
  socket.on('end', () => inTurn(() => bound.push(null)))
  socket.on('error', error => inTurn(() => bound.destroy(error)))
  socket.on('close', () => inTurn(() => socket.readableEnded || bound.destroy()))
  return bound.on('error', () => undefined) // The caller may have no error listener yet. It still sees the `close` event.
}
