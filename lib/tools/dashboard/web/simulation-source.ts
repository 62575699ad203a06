// A source that runs a simulation in the tab, as the URL describes it: the playground's cluster, an experiment, a
// user's system or a `kabuki sim` run. All but the last can be forked, and the source then has two runs.

import type { ActorInspection } from '../../../runtime/actor/index.js'
import { replayCommandOf, type SimCase } from '../../sim-command/workloads/index.js'
import type { Action } from '../actions/index.js'
import {
  type ActionCodec,
  type FromWorld,
  findOpeningUs,
  findRunEndUs,
  type InjectedFault,
  linkLimits,
  type PlayedExperiment,
  type PlaygroundLink,
  parseLink,
  planWithout,
  type RunPlan,
  replicasDefault,
  type SimLink,
  seedDefault,
  type ToSim,
  writeLink
} from '../playground/index.js'
import { loadCatalogue, loadedCatalogue } from './lazy-fault-form.js'
import { type RunHost, SimulatedRun } from './simulated-run.js'
import type { EarlyStartGlobals } from './start.js'
import type {
  ActionReply,
  AdvanceResult,
  ControlPlaneChoice,
  DashboardSource,
  FaultsSnapshot,
  LinkObstacle,
  RunPair,
  SourceListener,
  TimeControl,
  Twin
} from './trace-source.js'

export interface OpenedExperiment {
  readonly title: string
  readonly played: PlayedExperiment
  readonly twin?: Twin
}

/** What runs in place of the playground's cluster. `system` is the name of a user's system. */
interface Subject {
  readonly system?: string | undefined
  readonly experiment?: OpenedExperiment | undefined
}

// The span displayed before a failure. It is short enough for the labels on the arrows to be readable.
const systemSpanUs = 1_000_000
const openingSpeedMax = 0.01 // Only the playground's opening runs at this speed or slower.

const tooLarge: LinkObstacle = { obstacle: `A link is limited to ${linkLimits}.` }
const unlinkedExperiment: LinkObstacle = { obstacle: 'A link cannot hold the text of an experiment.' }

/** A placeholder that is sufficient for links that contain no actions. */
const emptyActionCodec: ActionCodec = { write: () => ({ args: [], options: [] }), read: () => undefined }
const currentActionCodec = (): ActionCodec => loadedCatalogue.value?.spelling ?? emptyActionCodec

/**
 * Opens the simulation that the URL describes. If `system` names a user's system, that system runs instead of the
 * cluster.
 */
export async function openPlayground(system?: string): Promise<DashboardSource> {
  if (/deeds=|other=/.test(location.hash)) await loadCatalogue()
  const link = parseLink(location.hash, currentActionCodec())
  if (typeof link === 'string') throw new Error(link)
  addEventListener('hashchange', () => location.reload()) // A different link describes a different run.
  if ('sim' in link && system !== undefined)
    throw new Error(`This link is for a built-in workload, but this playground runs ${system}.`)
  if (('replicas' in link || 'incident' in link || 'experiment' in link) && system !== undefined)
    throw new Error(`This link is for a cluster, but this playground runs ${system}.`)
  if ('steps' in link && system === undefined)
    throw new Error('This link is for a system of actors: open it with `kabuki playground FILE`.')
  if ('sim' in link) return simSource(link)
  const name = experimentNameOf(link)
  if (name === undefined) return new SimulationSource(link, { system })
  const { fetchServedRun, findIncident } = await import('./linked-experiments.js')
  return new SimulationSource(link, {
    experiment: 'incident' in link ? findIncident(name) : await fetchServedRun(name)
  })
}

/** Opens an experiment that no link can describe. The simulator is deterministic, so every such run is the same. */
export const openExperiment = (experiment: OpenedExperiment): DashboardSource =>
  new SimulationSource({ seed: seedDefault, deeds: [] }, { experiment })

class SimulationSource implements DashboardSource, TimeControl, RunPair {
  readonly kind = 'playground'
  readonly isSystem: boolean
  readonly title: string
  readonly timeControl: TimeControl = this
  readonly runs: RunPair = this
  readonly controlPlane: ControlPlaneChoice | undefined
  readonly twin: Twin | undefined
  readonly view: string | undefined
  readonly spanUs: number | undefined
  shown: SimulatedRun
  other: SimulatedRun | undefined
  isForkShown: boolean
  readonly #link: PlaygroundLink
  readonly #name: string // Names the simulation in error messages.
  readonly #hasLink: boolean
  #listener: SourceListener | undefined
  #isOpening: boolean
  /** Returns the moment to show once the shown run has arrived. The default is its present. */
  #findShownUs: (() => number | undefined) | undefined
  // Whether the status still says that the simulation is running up to the time in the link.
  #showsCatchUpStatus = false
  #hasNewActions = false
  /** The advance that is running. It is told of each batch, and of anything that takes over the time. */
  #advance: { readonly update: () => void; readonly end: () => void } | undefined

