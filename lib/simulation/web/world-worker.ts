// World worker: the thread in which a playground plays, so that the page stays smooth.

import type { FromWorld, ToWorld, WorkerScope } from '../../page/playground/index.js'
import { Conductor, type Piece, playgroundShape } from '../../page/playground/index.js'
import { loadCast, machinesOf } from './world-cast.js'

const scope = self as unknown as WorkerScope<ToWorld, FromWorld>

const frameMs = 16
const turnMsMax = 40 // Then the page is told, and asked.
const passedMsMax = 100 // A tab that was asleep goes on where it stood.

let turn = 0
let conductor: Conductor | undefined

async function begin(piece: Piece): Promise<void> {
  const cast = { ...(await loadCast()), machines: machinesOf(playgroundShape) }
  conductor = new Conductor(cast, piece, {
    batch: (records, nowUs) => scope.postMessage({ type: 'batch', records, nowUs, turn }),
    paced: speed => scope.postMessage({ type: 'paced', speed }),
    told: text => scope.postMessage({ type: 'told', text }),
    did: deeds => scope.postMessage({ type: 'did', deeds }),
    answered: (id, answer) => scope.postMessage({ type: 'answered', id, answer })
  })
  for (const message of early.splice(0)) take(conductor, message)
  play(conductor, performance.now())
}

function play(own: Conductor, lastMs: number): void {
  const nowMs = performance.now()
  try {
    own.advance(Math.min(passedMsMax, nowMs - lastMs), () => performance.now() - nowMs > turnMsMax)
  } catch (error) {
    return fail(error)
  }
  setTimeout(play, Math.max(0, frameMs - (performance.now() - nowMs)), own, nowMs)
}

const fail = (error: unknown): void => scope.postMessage({ type: 'failed', reason: error instanceof Error ? error.message : String(error) })

function take(own: Conductor, message: ToWorld): void {
  switch (message.type) {
    case 'setSpeed':
      return own.setSpeed(message.speed)
    case 'perform':
      return own.perform(message.id, message.deed)
    case 'goOnFrom':
      turn = message.turn
      return own.goOnFrom(message.us)
    case 'taken':
      return own.taken()
  }
}

const early: ToWorld[] = [] // What came before the cast was there.

scope.onmessage = ({ data }) => {
  if (data.type === 'play') begin(data.piece).catch(fail)
  else if (conductor === undefined) early.push(data)
  else take(conductor, data)
}
