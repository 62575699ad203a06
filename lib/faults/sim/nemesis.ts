// The nemesis injects planned faults into a simulated world through the injector. It chooses each fault's targets when
// the fault is due, so that it can follow the leader and the membership.
//
// Faults are numbered in order, and a run can be limited to some of them, which is how a failing run is shrunk.
// `kabuki sim` calls them strikes.

import { machineOf } from '../../runtime/actor/index.js'
import { rootMachine, type World } from '../../runtime/sim/index.js'
import { pick, type Random, seededRandom } from '../../runtime/std/index.js'
import {
  type CandidateActor,
  chooseFault,
  type Fault,
  type FaultCandidates,
  FaultError,
  type FaultEvent,
  Injector,
  type OptionChoices,
  type PlannedFault
} from '../index.js'
import { AdvancedTime } from './advanced-time.js'
import { SimulatedHost, type SimulatedHostSpec } from './injector-backend.js'
import { runSteps } from './virtual-time-generator-runner.js'

/** A fault that the nemesis has injected. */
export interface Strike {
  readonly number: number
  readonly atMs: number
  /** The fault's action, or `strand`. */
  readonly kind: string
  readonly fault: Fault
}

export interface NemesisOptions extends Pick<FaultCandidates, 'leaderShare' | 'corruptible'> {
  readonly seed: number
  /** The machines, which may change during the run. One without actors is only hit by faults of the whole network. */
  readonly spec: Pick<SimulatedHostSpec, 'machines' | 'controllersOf'>
  /** The numbers of the faults to inject. The default is all of them. */
  readonly strikes?: readonly number[] | undefined
}

/** The fault that leaves a machine unavailable while the others are healed. */
export const strandFault = 'strand'

/** No clock runs faster than this, so that a checker can tell when a lease expires too early. */
export const driftRateMax = 1.2

const optionChoices: OptionChoices = {
  drift: [0.1, 0.2, 0.5, 0.9, driftRateMax].map(rate => ({ rate })),
  jump: [50, 500, 2_000, 5_000].map(byMs => ({ byMs })),
  // Corruption is only noticed when the disk is read. A restart forces that, but sometimes the member runs on first.
  'corrupt-disk': [{}, {}, { isBrief: true as const }].map(options => ({ ...options, bits: 1, acceptLoss: true }))
}

const strandingFaults: readonly Omit<Fault, 'targets'>[] = [
  { action: 'pause' },
  { action: 'cut' },
  { action: 'kill', stayDown: true },
  { action: 'kill', stayDown: true, power: true }
]

export class Nemesis {
  /** The faults that were injected. Those that the injector rejected are left out. */
  readonly strikes: Strike[] = []
  /** The address of the store member that most recently became the leader. The caller keeps it up to date. */
  leader: string | undefined
  readonly #world: World
  readonly #options: NemesisOptions
  readonly #random: Random
  readonly #host: SimulatedHost
  readonly #injector: Injector
  readonly #timedFaults = new Map<string, Fault>() // The active faults that have a duration, by ID.
  #count = 0

  constructor(world: World, options: NemesisOptions) {
    this.#world = world
    this.#options = options
    this.#random = seededRandom(options.seed)
    this.#host = new SimulatedHost({
      world,
      advancedTime: new AdvancedTime(world),
      client: world.newClient(`${rootMachine}/nemesis`),
      spec: options.spec,
      isNemesis: true,
      powerOff: machine => this.#injector.powerOff(machine)
    })
    this.#injector = new Injector(this.#host)
    this.#injector.listen(event => this.#handleEvent(event))
  }

  /** Returns whether a fault has damaged data on this machine's disk. */
  hasCorrupted(machine: string): boolean {
    return this.strikes.some(({ fault }) => fault.action === 'corrupt-disk' && fault.targets[0] === machine)
  }

  /** Runs the world for `forMs`, and injects the faults that are due in that time. */
  run(faults: readonly PlannedFault[], forMs: number): void {
    const world = this.#world
    const startMs = world.nowMs
    for (const planned of faults.toSorted((a, b) => a.atMs - b.atMs)) {
      if (planned.atMs >= forMs) break
      world.run(startMs + planned.atMs)
      const fault = chooseFault(planned, this.#candidates(), optionChoices)
      this.#strike(planned.variant.action, fault)
    }
    world.run(startMs + forMs)
  }

  /**
   * Heals all faults, and then pauses, cuts off or kills each of the given machines until the next call. Returns the
   * machines that are left unavailable.
   */
  heal(machinesToStrand: readonly string[] = []): readonly string[] {
    this.#inject({ action: 'heal', targets: [], all: true })
    return machinesToStrand.filter(machine => {
      const fault = pick(this.#random, strandingFaults)
      return this.#strike(strandFault, { ...fault, targets: [machine] })
    })
  }

  #strike(kind: string, fault: Fault | undefined): boolean {
    const number = ++this.#count
    if (fault === undefined || this.#options.strikes?.includes(number) === false) return false
    const id = `${kind}-${number}`
    if (!this.#inject({ ...fault, id })) return false
    this.strikes.push({ number, atMs: this.#world.nowMs, kind, fault })
    if (fault.forMs === undefined) return true
    // A fault replaces the others of its kind on the same targets, and ends when the time of any of them is up.
    // Otherwise frequent faults would add up, and keep their targets broken for the whole run.
    this.#healSimilar(fault, id)
    this.#world.at(this.#world.nowMs + fault.forMs, () => this.#healSimilar(fault))
    return true
  }

  #healSimilar({ action, targets, oneWay }: Fault, exceptId?: string): void {
    for (const [id, fault] of this.#timedFaults) {
      const isSimilar =
        fault.action === action && fault.oneWay === oneWay && fault.targets.join(' ') === targets.join(' ')
      if (isSimilar && id !== exceptId) this.#inject({ action: 'heal', targets: [id] })
    }
  }

  /** Returns false if the fault is rejected, as when its target is already down. */
  #inject(fault: Fault): boolean {
    let isRejected = false
    runSteps(this.#injector.inject(fault), outcome => {
      isRejected = outcome instanceof FaultError
    })
    return !isRejected
  }

  #candidates(): FaultCandidates {
    const { spec, leaderShare = 0, corruptible = [] } = this.#options
    const actors = this.#host.parts().flatMap(({ address, role, thread, manager, state }): CandidateActor[] => {
      if (machineOf(address) === rootMachine) return []
      if (manager === undefined) return [{ address, role, thread }]
      return state === 'running' ? [{ address, role: 'controller', thread }] : []
    })
    const machines = [...new Set(actors.map(({ address }) => machineOf(address)))]
    const hasBystanders = spec.machines.some(({ children }) => children.length === 0)
    return { machines, actors, hasBystanders, leader: this.leader, leaderShare, corruptible }
  }

  #handleEvent({ type, record: { id, fault } }: FaultEvent): void {
    if (fault.action === 'heal') return
    if (type === 'began' && fault.forMs !== undefined) this.#timedFaults.set(id, fault)
    else this.#timedFaults.delete(id)
  }
}
