// The browser worker that runs the playground, so that the page stays responsive.
//
// The default run starts from a recording made at build time, and the simulator is loaded only when the user interacts.
// The cluster then continues from the last frame shown, so the time of loading does not affect the run.

import {
  type FromWorld,
  frameMs,
  type PlaygroundPlayer,
  type PlaygroundRun,
  playgroundClusterConfig,
  type RecordedFrame,
  seedDefault,
  type ToWorld
} from '../../../tools/dashboard/playground/index.js'
import { loadClusterActors, playgroundMachinesOf } from './cluster-actors.js'
import {
  createForwardingListener,
  handleDashboardMessage,
  reportFailure,
  runFrameLoop,
  workerScope
} from './frame-loop.js'

let conductor: PlaygroundPlayer | undefined

async function start(scenario: PlaygroundRun): Promise<void> {
  const { seed, deeds, at, replicas } = scenario
  const isDefaultRun = seed === seedDefault && deeds.length === 0 && at === undefined && replicas === undefined
  const frames = isDefaultRun ? (import.meta as unknown as { readonly opening: readonly RecordedFrame[] }).opening : []
  const recording = new RecordingPlayer(frames)
  if (isDefaultRun) await simulatorRequested
  const [actors, { PlaygroundPlayer, playgroundFactory }] = await Promise.all([
    loadClusterActors(),
    import('../../../tools/dashboard/playground/index.js')
  ]).finally(() => recording.stop())
  const clusterActors = { ...actors, machines: playgroundMachinesOf({ ...playgroundClusterConfig, ...replicas }) }
  let isMuted = false
  const send = (message: FromWorld): void => void (isMuted || workerScope.postMessage(message))
  conductor = new PlaygroundPlayer(playgroundFactory(clusterActors), scenario, createForwardingListener(send))
  isMuted = true
  conductor.skip(recording.framesShown)
  isMuted = false
  recording.handOver()
  for (const message of pendingMessages.splice(0)) handleDashboardMessage(conductor, message)
  runFrameLoop(conductor, performance.now())
}

/**
 * Plays recorded frames one by one. After the last frame, or once the user requests an action, playback pauses until
 * the simulator has loaded.
 */
class RecordingPlayer {
  framesShown = 0
  readonly #frames: readonly RecordedFrame[]
  readonly #timer = setInterval(() => this.#showNextFrame(), frameMs)
  #speed = 0
  #isPausedAtEnd = false
  #lastStatus = ''

  constructor(frames: readonly RecordedFrame[]) {
    this.#frames = frames
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /**
   * Hands playback over to the simulator, which continues at the recording's speed unless the user has chosen another.
   */
  handOver(): void {
    this.#sendStatus('')
    if (this.#isPausedAtEnd && !pendingMessages.some(isPlaybackControl))
      workerScope.postMessage({ type: 'paced', speed: this.#speed })
  }

  #showNextFrame(): void {
    if (this.#frames.length === 0) return
    if (!pendingMessages.every(isPlaybackControl)) return this.#sendStatus('Loading the cluster…')
    for (const message of pendingMessages) if (message.type === 'playUntil') this.#showUntil(message.us)
    if (pendingMessages.length > 0) return
    const frame = this.#frames[this.framesShown]
    if (frame === undefined) return this.#pauseAtEnd()
    this.framesShown++
    this.#speed = frame.speed ?? this.#speed
    if (frame.speed !== undefined) workerScope.postMessage({ type: 'paced', speed: frame.speed })
    workerScope.postMessage({ type: 'batch', records: frame.records, nowUs: frame.nowUs, branch: 0 })
  }

  #showUntil(us: number): void {
    const from = this.framesShown
    while (this.framesShown < this.#frames.length && (this.#frames[this.framesShown - 1]?.nowUs ?? 0) < us)
      this.framesShown++
    const frames = this.#frames.slice(from, this.framesShown)
    const last = frames.at(-1)
    if (last !== undefined)
      workerScope.postMessage({
        type: 'batch',
        records: frames.flatMap(({ records }) => records),
        nowUs: last.nowUs,
        branch: 0
      })
  }

  #pauseAtEnd(): void {
    if (this.#isPausedAtEnd || this.#speed === 0) return
    this.#isPausedAtEnd = true
    workerScope.postMessage({ type: 'paced', speed: 0 })
    this.#sendStatus('The cluster is paused until you click or press a key.')
  }

  #sendStatus(text: string): void {
    if (text !== this.#lastStatus) workerScope.postMessage({ type: 'statusChanged', text })
    this.#lastStatus = text
  }
}

/** Playback controls can be handled from the recording, without loading the simulator. */
const isPlaybackControl = ({ type }: ToWorld): boolean => type === 'setSpeed' || type === 'playUntil'

let pendingMessages: ToWorld[] = [] // The messages that arrived before the simulator was loaded.
const { promise: simulatorRequested, resolve: requestSimulator } = Promise.withResolvers<void>()

workerScope.onmessage = ({ data }) => {
  if (data.type === 'play') start(data.piece).catch(reportFailure)
  else if (conductor !== undefined) handleDashboardMessage(conductor, data)
  else if (data.type !== 'taken') {
    if (isPlaybackControl(data))
      // Only the latest message of each type matters.
      pendingMessages = pendingMessages.filter(({ type }) => type !== data.type)
    else requestSimulator()
    if (data.type !== 'load') pendingMessages.push(data)
  }
}
