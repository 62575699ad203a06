// The injector runs the life cycle of a fault in the same way on every host. It parses the fault, resolves its targets,
// validates it, applies it and ends it. Only the injector tracks the active faults, and it passes their conditions to
// the host after each change.
//
// A rejected fault has no effect. `heal --all` ends every fault, even one that is still starting, without querying the
// cluster.

import { type Fault, kindNamed, kindOf } from './catalogue.js'
import type { Conditions } from './conditions.js'
import { FaultError } from './fault.js'
import { FaultSet, type InForce } from './fault-set.js'
import { withoutParts } from './hit.js'
import type { Act, FaultHost, Hits } from './host.js'
import { type Aimed, type Hit, noHit } from './kind.js'
import { bypassWarnings } from './kinds/link-warnings.js'
import { aimedMending, type Mending, needsCurrentPods, pausedPods, plainMending, resumeWarnings } from './mending.js'
import { actorsIn, isTransient } from './part-conditions.js'
import { readFault } from './read-fault.js'
import { type FaultList, type FaultRecord, hitsInWords, recordOf } from './record.js'
import { answerOf, answersOf, type Steps } from './steps.js'
import { aim, wantedFor } from './targets/aim.js'
import type { Topology } from './targets/topology.js'
import { warningLine, warningsOf } from './warnings.js'
import { linesOf, namesOf } from './words.js'

export interface Injected {
  /** A description of what was done, followed by a line for each warning. */
  readonly done: string
  readonly id: string
  /** The names of the affected targets. */
  readonly targets: readonly string[]
  /** Describes any aspects of the target that the fault cannot affect. Absent if there are none. */
  readonly warnings?: readonly string[]
}

/** `began` is emitted for every fault, including instant ones, `heal` and `resume`. `ended` is emitted for faults that were active. */
export interface FaultEvent {
  readonly type: 'began' | 'ended'
  readonly record: FaultRecord
}

/** The plan for a fault that has passed validation. */
interface Planned extends Pick<InForce, 'hit' | 'holds' | 'warnings'> {
  readonly acts: readonly Act[]
  readonly lasts: boolean
}

export const inForceMax = 1_000
const endedMax = 100
const warningsMax = 20

export class Injector {
  readonly #host: FaultHost
  readonly #set = new FaultSet()
  readonly #beginning = new Set<InForce>() // The faults whose initial actions have not completed yet.
  readonly #timers = new Map<InForce, () => void>()
  readonly #ended: FaultRecord[] = []
  readonly #listeners = new Set<(event: FaultEvent) => void>()
  #count = 0

  constructor(host: FaultHost) {
    this.#host = host
  }

  /** The active faults, without hit counts. `list` includes those. */
  get inForce(): readonly FaultRecord[] {
    return this.#set.all.filter(one => !this.#beginning.has(one)).map(one => recordOf(one))
  }

  get conditions(): Conditions {
    return this.#set.conditions
  }

