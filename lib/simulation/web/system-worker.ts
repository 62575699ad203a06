// The browser worker that simulates a user's system. The supervisor is the only built-in actor that it loads.

import { supervisorOf } from '../../../actors/supervisor.js'
import { Conductor, type Piece, SystemPlayground, type ToWorld } from '../../dashboard/playground/index.js'
import { type Compiled, compiledName, loadSystem } from '../../user-actors/index.js'
import { audienceOf, fail, play, scope, take } from './conducting.js'

/** The playback speed if the URL specifies no time. It is slow enough to follow leases and timeouts of a few tenths of a second. */
const speedDefault = 0.25
const aliveMs = 1_000

let conductor: Conductor | undefined
const early: ToWorld[] = []

async function begin(piece: Piece): Promise<void> {
  const system = loadSystem((await import(new URL(compiledName, import.meta.url).href)) as Compiled)
  conductor = new Conductor(
    options => new SystemPlayground({ ...options, system, supervisorOf, steps: piece.steps }),
    { at: { atUs: 0 }, ...piece },
    audienceOf(message => scope.postMessage(message))
  )
  if (piece.at === undefined) {
    conductor.setSpeed(speedDefault)
    scope.postMessage({ type: 'paced', speed: speedDefault })
  }
  for (const message of early.splice(0)) take(conductor, message)
  setInterval(() => scope.postMessage({ type: 'alive' }), aliveMs)
  scope.postMessage({ type: 'alive' })
  play(conductor, performance.now())
}

scope.onmessage = ({ data }) => {
  if (data.type === 'play') begin(data.piece).catch(fail)
  else if (conductor === undefined) early.push(data)
  else take(conductor, data)
}
