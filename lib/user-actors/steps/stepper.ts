// Performs each step of a run at its event, until all faults are healed. A guide may add more steps during the run.
//
// Guarantee: replaying the performed steps without the guide gives the same run. Without any steps, the run is
// identical to the seed's ordinary run.

import type { SimulatedCluster } from '../../faults/sim/index.js'
import { type Envelope, type Facts, type Failure, machineOf } from '../../runtime/actor/index.js'
import type { Interceptor, SimThread } from '../../runtime/sim/index.js'
import { type ActorEvent, Events } from './events.js'
import { releaseSentence, sentenceOf } from './sentences.js'
import { type EventRef, isOfMessage, type Step, type StepAction, stepsMax } from './step.js'
import { type Change, type StoryLine, storyOf, type TakenStep } from './story.js'

export interface Guide {
  /** Called at every event to choose a step. The result is ignored unless `isFree` is true. */
  choose(event: ActorEvent, isFree: boolean): StepAction | undefined
  /**
   * Returns whether `event` releases the message that the guide chose to hold at `held`. `event` is the one most
   * recently passed to `choose`.
   */
  releases(held: ActorEvent, event: ActorEvent): boolean
  shown(address: string, facts: Facts | undefined): void
}

interface Held {
  readonly taken: TakenStep
  readonly envelope: Envelope
  readonly isChosen: boolean
}

const isSame = (a: EventRef, b: EventRef): boolean => a.nth === b.nth && a.kind === b.kind && a.name === b.name && a.address === b.address
const refOf = ({ address, kind, name, nth }: EventRef): EventRef => ({ address, kind, name, nth })
const requestKey = (asker: string, { life, id }: Envelope): string => `${asker} ${life} ${id}`

export class Stepper implements Interceptor {
  readonly taken: TakenStep[] = []
  readonly events: Events
  guide: Guide | undefined
  readonly #cluster: SimulatedCluster
  readonly #addresses: readonly string[]
  readonly #planned: Step[]
  readonly #held = new Set<Held>()
  readonly #duplicated = new Set<string>()
  readonly #changes: Change[] = []
  #isHealed = false

  constructor(cluster: SimulatedCluster, addresses: readonly string[], decode: (record: Uint8Array) => unknown, steps: readonly Step[]) {
    this.#cluster = cluster
    this.#addresses = addresses
    this.#planned = [...steps]
    this.events = new Events(addresses, decode)
    cluster.world.interceptor = this
    cluster.injector.listen(({ type, record: { fault } }) => {
      if (type !== 'began' || fault.action !== 'heal' || fault.all !== true) return
      this.#isHealed = true
      cluster.world.at(cluster.world.nowMs, () => {
        for (const held of [...this.#held]) this.#release(held)
      })
    })
  }

  /** Describes the run up to the given time. */
  storyUntil(untilUs: number): StoryLine[] {
    return storyOf(this.taken, this.#changes, untilUs, this.#nameOf)
  }

  ended(address: string): void {
    this.events.ended(address)
    this.guide?.shown(address, undefined)
  }

  handles(envelope: Envelope, thread: SimThread): void {
    this.#meet(this.events.received(envelope, thread))
  }

  saves(address: string, bytes: Uint8Array, thread: SimThread): void {
    this.#meet(this.events.saving(address, bytes, thread))
  }

  saved(address: string, thread: SimThread): void {
    this.#meet(this.events.saved(address, thread))
  }

  shows(address: string, facts: Facts, thread: SimThread): void {
    this.guide?.shown(address, facts)
    for (const event of this.events.shown(address, facts, thread)) {
      if (this.guide === undefined) this.#changes.push({ atUs: this.#cluster.world.timeline.nowUs, event })
      this.#meet(event)
    }
  }

  wakes(thread: SimThread): boolean {
    return this.#meet(this.events.timerDue(thread))?.step.action !== 'pause'
  }

  sends(given: Envelope, thread: SimThread): boolean {
    const envelope = this.#inDoubtIfDuplicated(given)
    const event = this.events.sent(envelope, thread)
    const planned = event && this.#plannedAt(event)
    const step = event && this.#stepAt(event, planned)
    if (event === undefined || step === undefined) return thread.transmit(envelope)
    const { action } = step
    if (action === 'drop') this.#cluster.world.observation?.lost(envelope)
    const isSent = action === 'drop' || action === 'hold' || thread.transmit(envelope)
    const taken = this.#take(step, event)
    if ((action === 'duplicate' || action === 'repeat') && envelope.kind === 'ask')
      this.#duplicated.add(requestKey(envelope.from, envelope))
    if (action === 'duplicate') thread.transmit(envelope)
    if (step.action === 'hold' || step.action === 'repeat') {
      const held = { taken, envelope, isChosen: planned === undefined }
      this.#held.add(held)
      this.#cluster.world.at(this.#cluster.world.nowMs + step.forMs, () => this.#release(held))
    }
    return isSent
  }

  /**
   * Makes the failure of a duplicated request indefinite. A definite failure guarantees that the request never takes
   * effect, but the other copy still may.
   */
  #inDoubtIfDuplicated(envelope: Envelope): Envelope {
    if (envelope.kind !== 'failure' || !this.#duplicated.has(requestKey(envelope.to, envelope))) return envelope
    return { ...envelope, body: { ...(envelope.body as Failure), definite: false } }
  }

  #meet(event: ActorEvent | undefined): TakenStep | undefined {
    const step = event && this.#stepAt(event, this.#plannedAt(event))
    return step && this.#take(step, event as ActorEvent)
  }

  #plannedAt(event: ActorEvent): Step | undefined {
    return this.#planned.find(({ at }) => isSame(at, event))
  }

  /** Returns the step to perform at this event, if any. It also releases the held messages that wait for the event. */
  #stepAt(event: ActorEvent, planned: Step | undefined): Step | undefined {
    const canAct = !this.#isHealed && !event.thread.isHalted && this.taken.length < stepsMax
    const chosen = this.guide?.choose(event, canAct && planned === undefined)
    for (const held of this.#held) {
      const { taken, isChosen } = held
      const { until } = taken.step as { readonly until?: EventRef }
      if (!(isChosen ? this.guide?.releases(taken.event, event) : until !== undefined && isSame(until, event))) continue
      taken.step = { ...taken.step, until: refOf(event) } as Step
      taken.releasedBy = event
      this.#release(held)
    }
    return canAct ? (planned ?? (chosen && { ...chosen, at: refOf(event) })) : undefined
  }

