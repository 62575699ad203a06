// Drives a `PlaygroundPlayer` inside a browser worker. It advances the simulation frame by frame, and relays messages
// to and from the dashboard.

import {
  type FromWorld,
  frameMs,
  type PlayerListener,
  type PlaygroundPlayer,
  type ToWorld,
  type WorkerScope
} from '../../../tools/dashboard/playground/index.js'

export const workerScope = self as unknown as WorkerScope<ToWorld, FromWorld>

const advanceMsMax = 40 // After this much real time, the worker yields to exchange messages with the dashboard.
const elapsedMsMax = 100 // This cap makes a suspended tab resume where it stopped instead of catching up.

let branch = 0

export const createForwardingListener = (send: (message: FromWorld) => void): PlayerListener => ({
  onBatch: (records, nowUs) => send({ type: 'batch', records, nowUs, branch }),
  onSpeedChange: speed => send({ type: 'paced', speed }),
  onStatus: text => send({ type: 'statusChanged', text }),
  onActions: (deeds, atUs) => send({ type: 'did', deeds, atUs, branch }),
  onOutline: outline => send({ type: 'outlined', outline, branch }),
  onActionResult: (id, answer) => send({ type: 'answered', id, answer })
})

export function runFrameLoop(conductor: PlaygroundPlayer, lastMs: number): void {
  const nowMs = performance.now()
  try {
    conductor.advance(Math.min(elapsedMsMax, nowMs - lastMs), () => performance.now() - nowMs > advanceMsMax)
  } catch (error) {
    return reportFailure(error)
  }
  setTimeout(runFrameLoop, Math.max(0, frameMs - (performance.now() - nowMs)), conductor, nowMs)
}

export const reportFailure = (error: unknown): void =>
  workerScope.postMessage({ type: 'failed', reason: error instanceof Error ? error.message : String(error) })

export function handleDashboardMessage(conductor: PlaygroundPlayer, message: ToWorld): void {
  switch (message.type) {
    case 'setSpeed':
      return conductor.setSpeed(message.speed)
    case 'playUntil':
      return conductor.playUntil(message.us)
    case 'perform':
      return conductor.perform(message.id, message.deed)
    case 'goOnFrom':
      branch = message.branch
      return conductor.rewindTo(message.us, message.fork)
    case 'listFaults':
      return workerScope.postMessage({ type: 'faults', list: conductor.faults, nowMs: conductor.nowUs / 1000 })
    case 'inspect':
      return workerScope.postMessage({ type: 'inspected', inspection: conductor.inspect(message.address) })
    case 'taken':
      return conductor.acknowledgeBatch()
  }
}