  constructor(link: PlaygroundLink, { system, experiment }: Subject) {
    const { seed, deeds, without, steps, replicas, other } = link
    const isPlain = system === undefined && experiment === undefined
    this.isSystem = system !== undefined
    this.#name = system ?? (isPlain ? 'The cluster' : 'The experiment')
    this.#link = link
    this.#hasLink = experiment === undefined || experimentNameOf(link) !== undefined
    this.title = experiment ? experiment.title : `${system ?? 'A cluster'} in this tab, seed ${seed}`
    this.twin = experiment?.twin
    this.view = link.view ?? (experiment && 'objects')
    this.spanUs = link.spanUs ?? (this.isSystem && link.at !== undefined ? systemSpanUs : undefined)
    this.controlPlane = isPlain ? controlPlaneOf(link) : undefined
    const host: RunHost = {
      experiment: experiment?.played,
      startWorker: () =>
        isPlain
          ? (takeEarlyWorker() ?? startWorker('world.js'))
          : startWorker(experiment ? 'experiment.js' : 'system.js'),
      handleMessage: (run, message) =>
        run === this.shown ? this.#handleMessage(message) : this.#handleOtherMessage(message)
    }
    const linkedUs = link.at !== undefined && 'atUs' in link.at ? link.at.atUs : undefined
    const untilUs = findRunEndUs(link)
    // An experiment runs to its end, unless the link says how far the user has let it run.
    const awaitsReport =
      experiment !== undefined && untilUs === undefined && (link.at === undefined || linkedUs !== undefined)
    const at = untilUs === undefined ? (link.at ?? (awaitsReport ? { atUs: 0 } : undefined)) : { atUs: untilUs }
    const cluster = { seed, ...(steps && { steps }), ...(replicas && { replicas }) }
    this.shown = new SimulatedRun(host, {
      ...cluster,
      deeds,
      ...(without && { without }),
      ...(at && { at }),
      awaitsReport
    })
    this.other = other && new SimulatedRun(host, { ...cluster, ...planOf(other), at: { atUs: other.untilUs } })
    this.isForkShown = other?.isFork === false
    this.#isOpening = at === undefined
    this.#findShownUs = () => linkedUs ?? (awaitsReport ? findOpeningUs(this.shown) : undefined)
  }

  get hasReachedLinkTime(): boolean {
    return this.shown.hasArrived
  }