  /** Returns a function that removes the listener. */
  listen(listener: (event: FaultEvent) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  *list(): Steps<FaultList> {
    const hits = yield* this.#hitsOf(this.#set.all)
    const faults = this.#set.all.filter(one => !this.#beginning.has(one))
    return { faults: faults.map(one => recordOf(one, hits)), ended: [...this.#ended] }
  }

  /** Throws a FaultError if the fault is rejected. */
  *inject(value: unknown): Steps<Injected> {
    const sinceMs = this.#host.nowMs()
    const fault = readFault(value)
    if (kindOf(fault).mends === true) return yield* this.#mend(fault, sinceMs)
    const before = this.#sameAs(fault)
    if (before !== undefined) return before
    const { acts, lasts, ...planned } = yield* this.#aim(fault)
    if (this.#set.all.length >= inForceMax) throw new FaultError(`${inForceMax} faults are active: \`kabuki chaos heal --all\` ends them`)
    return this.#sameAs(fault) ?? (yield* this.#begin({ id: fault.id ?? this.#nextId(fault), fault, ...planned, sinceMs }, { acts, lasts }))
  }

  /** Validates a fault like `inject`, but does not inject it. */
  *aim(value: unknown): Steps<Aimed> {
    const fault = readFault(value)
    const { hit } = kindOf(fault).mends === true ? yield* this.#mendingOf(fault) : yield* this.#aim(fault)
    return { id: fault.id ?? '', fault, hit }
  }

  /**
   * The host calls this when a node that is shutting down has terminated its pods. The duration of each `shutdown`
   * fault counts from this moment.
   */
  *turnOff(machine: string): Steps<void> {
    const { parts } = yield* answerOf(this.#host.topology({ pods: false }))
    const faults = this.#set.all.filter(({ fault, hit }) => fault.action === 'shutdown' && hit.machines.includes(machine))
    if (faults.length === 0) return
    for (const one of faults) {
      const { hit, fault } = one
      const [machines, held] = [hit.machines.filter(name => name !== machine), [...hit.held, ...actorsIn([machine], parts)]]
      one.hit = { ...hit, machines, held, parts: [...hit.parts, { kind: 'machine', name: machine }] }
      const restOf = (other: InForce): Hit => (other === one ? withoutParts(one.hit, new Set([machine])) : other.hit)
      if (fault.forMs !== undefined) this.#host.after(fault.forMs, () => this.#end([], restOf))
    }
    yield* this.#impose()
    yield* this.#perform([{ act: 'kill', target: machine, power: false, stayDown: true }])
  }

  /** Adds warnings to the active link faults that this traffic bypasses. `actions` limits this to certain kinds of fault. */
  warnOfBypasses(found: Pick<Topology, 'bypasses'>, actions?: readonly string[]): void {
    for (const one of this.#set.all) {
      if (kindOf(one.fault).takes !== 'link' || actions?.includes(one.fault.action) === false) continue
      one.warnings = [...new Set([...(one.warnings ?? []), ...bypassWarnings(one.hit, found)])].slice(0, warningsMax)
    }
  }

  // Starting

  /** A fault with an id is idempotent, so a caller can safely retry it. */
  #sameAs(fault: Fault): Injected | undefined {
    const one = fault.id === undefined ? undefined : this.#set.get(fault.id)
    if (one === undefined) return undefined
    if (JSON.stringify(one.fault) !== JSON.stringify(fault))
      throw new FaultError(`another active fault has the id ${one.id}: \`kabuki chaos heal ${one.id}\` ends it`, ['id'])
    return injectedOf(recordOf(one), `${one.id} is already active`)
  }

  #nextId({ action }: Fault): string {
    for (;;) if (this.#set.get(`${action}-${++this.#count}`) === undefined) return `${action}-${this.#count}`
  }

  *#aim(fault: Fault): Steps<Planned> {
    const kind = kindOf(fault)
    const topology = yield* answerOf(this.#host.topology(wantedFor(fault)))
    const aimed = { id: fault.id ?? '', fault, hit: aim(kind, { seed: this.#count, ...fault }, topology) }
    const refusal = kind.refusal?.(aimed, topology)
    if (refusal !== undefined) throw new FaultError(refusal)
    const acts = kind.acts?.(aimed) ?? []
    yield* this.#refuse(acts)
    const lasts = kind.lasts?.(aimed) ?? true
    const names = lasts ? kind.holds?.(aimed) : undefined
    const warnings = [...warningsOf(kind, aimed, topology), ...(yield* answerOf(this.#host.warnings?.(fault) ?? []))]
    return { hit: { ...aimed.hit, held: actorsIn(names ?? [], topology.parts) }, holds: names !== undefined, warnings, acts, lasts }
  }

  *#refuse(acts: readonly Act[]): Steps<void> {
    const refusal = (yield* answersOf(acts.map(act => this.#host.refusalOf(act)))).find(one => one !== undefined)
    if (refusal !== undefined) throw new FaultError(refusal, ['targets', 0])
  }

  *#begin(one: InForce, { acts, lasts }: Pick<Planned, 'acts' | 'lasts'>): Steps<Injected> {
    const { id, fault, hit } = one
    const kind = kindOf(fault)
    if (lasts) this.#set.add(one)
    this.#beginning.add(one)
    const isHealed = (): boolean => lasts && !this.#set.has(one)
    let said: readonly string[]
    try {
      yield* answersOf(acts.map(act => this.#host.prepare(act)))
      if (lasts) yield* this.#impose()
      said = isHealed() ? [`${id} was ended before it began`] : yield* this.#perform(acts)
    } catch (error) {
      this.#set.delete(one)
      yield* this.#impose()
      throw error
    } finally {
      this.#beginning.delete(one)
    }
    const endsAfterMs = kind.endsAfterMs === undefined ? fault.forMs : kind.endsAfterMs(fault)
    // If the fault was healed while starting, its actions may still have cut the power. Reapplying the conditions restores it.
    if (isHealed()) yield* this.#impose()
    else if (lasts && endsAfterMs !== undefined) this.#time(one, endsAfterMs)
    const record = recordOf({ ...one, hit })
    this.#tell('began', record)
    // The message may say "it restarts in 3s", so warn that another fault can keep the target down longer.
    const others = lasts ? this.#set.beneath(one).map(other => other.id) : []
    const stacked = others.length === 0 ? '' : `\nalso active on this target: ${namesOf(others)}; an effect lasts until its last fault ends`
    return injectedOf(record, (kind.done?.({ id, fault, hit }, said) ?? linesOf(said)) + stacked)
  }

  /** Performs the actions. Killing a paused container also ends its pause, because a container never restarts at the same address. */
  *#perform(acts: readonly Act[]): Steps<readonly string[]> {
    const said = yield* answersOf(acts.map(act => this.#host.perform(act)))
    const killed = new Set(acts.flatMap(act => (act.act === 'kill' ? [act.target] : act.act === 'terminate' ? [act.machine] : [])))
    const hasContainer = ({ hit }: InForce): boolean => hit.held.some(isTransient)
    if (killed.size > 0 && this.#set.all.some(hasContainer))
      yield* this.#end([], one => (hasContainer(one) ? withoutParts(one.hit, killed, isTransient) : one.hit))
    return said
  }

  *#impose(): Steps<void> {
    yield* answerOf(this.#host.impose(this.#set.conditions))
  }

  #time(one: InForce, delayMs: number): void {
    one.untilMs = this.#host.nowMs() + delayMs
    const cancel = this.#host.after(delayMs, () => this.#end([one]))
    this.#timers.set(one, cancel)
  }

  // Ending ---------------------------------------------------------------------------------------------

  *#mend(fault: Fault, sinceMs: number): Steps<Injected> {
    const { ends, restOf, acts, hit, done } = yield* this.#mendingOf(fault)
    yield* this.#refuse(acts)
    const id = fault.id ?? `${fault.action}-${this.#count}`
    const paused = pausedPods(this.#set.all)
    const ended = yield* this.#end(ends, restOf)
    const warnings = paused.length === 0 ? [] : resumeWarnings(paused, this.#set.all, this.conditions.parts)
    const said = yield* this.#perform(acts)
    const named = ended.find(one => one.id === fault.targets[0])
    const record = {
      ...recordOf({ id, fault, hit, holds: false, warnings, sinceMs }),
      ...(named && { sentence: `You end \`${named.text}\`` })
    }
    this.#tell('began', record)
    // `done` already names the links that were healed and the components that were resumed.
    const isInDone = (one: FaultRecord): boolean => fault.action === 'resume' || kindOf(one.fault).takes === 'link'
    const told = ended.filter(one => done === undefined || fault.all === true || !isInDone(one))
    const lines = told.map(one => `ended ${one.id}: ${one.text}${firedOf(one)}`)
    // `heal` does not end a pause and `resume` does not end a cut, so list what is still active.
    const left = this.#set.all.filter(one => fault.targets.every((text, at) => one.fault.targets[at] === text)).map(one => one.id)
    const how = left.length === 1 ? `\`kabuki chaos heal ${left[0]}\` ends it` : '`kabuki chaos heal --all` ends them'
    const rest = left.length === 0 ? '' : `\nstill active: ${namesOf(left)}; ${how}`
    return injectedOf(record, linesOf([...(done === undefined ? said : [done]), ...lines]) + rest)
  }

  *#mendingOf(fault: Fault): Steps<Mending> {
    const pods = needsCurrentPods(fault, this.#set.all) ? (yield* answerOf(this.#host.topology({ pods: true }))).pods : []
    const plain = plainMending(fault, this.#set.all, pods)
    if (plain !== undefined) return plain
    const topology = yield* answerOf(this.#host.topology(wantedFor(fault)))
    try {
      return aimedMending(fault, this.#set.all, topology)
    } catch (error) {
      const [id = '', second] = fault.targets
      const over = this.#ended.findLast(one => one.id === id)
      const [, action, number] = /^(.+)-(\d+)$/.exec(id) ?? []
      const isId = kindNamed(action) !== undefined
      if (second !== undefined || (over === undefined && !isId)) throw error
      if (over === undefined && Number(number) > this.#count)
        throw new FaultError(`there is no fault ${id}: \`kabuki chaos list\` shows them`)
      const done = `${id} ${over === undefined ? 'is not active' : 'has already ended'}${firedOf(over)}`
      return { ends: [], acts: [], hit: noHit, done }
    }
  }

  /** Ends the given faults, and reduces the targets of the others with `restOf`. */
  *#end(whole: readonly InForce[], restOf?: Mending['restOf']): Steps<FaultRecord[]> {
    const faults = [...new Set([...whole, ...(restOf === undefined ? [] : this.#set.narrow(restOf))])]
    const hits = yield* this.#hitsOf(faults)
    const records = faults.filter(one => this.#set.has(one)).map(one => this.#forget(one, hits))
    yield* this.#impose()
    return records
  }

  #forget(one: InForce, hits: Hits): FaultRecord {
    this.#set.delete(one)
    this.#timers.get(one)?.()
    this.#timers.delete(one)
    const record = { ...recordOf(one, hits), endedMs: this.#host.nowMs() }
    if (this.#ended.push(record) > endedMax) this.#ended.shift()
    this.#tell('ended', record)
    return record
  }

  *#hitsOf(faults: readonly InForce[]): Steps<Hits> {
    return faults.some(({ fault }) => kindOf(fault).counts === true) ? yield* answerOf(this.#host.hits()) : {}
  }

  #tell(type: FaultEvent['type'], record: FaultRecord): void {
    for (const listener of this.#listeners) listener({ type, record })
  }
}

const injectedOf = ({ id, targets, warnings }: FaultRecord, done: string): Injected =>
  warnings === undefined ? { done, id, targets } : { done: [done, ...warnings.map(warningLine)].join('\n'), id, targets, warnings }

const firedOf = (record: FaultRecord | undefined): string => (record?.hits === undefined ? '' : `; it ${hitsInWords(record.hits)}`)
