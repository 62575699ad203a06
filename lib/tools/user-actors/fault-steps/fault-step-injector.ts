// Performs each fault step of a run at its event, until all faults are healed. A `StepGuide` may add more steps during
// the run.
//
// Guarantee: replaying the performed steps without the guide gives the same run. Without any steps, the run is
// identical to the seed's ordinary run.

import type { SimulatedCluster } from '../../../faults/sim/index.js'
import { type ActorFacts, type Envelope, type Failure, machineOf } from '../../../runtime/actor/index.js'
import type { Interceptor, SimThread } from '../../../runtime/sim/index.js'
import { type ActorEvent, EventTracker } from './event-tracker.js'
import { type EventRef, type FaultStep, isMessageAction, type StepAction, stepsMax } from './event-triggered-fault.js'
import { buildStory, type FactChange, type StoryLine, type TakenStep } from './run-description.js'
import { describeRelease, describeStep } from './step-descriptions.js'

export interface StepGuide {
  /** Called at every event to choose a step. The result is ignored unless `canAct` is true. */
  choose(event: ActorEvent, canAct: boolean): StepAction | undefined
  /**
   * Returns whether `event` releases the message that the guide chose to hold at `held`. `event` is the one most
   * recently passed to `choose`.
   */
  shouldRelease(held: ActorEvent, event: ActorEvent): boolean
  handleFacts(address: string, facts: ActorFacts | undefined): void
}

interface HeldMessage {
  readonly taken: TakenStep
  readonly envelope: Envelope
  readonly isChosen: boolean
}

const isSameEvent = (a: EventRef, b: EventRef): boolean =>
  a.nth === b.nth && a.kind === b.kind && a.name === b.name && a.address === b.address
const refOf = ({ address, kind, name, nth }: EventRef): EventRef => ({ address, kind, name, nth })
const requestKey = (caller: string, { incarnation, id }: Envelope): string => `${caller} ${incarnation} ${id}`

export class Stepper implements Interceptor {
  readonly taken: TakenStep[] = []
  readonly events: EventTracker
  guide: StepGuide | undefined
  readonly #cluster: SimulatedCluster
  readonly #addresses: readonly string[]
  readonly #planned: FaultStep[]
  readonly #held = new Set<HeldMessage>()
  readonly #duplicated = new Set<string>()
  readonly #changes: FactChange[] = []
  #isHealed = false
  #actionCount = 0

  constructor(
    cluster: SimulatedCluster,
    addresses: readonly string[],
    decode: (record: Uint8Array) => unknown,
    steps: readonly FaultStep[]
  ) {
    this.#cluster = cluster
    this.#addresses = addresses
    this.#planned = [...steps]
    this.events = new EventTracker(addresses, decode)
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
    return buildStory(this.taken, this.#changes, untilUs, this.#nameOf)
  }

  onActorExited(address: string): void {
    this.events.recordExit(address)
    this.guide?.handleFacts(address, undefined)
  }

  beforeHandle(envelope: Envelope, thread: SimThread): void {
    this.#handleEvent(this.events.recordReceive(envelope, thread))
  }

  beforeSave(address: string, bytes: Uint8Array, thread: SimThread): void {
    this.#handleEvent(this.events.recordSaving(address, bytes, thread))
  }

  afterSave(address: string, thread: SimThread): void {
    this.#handleEvent(this.events.recordSaved(address, thread))
  }

  onFactsPublished(address: string, facts: ActorFacts, thread: SimThread): void {
    this.guide?.handleFacts(address, facts)
    for (const event of this.events.recordFacts(address, facts, thread)) {
      if (this.guide === undefined) this.#changes.push({ atUs: this.#cluster.world.timeline.nowUs, event })
      this.#handleEvent(event)
    }
  }

  shouldFireTimers(thread: SimThread): boolean {
    return this.#handleEvent(this.events.recordDueTimer(thread))?.step.action !== 'pause'
  }

  interceptSend(original: Envelope, thread: SimThread): boolean {
    const envelope = this.#indefiniteIfDuplicated(original)
    const event = this.events.recordSend(envelope, thread)
    const planned = event && this.#plannedAt(event)
    const step = event && this.#stepAt(event, planned)
    if (event === undefined || step === undefined) return thread.transmit(envelope)
    const { action } = step
    if (action === 'drop') this.#cluster.world.observerFeed?.lost(envelope)
    const isSent = action === 'drop' || action === 'hold' || thread.transmit(envelope)
    const taken = this.#performStep(step, event)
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
  #indefiniteIfDuplicated(envelope: Envelope): Envelope {
    if (envelope.kind !== 'failure' || !this.#duplicated.has(requestKey(envelope.to, envelope))) return envelope
    return { ...envelope, body: { ...(envelope.body as Failure), definite: false } }
  }

  #handleEvent(event: ActorEvent | undefined): TakenStep | undefined {
    const step = event && this.#stepAt(event, this.#plannedAt(event))
    return step && this.#performStep(step, event as ActorEvent)
  }

  #plannedAt(event: ActorEvent): FaultStep | undefined {
    return this.#planned.find(({ at }) => isSameEvent(at, event))
  }