  start(listener: SourceListener): void {
    this.#listener = listener
    this.shown.start()
    this.other?.start()
    for (const eventName of ['pointerdown', 'keydown', 'click'])
      addEventListener(eventName, () => this.shown.send({ type: 'load' }), { once: true, capture: true })
    if (this.#isOpening) return
    listener.speedChanged(0) // The simulation will pause at the time in the link.
    this.#showsCatchUpStatus = true
    listener.statusChanged(
      this.#link.at === undefined ? 'Running the experiment…' : 'Running up to the time in this link…'
    )
  }

  readonly perform = (action: Action): Promise<ActionReply> => {
    this.#isOpening = false
    return this.shown.perform(action)
  }

  faults(): Promise<FaultsSnapshot> {
    return this.shown.listFaults()
  }

  inspect(address: string): Promise<ActorInspection | undefined> {
    return this.shown.inspect(address)
  }

  /** The simulation runs through all of the time, as fast as it can, and pauses at its end. */
  advanceClock(byMs: number, onProgress: (doneMs: number) => boolean): Promise<AdvanceResult> {
    const run = this.shown
    const fromUs = run.nowUs
    const doneMs = (): number => Math.min(byMs, (run.nowUs - fromUs) / 1000)
    this.#isOpening = false
    this.playUntil(fromUs + byMs * 1000)
    return new Promise(resolve => {
      const end = (): void => {
        this.#advance = undefined
        resolve({ doneMs: doneMs() })
      }
      const update = (): void => {
        if (doneMs() >= byMs || !onProgress(doneMs())) this.playUntil(run.nowUs)
      }
      this.#advance = { update, end }
    })
  }

  stop(): void {
    this.#advance?.end()
    this.shown.stop()
    this.other?.stop()
  }

  setSpeed(speed: number): void {
    this.#isOpening = false
    this.shown.send({ type: 'setSpeed', speed })
  }

  playUntil(us: number): void {
    this.#advance?.end()
    this.shown.send({ type: 'playUntil', us })
  }

  continueFrom(us: number): void {
    this.#advance?.end()
    this.#findShownUs = undefined
    this.shown.rewindTo(us)
    this.#listener?.rewound(us)
  }

  keepOriginal(): void {
    this.other?.stop()
    this.other = this.shown.copy()
    this.isForkShown = true
  }

  leaveOut(faults: readonly InjectedFault[], shownUs: number | undefined): void {
    const us = Math.min(...faults.map(({ atUs }) => atUs)) - 1
    this.#advance?.end()
    this.#isOpening = false
    this.#findShownUs = () => shownUs
    const untilUs = this.shown.endUs
    this.shown.rewindTo(us, { ...planWithout(this.shown, faults), untilUs })
    this.#listener?.rewound(us, untilUs)
  }

  switchRuns(): void {
    const { shown, other } = this
    if (other === undefined) return
    this.playUntil(shown.nowUs)
    this.shown = other
    this.other = shown
    this.isForkShown = !this.isForkShown
    this.#findShownUs = undefined
  }

  closeOther(): void {
    this.other?.stop()
    this.other = undefined
  }

  /** The URL is not updated until the records up to the time in the link have arrived. */
  linkTo(atUs: number, spanUs: number, view: string): string | LinkObstacle | undefined {
    const { shown, other } = this
    if (!this.#hasLink) return shown.deeds.length + shown.without.length > 0 ? unlinkedExperiment : undefined
    if (!shown.hasArrived || other?.hasArrived === false) return undefined
    if (shown.deeds.length + (other?.deeds.length ?? 0) > 0 && loadedCatalogue.value === undefined) return undefined
    const { incident, experiment, seed, steps, replicas } = this.#link
    const named = { ...(incident && { incident }), ...(experiment && { experiment }) }
    const cluster = { ...named, seed, ...(steps && { steps }), ...(replicas && { replicas }) }
    const link = { ...cluster, ...planOf(shown), view }
    if (this.#isOpening) return writeLink(link, currentActionCodec())
    const isChangedExperiment = shown.experiment !== undefined && shown.deeds.length + shown.without.length > 0
    const needsLength = other !== undefined || isChangedExperiment || shown.hasActionsAfter(atUs)
    const length = needsLength && { untilUs: Math.max(atUs, shown.nowUs) }
    const second = other && { other: { ...planOf(other), untilUs: other.nowUs, isFork: !this.isForkShown } }
    return writeLink({ ...link, ...length, ...second, at: { atUs }, spanUs }, currentActionCodec()) ?? tooLarge
  }

  #handleMessage(message: FromWorld): void {
    const listener = this.#listener as SourceListener
    switch (message.type) {
      case 'batch':
        listener.records(message.records)
        listener.reached(message.nowUs)
        if (this.shown.hasArrived) this.#handleProgress(listener)
        this.#reportActions(listener)
        return this.#advance?.update()
      case 'paced':
        if (message.speed > openingSpeedMax) this.#isOpening = false
        return listener.speedChanged(message.speed)
      case 'statusChanged':
        this.#showsCatchUpStatus = false
        return listener.statusChanged(message.text)
      case 'did':
        if (this.#showsCatchUpStatus) listener.statusChanged('')
        this.#showsCatchUpStatus = false
        this.#hasNewActions = true
        return this.#reportActions(listener)
      case 'failed':
        this.stop()
        return listener.ended(`${this.#name} stopped: ${message.reason}`)
    }
  }

  /** A run has no link until it has arrived. */
  #reportActions(listener: SourceListener): void {
    if (!this.#hasNewActions || !this.shown.hasArrived) return
    this.#hasNewActions = false
    listener.actionsChanged()
  }

  /** The other run keeps up with the shown one, so that the two can be compared. */
  #handleProgress(listener: SourceListener): void {
    const { shown, other } = this
    const shownUs = this.#findShownUs?.()
    this.#findShownUs = undefined
    if (shownUs !== undefined && shownUs < shown.nowUs) listener.arrived(shownUs)
    if (other !== undefined && other.nowUs < shown.nowUs) other.send({ type: 'playUntil', us: shown.nowUs })
  }

  #handleOtherMessage(message: FromWorld): void {
    if (message.type === 'batch') this.#listener?.otherAdvanced(message.records, message.nowUs)
    if (message.type !== 'failed') return
    this.stop()
    this.#listener?.ended(`The ${this.isForkShown ? 'original run' : 'fork'} stopped: ${message.reason}`)
  }
}

const experimentNameOf = ({ incident, experiment }: PlaygroundLink): string | undefined => incident ?? experiment

const planOf = ({ deeds, without = [] }: RunPlan): RunPlan => ({ deeds, ...(without.length > 0 && { without }) })

const controlPlaneOf = ({ seed, replicas = replicasDefault }: PlaygroundLink): ControlPlaneChoice => ({
  seed,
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
        else if (data.type === 'statusChanged') listener.statusChanged(data.text)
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
