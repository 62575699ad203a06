// Drives a `Conductor` inside a browser worker. It advances the simulation frame by frame, and relays messages to and
// from the dashboard.

import { type Audience, type Conductor, type FromWorld, frameMs, type ToWorld, type WorkerScope } from '../../dashboard/playground/index.js'

export const scope = self as unknown as WorkerScope<ToWorld, FromWorld>

const advanceMsMax = 40 // After this much real time, the worker yields to exchange messages with the dashboard.
const passedMsMax = 100 // This cap makes a suspended tab resume where it stopped instead of catching up.

let branch = 0

export const audienceOf = (tell: (message: FromWorld) => void): Audience => ({
  batch: (records, nowUs) => tell({ type: 'batch', records, nowUs, branch }),
  paced: speed => tell({ type: 'paced', speed }),
  told: text => tell({ type: 'told', text }),
  did: deeds => tell({ type: 'did', deeds }),
  answered: (id, answer) => tell({ type: 'answered', id, answer })
})

export function play(own: Conductor, lastMs: number): void {
  const nowMs = performance.now()
  try {
    own.advance(Math.min(passedMsMax, nowMs - lastMs), () => performance.now() - nowMs > advanceMsMax)
  } catch (error) {
    return fail(error)
  }
  setTimeout(play, Math.max(0, frameMs - (performance.now() - nowMs)), own, nowMs)
}

export const fail = (error: unknown): void =>
  scope.postMessage({ type: 'failed', reason: error instanceof Error ? error.message : String(error) })

export function take(own: Conductor, message: ToWorld): void {
  switch (message.type) {
    case 'setSpeed':
      return own.setSpeed(message.speed)
    case 'playUntil':
      return own.playUntil(message.us)
    case 'perform':
      return own.perform(message.id, message.deed)
    case 'goOnFrom':
      branch = message.branch
      return own.goOnFrom(message.us)
    case 'listFaults':
      return scope.postMessage({ type: 'faults', list: own.faults, nowMs: own.nowUs / 1000 })
    case 'taken':
      return own.taken()
  }
}
