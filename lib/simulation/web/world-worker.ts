// World worker: the thread in which a playground plays, so that the page stays smooth.
//
// The actors and the simulator are loaded by `import()`. Meanwhile the usual piece is shown as the build recorded it; the cluster then goes on from the last
// frame that was shown, so it makes no difference to a run when they come.

import {
  type Conductor,
  type Frame,
  type FromWorld,
  frameMs,
  type Piece,
  playgroundShape,
  seedDefault,
  type ToWorld,
  type WorkerScope
} from '../../page/playground/index.js'
import { loadCast, machinesOf } from './world-cast.js'

const scope = self as unknown as WorkerScope<ToWorld, FromWorld>

const advanceMsMax = 40 // Then the page is told, and asked.
const passedMsMax = 100 // A tab that was asleep goes on where it stood.

let branch = 0
let conductor: Conductor | undefined

async function begin(piece: Piece): Promise<void> {
  const isUsual = piece.seed === seedDefault && piece.deeds.length === 0 && piece.at === undefined
  const frames = isUsual ? (import.meta as unknown as { readonly opening: readonly Frame[] }).opening : []
  let shown = 0
  const showing = setInterval(() => {
    const frame = frames[shown]
    // Time stands still from the moment at which somebody wants something, until the cluster is there to do it.
    if (frame === undefined || early.some(({ type }) => type !== 'taken')) return
    shown++
    if (frame.speed !== undefined) scope.postMessage({ type: 'paced', speed: frame.speed })
    scope.postMessage({ type: 'batch', records: frame.records, nowUs: frame.nowUs, branch })
  }, frameMs)
  const [actors, { Conductor, playgroundsOf }] = await Promise.all([loadCast(), import('../../page/playground/index.js')]).finally(() =>
    clearInterval(showing)
  )
  const cast = { ...actors, machines: machinesOf(playgroundShape) }
  let isKnown = false
  const tell = (message: FromWorld): void => void (isKnown || scope.postMessage(message))
  conductor = new Conductor(playgroundsOf(cast), piece, {
    batch: (records, nowUs) => tell({ type: 'batch', records, nowUs, branch }),
    paced: speed => tell({ type: 'paced', speed }),
    told: text => tell({ type: 'told', text }),
    did: deeds => tell({ type: 'did', deeds }),
    answered: (id, answer) => tell({ type: 'answered', id, answer })
  })
  isKnown = true
  conductor.skip(shown)
  isKnown = false
  for (const message of early.splice(0)) take(conductor, message)
  play(conductor, performance.now())
}

function play(own: Conductor, lastMs: number): void {
  const nowMs = performance.now()
  try {
    own.advance(Math.min(passedMsMax, nowMs - lastMs), () => performance.now() - nowMs > advanceMsMax)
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
      branch = message.branch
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