  /** Returns the step to perform at this event, if any. It also releases the held messages that wait for the event. */
  #stepAt(event: ActorEvent, planned: FaultStep | undefined): FaultStep | undefined {
    const canAct = !this.#isHealed && !event.thread.isHalted && this.taken.length < stepsMax
    const chosen = this.guide?.choose(event, canAct && planned === undefined)
    for (const held of this.#held) {
      const { taken, isChosen } = held
      const { until } = taken.step as { readonly until?: EventRef }
      if (
        !(isChosen ? this.guide?.shouldRelease(taken.event, event) : until !== undefined && isSameEvent(until, event))
      )
        continue
      taken.step = { ...taken.step, until: refOf(event) } as FaultStep
      taken.releasedBy = event
      this.#release(held)
    }
    return canAct ? (planned ?? (chosen && { ...chosen, at: refOf(event) })) : undefined
  }

  #release(held: HeldMessage): void {
    if (!this.#held.delete(held)) return
    const { taken, envelope } = held
    taken.releasedUs = this.#cluster.world.timeline.nowUs
    this.#announce(taken.event, () => describeRelease(taken.step, taken.event, this.#nameOf), false)
    taken.event.thread.transmit(envelope)
  }

  #performStep(step: FaultStep, event: ActorEvent): TakenStep {
    const { world } = this.#cluster
    const taken = { step, atUs: world.timeline.nowUs, event }
    this.taken.push(taken)
    const { thread } = event
    const machine = machineOf(event.address)
    const sentence = (): string => describeStep(step, event, this.#nameOf)
    const inject = (fault: object): boolean =>
      !this.#isHealed &&
      this.#cluster.inject({ targets: [machine], ...fault }, world.observerFeed && sentence()).value?.ok === true
    if (isMessageAction(step.action)) this.#announce(event, sentence, true)
    else if (step.action === 'cut')
      inject({ action: 'cut', targets: [machine, step.machines.join(',')], forMs: step.forMs })
    else if (step.action === 'pause')
      world.timeline.scheduleCall(thread.departUs(), () => inject({ action: 'pause', forMs: step.forMs }))
    else if ('forMs' in step) {
      // If the kill follows a received message, a changed fact or a start, the rest of the turn still takes effect.
      thread.isHalted = event.kind !== 'receive' && event.kind !== 'show' && event.kind !== 'start'
      const { generation } = thread
      world.timeline.scheduleCall(thread.departUs() + 1, () => {
        if (thread.generation !== generation) return
        if (!inject({ action: 'kill', forMs: step.forMs, ...(step.action === 'power' && { power: true }) }))
          world.killThread(thread.name)
      })
    }
    return taken
  }

  #announce({ address, peer, thread }: ActorEvent, sentence: () => string, isDisruptive: boolean): void {
    const { world } = this.#cluster
    if (!world.keepsHistory) return
    const action = isDisruptive ? 'message' : 'release'
    const targets = [machineOf(address), machineOf(peer)]
    const id = `${action}-${++this.#actionCount}`
    const entry = { type: 'action', id, action, text: sentence(), targets, isHarm: isDisruptive || undefined } as const
    world.record('root/main', entry, isDisruptive ? thread.departUs() : undefined)
  }

  /** An actor that is alone on its machine is displayed under the machine's name. */
  readonly #nameOf = (address: string): string => {
    const machine = machineOf(address)
    return this.#addresses.some(other => other !== address && machineOf(other) === machine) ? address : machine
  }
}
