// A source that runs a simulation in the tab, as the URL describes it: the playground's cluster, a user's system or a
// `kabuki sim` run.

import type { ActorInspection } from '../../../runtime/actor/index.js'
import { replayCommandOf, type SimCase } from '../../sim-command/workloads/index.js'
import type { Action } from '../actions/index.js'
import type { FromWorld, ToSim, ToWorld } from '../playground/index.js'
import {
  type ActionCodec,
  type ActionResult,
  type PlannedAction,
  type PlaygroundLink,
  parseLink,
  replicasDefault,
  type SimLink,
  writeLink
} from '../playground/index.js'
import { loadCatalogue, loadedCatalogue } from './lazy-fault-form.js'
import type { EarlyStartGlobals } from './start.js'
import type {
  AdvanceResult,
  ControlPlaneChoice,
  DashboardSource,
  FaultsSnapshot,
  SourceListener,
  TimeControl
} from './trace-source.js'

// The span displayed before a failure. It is short enough for the labels on the arrows to be readable.
const systemSpanUs = 1_000_000
const silentSecondsMax = 15
const openingSpeedMax = 0.01 // Only the playground's opening runs at this speed or slower.

/** A placeholder that is sufficient for links that contain no actions. */
const emptyActionCodec: ActionCodec = { write: () => ({ args: [], options: [] }), read: () => undefined }
const currentActionCodec = (): ActionCodec => loadedCatalogue.value?.spelling ?? emptyActionCodec

/**
 * Opens the simulation that the URL describes. If `system` names a user's system, that system runs instead of the
 * cluster.
 */
export async function openPlayground(system?: string): Promise<DashboardSource> {
  if (location.hash.includes('deeds=')) await loadCatalogue()
  const link = parseLink(location.hash, currentActionCodec())
  if (typeof link === 'string') throw new Error(link)
  addEventListener('hashchange', () => location.reload()) // A different link describes a different run.
  if ('sim' in link && system !== undefined)
    throw new Error(`This link is for a built-in workload, but this playground runs ${system}.`)
  if ('replicas' in link && system !== undefined)
    throw new Error(`This link is for a cluster, but this playground runs ${system}.`)
  if ('steps' in link && system === undefined)
    throw new Error('This link is for a system of actors: open it with `kabuki playground FILE`.')
  return 'sim' in link ? simSource(link) : new SimulationSource(link, system)
}

class SimulationSource implements DashboardSource, TimeControl {
  readonly kind = 'playground'
  readonly isSystem: boolean
  readonly title: string
  readonly timeControl: TimeControl = this
  readonly controlPlane: ControlPlaneChoice | undefined
  readonly view: string | undefined
  readonly spanUs: number | undefined
  hasReachedLinkTime = false // The URL is not updated until the records up to the time in the link have arrived.
  readonly #link: PlaygroundLink
  readonly #worker: Worker
  readonly #name: string // Names the simulation in error messages.
  readonly #pendingActions = new Map<number, (result: ActionResult) => void>()
  readonly #pendingFaultRequests: ((faults: FaultsSnapshot) => void)[] = []
  readonly #pendingInspections: ((inspection: ActorInspection | undefined) => void)[] = []
  #listener: SourceListener | undefined
  #actions: readonly PlannedAction[]
  #isOpening: boolean
  #hasCaughtUp: boolean // The simulation has reached the time in the link. Its last records come with the next batch.
  // Whether the status still says that the simulation is running up to the time in the link.
  #showsCatchUpStatus = false
  #nowUs = 0
  /** The advance that is running. It is told of each batch, and of anything that takes over the time. */
  #advance: { readonly update: () => void; readonly end: () => void } | undefined
  #branch = 0
  #lastId = 0
  #silentSeconds = 0
  #watchdog: ReturnType<typeof setInterval> | undefined

