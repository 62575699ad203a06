// The browser worker that simulates a user's actor system. The supervisor is the only built-in actor that it loads.

import { supervisorOf } from '../../../../actors/supervisor.js'
import {
  PlaygroundPlayer,
  type PlaygroundRun,
  SystemPlayground,
  type ToWorld
} from '../../../tools/dashboard/playground/index.js'
import { type CompiledModule, compiledModuleName, loadSystem } from '../../../tools/user-actors/index.js'
import {
  createForwardingListener,
  handleDashboardMessage,
  reportFailure,
  runFrameLoop,
  workerScope
} from './frame-loop.js'

/**
 * The playback speed if the URL specifies no time. It is slow enough to follow leases and timeouts of a few tenths of a
 * second.
 */
const speedDefault = 0.25
const heartbeatIntervalMs = 1_000

let conductor: PlaygroundPlayer | undefined
const pendingMessages: ToWorld[] = []

async function start(scenario: PlaygroundRun): Promise<void> {
  const system = loadSystem((await import(new URL(compiledModuleName, import.meta.url).href)) as CompiledModule)
  conductor = new PlaygroundPlayer(
    options => new SystemPlayground({ ...options, system, supervisorOf, steps: scenario.steps }),
    { at: { atUs: 0 }, ...scenario },
    createForwardingListener(message => workerScope.postMessage(message))
  )
  if (scenario.at === undefined) {
    conductor.setSpeed(speedDefault)
    workerScope.postMessage({ type: 'paced', speed: speedDefault })
  }
  for (const message of pendingMessages.splice(0)) handleDashboardMessage(conductor, message)
  setInterval(() => workerScope.postMessage({ type: 'alive' }), heartbeatIntervalMs)
  workerScope.postMessage({ type: 'alive' })
  runFrameLoop(conductor, performance.now())
}

workerScope.onmessage = ({ data }) => {
  if (data.type === 'play') start(data.piece).catch(reportFailure)
  else if (conductor === undefined) pendingMessages.push(data)
  else handleDashboardMessage(conductor, data)
}
