// TurnBound: a connection that passes bytes only in the turns of its port. A paused actor's port takes no turns, so the connection stalls
// with the actor, also if the rest of their thread goes on.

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
  return bound.on('error', () => undefined) // Its user may not listen yet, and sees that it closes.
}