  constructor(link: PlaygroundLink, system: string | undefined) {
    this.isSystem = system !== undefined
    this.#name = system ?? 'The cluster'
    this.#worker = this.isSystem ? startWorker('system.js') : (takeEarlyWorker() ?? startWorker('world.js'))
    this.#link = link
    this.#actions = link.deeds
    this.#isOpening = link.at === undefined
    this.#hasCaughtUp = link.at === undefined
    this.title = `${system ?? 'A cluster'} in this tab, seed ${link.seed}`
    this.view = link.view
    this.spanUs = link.spanUs ?? (this.isSystem && link.at !== undefined ? systemSpanUs : undefined)
    this.controlPlane = this.isSystem ? undefined : controlPlaneOf(link)
    const { seed, deeds, at, steps, replicas } = link
    this.#send({
      type: 'play',
      piece: { seed, deeds, ...(at && { at }), ...(steps && { steps }), ...(replicas && { replicas }) }
    })
    for (const eventName of ['pointerdown', 'keydown', 'click'])
      addEventListener(eventName, () => this.#send({ type: 'load' }), { once: true, capture: true })
  }

  start(listener: SourceListener): void {
    this.#listener = listener
    this.#worker.onerror = event =>
      listener.ended(`${this.#name} cannot run in this browser: ${event.message || 'its script did not load'}`)
    this.#worker.onmessage = ({ data }: { readonly data: FromWorld }) => this.#handleMessage(listener, data)
    if (this.#hasCaughtUp) return
    listener.speedChanged(0) // The simulation will pause at the time in the link.
    this.#showsCatchUpStatus = true
    listener.statusChanged('Running up to the time in this link…')
  }

  readonly perform = (action: Action): Promise<string> => {
    const id = ++this.#lastId
    this.#isOpening = false
    this.#send({ type: 'perform', id, deed: action })
    return new Promise((resolve, reject) => {
      this.#pendingActions.set(id, ({ ok, text }) => (ok ? resolve(text) : reject(new Error(text))))
    })
  }

  faults(): Promise<FaultsSnapshot> {
    this.#send({ type: 'listFaults' })
    return new Promise(resolve => this.#pendingFaultRequests.push(resolve))
  }

  inspect(address: string): Promise<ActorInspection | undefined> {
    this.#send({ type: 'inspect', address })
    return new Promise(resolve => this.#pendingInspections.push(resolve))
  }

  /** The simulation runs through all of the time, as fast as it can, and pauses at its end. */
  advanceClock(byMs: number, onProgress: (doneMs: number) => boolean): Promise<AdvanceResult> {
    const fromUs = this.#nowUs
    const doneMs = (): number => Math.min(byMs, (this.#nowUs - fromUs) / 1000)
    this.#isOpening = false
    this.playUntil(fromUs + byMs * 1000)
    return new Promise(resolve => {
      const end = (): void => {
        this.#advance = undefined
        resolve({ doneMs: doneMs(), warnings: [] })
      }
      const update = (): void => {
        if (doneMs() >= byMs || !onProgress(doneMs())) this.playUntil(this.#nowUs)
      }
      this.#advance = { update, end }
    })
  }

  stop(): void {
    this.#advance?.end()
    clearInterval(this.#watchdog)
    this.#worker.terminate()
  }

  setSpeed(speed: number): void {
    this.#isOpening = false
    this.#send({ type: 'setSpeed', speed })
  }

  playUntil(us: number): void {
    this.#advance?.end()
    this.#send({ type: 'playUntil', us })
  }

  continueFrom(us: number): void {
    this.#advance?.end()
    this.#nowUs = Math.min(this.#nowUs, us)
    this.#send({ type: 'goOnFrom', us, branch: ++this.#branch })
    this.#listener?.rewound(us)
  }

  linkTo(atUs: number, spanUs: number, view: string): string | undefined {
    if (!this.hasReachedLinkTime || (this.#actions.length > 0 && loadedCatalogue.value === undefined)) return undefined
    const { seed, steps, replicas } = this.#link
    const link = { seed, deeds: this.#actions, ...(steps && { steps }), ...(replicas && { replicas }), view }
    return writeLink(this.#isOpening ? link : { ...link, at: { atUs }, spanUs }, currentActionCodec())
  }

  #send(message: ToWorld): void {
    this.#worker.postMessage(message)
  }

  /**
   * Detects a worker that hangs inside the JavaScript engine. Endless loops are detected by the worker itself, which
   * reports their line. This counts ticks instead of elapsed time, because the tab may be suspended.
   */
  #checkWatchdog(listener: SourceListener): void {
    if (++this.#silentSeconds <= silentSecondsMax) return
    const reason = `a handler has not returned for ${silentSecondsMax} s; look for a regular expression that backtracks`
    this.#handleMessage(listener, { type: 'failed', reason })
  }

  #handleMessage(listener: SourceListener, message: FromWorld): void {
    switch (message.type) {
      case 'batch':
        // Acknowledge the batch on the next frame, so that the simulation waits for a slow or hidden tab.
        requestAnimationFrame(() => this.#send({ type: 'taken' }))
        if (message.branch !== this.#branch) return
        this.hasReachedLinkTime = this.#hasCaughtUp
        listener.records(message.records)
        listener.reached(message.nowUs)
        this.#nowUs = message.nowUs
        return this.#advance?.update()
      case 'paced':
        if (message.speed > openingSpeedMax) this.#isOpening = false
        return listener.speedChanged(message.speed)
      case 'told':
        this.#showsCatchUpStatus = false
        return listener.statusChanged(message.text)
      case 'did':
        if (this.#showsCatchUpStatus) listener.statusChanged('')
        this.#showsCatchUpStatus = false
        this.#hasCaughtUp = true
        this.#actions = message.deeds
        return
      case 'answered':
        this.#pendingActions.get(message.id)?.(message.answer)
        return void this.#pendingActions.delete(message.id)
      case 'faults':
        return this.#pendingFaultRequests.shift()?.(message)
      case 'inspected':
        return this.#pendingInspections.shift()?.(message.inspection)
      case 'failed':
        this.stop()
        return listener.ended(`${this.#name} stopped: ${message.reason}`)
      case 'alive':
        this.#silentSeconds = 0
        this.#watchdog ??= setInterval(() => this.#checkWatchdog(listener), 1000)
        return
      case 'over':
        return
    }
  }
}

const controlPlaneOf = ({ seed, replicas = replicasDefault }: PlaygroundLink): ControlPlaneChoice => ({
  replicas,
  linkWith: chosen => writeLink({ seed, deeds: [], replicas: chosen, view: 'messages' }, emptyActionCodec)
})

/** Creates a source that runs a `kabuki sim` case to its end immediately, and then behaves like a trace file. */
function simSource({ sim, view, spanUs, atUs }: SimLink): DashboardSource {
  const worker = startWorker('sim.js')
  const request: ToSim = { type: 'sim', sim }
  let isOver = false
  return {
    kind: 'file',
    title: replayCommandOf(sim as SimCase), // The worker validates the name of the workload.
    view,
    spanUs,
    atUs,
    stop: () => worker.terminate(),
    linkTo: (us, span, currentView) =>
      isOver ? writeLink({ sim, atUs: us, spanUs: span, view: currentView }, emptyActionCodec) : undefined,
    start(listener) {
      worker.onerror = event =>
        listener.ended(`The simulation cannot run in this browser: ${event.message || 'its script did not load'}`)
      worker.onmessage = ({ data }: { readonly data: FromWorld }) => {
        if (data.type === 'batch') listener.records(data.records)
        else if (data.type === 'told') listener.statusChanged(data.text)
        else if (data.type === 'failed') listener.ended(data.reason)
        else if (data.type === 'over') {
          isOver = true
          document.documentElement.dataset.traceHash = data.hash
          listener.ended('')
          listener.statusChanged(data.text)
        }
      }
      worker.postMessage(request)
    }
  }
}

const startWorker = (file: string): Worker => new Worker(new URL(file, document.baseURI), { type: 'module' })

/**
 * Hands the early-started worker to the first caller. The global property stays defined, so that the start script does
 * not create a worker if it runs later.
 */
function takeEarlyWorker(): Worker | undefined {
  const globals = globalThis as EarlyStartGlobals
  const { world } = globals
  globals.world = undefined
  return world
}
