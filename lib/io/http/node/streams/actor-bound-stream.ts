// Wraps a connection so that data only passes during the turns of the HTTP port actor. That actor takes no turns while
// its owner is paused, so the connection stalls with the owner, even if the rest of the thread keeps running.

import { Duplex } from 'node:stream'

/** Runs the action in a later turn of the port. Actions run in the order of the calls. */
export type TurnScheduler = (action: () => void) => void

export function bindStreamToActor(socket: Duplex, runInTurn: TurnScheduler): Duplex {
  const bound = new Duplex({
    read: () => void socket.resume(),
    write: (chunk, _encoding, done) => runInTurn(() => socket.write(chunk, done)),
    final: done => runInTurn(() => socket.end(() => done())),
    destroy(error, done) {
      socket.destroy()
      done(error)
    }
  })
  socket.on('data', chunk => {
    socket.pause()
    runInTurn(() => bound.push(chunk) && socket.resume())
  })
  socket.on('end', () => runInTurn(() => bound.push(null)))
  socket.on('error', error => runInTurn(() => bound.destroy(error)))
  socket.on('close', () => runInTurn(() => socket.readableEnded || bound.destroy()))
  // The caller may have no error listener yet. It still sees the `close` event.
  return bound.on('error', () => undefined)
}