  #release(held: Held): void {
    if (!this.#held.delete(held)) return
    const { taken, envelope } = held
    taken.releasedUs = this.#cluster.world.timeline.nowUs
    this.#announce(taken.event, () => releaseSentence(taken.step, taken.event, this.#nameOf), false)
    taken.event.thread.transmit(envelope)
  }

  #take(step: Step, event: ActorEvent): TakenStep {
    const { world } = this.#cluster
    const taken = { step, atUs: world.timeline.nowUs, event }
    this.taken.push(taken)
    const { thread } = event
    const machine = machineOf(event.address)
    const sentence = (): string => sentenceOf(step, event, this.#nameOf)
    const inject = (fault: object): boolean =>
      !this.#isHealed && this.#cluster.inject({ targets: [machine], ...fault }, world.observation && sentence()).value?.ok === true
    if (isOfMessage(step.action)) this.#announce(event, sentence, true)
    else if (step.action === 'cut') inject({ action: 'cut', targets: [machine, step.machines.join(',')], forMs: step.forMs })
    else if (step.action === 'pause') world.timeline.call(thread.departUs(), () => inject({ action: 'pause', forMs: step.forMs }))
    else if ('forMs' in step) {
      // If the kill follows a received message, a changed fact or a start, the rest of the turn still takes effect.
      thread.isHalted = event.kind !== 'receive' && event.kind !== 'show' && event.kind !== 'start'
      const { generation } = thread
      world.timeline.call(thread.departUs() + 1, () => {
        if (thread.generation !== generation) return
        if (!inject({ action: 'kill', forMs: step.forMs, ...(step.action === 'power' && { power: true }) })) world.killThread(thread.name)
      })
    }
    return taken
  }

  #announce({ address, peer, thread }: ActorEvent, sentence: () => string, isHarm: boolean): void {
    this.#cluster.world.observation?.deed(
      isHarm ? 'message' : 'release',
      sentence(),
      [machineOf(address), machineOf(peer)],
      isHarm,
      isHarm ? thread.departUs() : undefined
    )
  }

  /** An actor that is alone on its machine is displayed under the machine's name. */
  readonly #nameOf = (address: string): string => {
    const machine = machineOf(address)
    return this.#addresses.some(other => other !== address && machineOf(other) === machine) ? address : machine
  }
}
