// The browser worker that runs the playground, so that the page stays responsive.
//
// The default run starts from a recording made at build time, and the simulator is loaded only when the user interacts. The cluster then
// continues from the last frame shown, so the time of loading does not affect the run.

import {
  type Conductor,
  type Frame,
  type FromWorld,
  frameMs,
  type Piece,
  playgroundShape,
  seedDefault,
  type ToWorld
} from '../../dashboard/playground/index.js'
import { audienceOf, fail, play, scope, take } from './conducting.js'
import { loadCast, machinesOf } from './world-cast.js'

let conductor: Conductor | undefined

async function begin(piece: Piece): Promise<void> {
  const isUsual = piece.seed === seedDefault && piece.deeds.length === 0 && piece.at === undefined
  const frames = isUsual ? (import.meta as unknown as { readonly opening: readonly Frame[] }).opening : []
  const recording = new Recording(frames)
  if (isUsual) await wanted
  const [actors, { Conductor, playgroundsOf }] = await Promise.all([loadCast(), import('../../dashboard/playground/index.js')]).finally(
    () => recording.stop()
  )
  const cast = { ...actors, machines: machinesOf(playgroundShape) }
  let isKnown = false
  const tell = (message: FromWorld): void => void (isKnown || scope.postMessage(message))
  conductor = new Conductor(playgroundsOf(cast), piece, audienceOf(tell))
  isKnown = true
  conductor.skip(recording.shown)
  isKnown = false
  recording.handOver()
  for (const message of early.splice(0)) take(conductor, message)
  play(conductor, performance.now())
}

/**
 * Plays recorded frames one by one. After the last frame, or once the user requests an action, playback pauses until
 * the simulator has loaded.
 */
class Recording {
  shown = 0
  readonly #frames: readonly Frame[]
  readonly #timer = setInterval(() => this.#show(), frameMs)
  #speed = 0
  #isHeld = false
  #told = ''

  constructor(frames: readonly Frame[]) {
    this.#frames = frames
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /** Hands playback over to the simulator, which continues at the recording's speed unless the user has chosen another. */
  handOver(): void {
    this.#tell('')
    if (this.#isHeld && !early.some(isOfPace)) scope.postMessage({ type: 'paced', speed: this.#speed })
  }

  #show(): void {
    if (this.#frames.length === 0) return
    if (!early.every(isOfPace)) return this.#tell('Loading the cluster…')
    for (const message of early) if (message.type === 'playUntil') this.#showUntil(message.us)
    if (early.length > 0) return
    const frame = this.#frames[this.shown]
    if (frame === undefined) return this.#hold()
    this.shown++
    this.#speed = frame.speed ?? this.#speed
    if (frame.speed !== undefined) scope.postMessage({ type: 'paced', speed: frame.speed })
    scope.postMessage({ type: 'batch', records: frame.records, nowUs: frame.nowUs, branch: 0 })
  }

  #showUntil(us: number): void {
    const from = this.shown
    while (this.shown < this.#frames.length && (this.#frames[this.shown - 1]?.nowUs ?? 0) < us) this.shown++
    const frames = this.#frames.slice(from, this.shown)
    const last = frames.at(-1)
    if (last !== undefined)
      scope.postMessage({ type: 'batch', records: frames.flatMap(({ records }) => records), nowUs: last.nowUs, branch: 0 })
  }

  #hold(): void {
    if (this.#isHeld || this.#speed === 0) return
    this.#isHeld = true
    scope.postMessage({ type: 'paced', speed: 0 })
    this.#tell('The cluster is paused until you click or press a key.')
  }

  #tell(text: string): void {
    if (text !== this.#told) scope.postMessage({ type: 'told', text })
    this.#told = text
  }
}

/** Playback controls can be handled from the recording, without loading the simulator. */
const isOfPace = ({ type }: ToWorld): boolean => type === 'setSpeed' || type === 'playUntil'

let early: ToWorld[] = [] // The messages that arrived before the simulator was loaded.
let want = (): void => {}
const wanted = new Promise<void>(resolve => {
  want = resolve
})

scope.onmessage = ({ data }) => {
  if (data.type === 'play') begin(data.piece).catch(fail)
  else if (conductor !== undefined) take(conductor, data)
  else if (data.type !== 'taken') {
    if (isOfPace(data))
      early = early.filter(({ type }) => type !== data.type) // Only the latest message of each type matters.
    else want()
    if (data.type !== 'load') early.push(data)
  }
}
