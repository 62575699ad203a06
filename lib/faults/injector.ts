// The injector runs the life cycle of a fault in the same way on every host. It parses the fault, resolves its targets,
// validates it, applies it and ends it. Only the injector tracks the active faults, and it passes their conditions to
// the host after each change.
//
// A rejected fault has no effect. `heal --all` ends every fault, even one that is still starting, without querying the
// cluster. A caller that names an owner lists and ends only the faults of that owner.

import { awaitAll, awaitResult, type FaultSteps } from './await-results-in-generators.js'
import { type Fault, faultKindOf, findFaultKind } from './catalogue.js'
import type { FaultConditions } from './combined-fault-effects.js'
import { actorsIn, isTransient } from './down-and-paused-actors.js'
import { FaultError } from './fault.js'
import { FaultHistory, type FaultStart } from './fault-history.js'
import { type AffectedTargets, noTargets, type ResolvedFault } from './fault-kind-definition.js'
import { clusterMiss, missesOf, warningLine } from './fault-misses.js'
import { FaultOwners, faultsChangedBy, faultsOf, limitPlan } from './fault-owners.js'
import { type ActiveFault, FaultSet } from './fault-set.js'
import { describeHits, type FaultList, type FaultRecord, faultRecordOf } from './fault-status-record.js'
import {
  type HealingPlan,
  latePauseWarnings,
  needsCurrentPods,
  pausedPods,
  planHealingWithoutTopology,
  planHealingWithTopology,
  resumeWarnings
} from './healing.js'
import {
  type ActionReport,
  type DamagedFile,
  type FaultHitCounts,
  type FaultHost,
  type HostAction,
  needsRunningTarget
} from './injector-backend-interface.js'
import { bypassMisses } from './kinds/link-misses.js'
import { formatLines, formatNames } from './message-formatting.js'
import { readFault } from './read-fault.js'
import { checkManagerLeads } from './targets/components.js'
import { resolveTargets, topologyQueryFor } from './targets/resolve.js'
import type { FaultTopology } from './targets/topology.js'
import { withoutComponents } from './targets-left-after-healing.js'

export interface Injected extends Pick<FaultRecord, 'misses' | 'warnings'> {
  /** A description of what was done, followed by a line for each warning. */
  readonly done: string
  readonly id: string
  /** The names of the affected targets. */
  readonly targets: readonly string[]
  /** The files that the fault changed, up to 100 for each faulty volume. Absent if there are none. */
  readonly files?: readonly DamagedFile[]
}

/**
 * `began` is emitted for every fault, including instant ones, `heal` and `resume`. `ended` is emitted for faults that
 * were active.
 */
export interface FaultEvent {
  readonly type: 'began' | 'ended'
  readonly record: FaultRecord
}

/** The plan for a fault that has passed validation. */
interface FaultPlan extends Pick<ActiveFault, 'hit' | 'holdsComponents' | 'misses' | 'warnings'>, FaultStart {}

export const activeFaultsMax = 1_000
const endedMax = 100
const missesMax = 20

export class Injector {
  readonly #host: FaultHost
  readonly #faults = new FaultSet()
  readonly #owners = new FaultOwners()
  readonly #starting = new Set<ActiveFault>() // The faults whose initial actions have not completed yet.
  readonly #timers = new Map<ActiveFault, () => void>()
  readonly #ended: FaultRecord[] = []
  readonly #listeners = new Set<(event: FaultEvent) => void>()
  readonly #history = new FaultHistory(entry => this.#host.record?.(entry))
  #count = 0

  constructor(host: FaultHost) {
    this.#host = host
  }

  /** The active faults, without hit counts. `list` includes those. */
  get activeFaults(): readonly FaultRecord[] {
    return this.#faults.all.filter(active => !this.#starting.has(active)).map(active => faultRecordOf(active))
  }

  get conditions(): FaultConditions {
    return this.#faults.conditions
  }

  /** Returns a function that removes the listener. */
  listen(listener: (event: FaultEvent) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  *list(owner?: string): FaultSteps<FaultList> {
    const hits = yield* this.#hitsOf([...this.#faults.all, ...this.#ended.filter(isStillCounted)])
    this.#updateEndedCounts(hits)
    const faults = faultsOf(this.#faults.all, owner).filter(active => !this.#starting.has(active))
    const record = owner === undefined ? undefined : this.#owners.get(owner)
    return {
      faults: faults.map(active => faultRecordOf(active, hits)),
      ended: faultsOf(this.#ended, owner),
      ...(record && { owner: record })
    }
  }

  /** Throws a FaultError if the fault is rejected. */
  *inject(value: unknown, owner?: string): FaultSteps<Injected> {
    const sinceMs = this.#host.nowMs()
    const fault = readFault(value)
    if (owner !== undefined) this.#owners.add(owner)
    if (faultKindOf(fault).endsFaults === true) return yield* this.#heal(fault, sinceMs, owner)
    const existing = this.#findDuplicate(fault, owner)
    if (existing !== undefined) return existing
    const { actions, staysActive, killed, components, ...planned } = yield* this.#plan(fault)
    if (this.#faults.all.length >= activeFaultsMax)
      throw new FaultError(`${activeFaultsMax} faults are active: \`kabuki chaos heal --all\` ends them`)
    return (
      this.#findDuplicate(fault, owner) ??
      (yield* this.#start(
        { id: fault.id ?? this.#nextId(fault), fault, owner, ...planned, sinceMs },
        { actions, staysActive, killed, components }
      ))
    )
  }

  /** Validates a fault like `inject`, but does not inject it. */
  *resolve(value: unknown): FaultSteps<ResolvedFault> {
    const fault = readFault(value)
    const { hit } = faultKindOf(fault).endsFaults === true ? yield* this.#planHealing(fault) : yield* this.#plan(fault)
    return { id: fault.id ?? '', fault, hit }
  }

  /** The host calls this when a machine that is shutting down has terminated its pods or components. */
  *powerOff(machine: string): FaultSteps<void> {
    const topology = yield* awaitResult(this.#host.topology({ pods: false }))
    let cause: ActiveFault | undefined
    for (const active of this.#faults.all.filter(({ hit }) => hit.machines.includes(machine))) {
      const { fault } = active
      const hit = faultKindOf(fault).afterPowerOff?.(active.hit, machine, topology)
      if (hit === undefined) continue
      cause ??= active
      active.hit = hit
      const remainingOf = (other: ActiveFault): AffectedTargets =>
        other === active ? withoutComponents(active.hit, new Set([machine])) : other.hit
      if (fault.forMs !== undefined) this.#host.after(fault.forMs, () => this.#end([], remainingOf))
    }
    if (cause === undefined) return
    yield* this.#applyConditions()
    yield* this.#perform([{ act: 'kill', target: machine, power: false, stayDown: true }], cause)
  }

  /** Returns the components with this role, whether or not they run. */
  *addressesOf(role: string): FaultSteps<string[]> {
    const { parts } = yield* awaitResult(this.#host.topology({ pods: false }))
    return parts.filter(part => part.role === role && part.standing !== 'removed').map(({ address }) => address)
  }

  /** Kills components for the operation with this ID, and keeps them down until `startComponents`. */
  *stopComponents(addresses: readonly string[], id: string): FaultSteps<void> {
    const { parts } = yield* awaitResult(this.#host.topology({ pods: false }))
    this.#faults.stoppedComponents = actorsIn(addresses, parts)
    yield* this.#applyConditions()
    const actions = addresses.map((target): HostAction => ({ act: 'kill', target, power: false, stayDown: true }))
    yield* awaitAll(actions.map(action => this.#host.perform(action, id)))
  }

  /** A component that a fault also keeps down stays down. */
  *startComponents(): FaultSteps<void> {
    this.#faults.stoppedComponents = []
    yield* this.#applyConditions()
  }

  /** The host calls this when it removes a node. A flood loses its client there, and ends with its last one. */
  *removeClientsOn(node: string): FaultSteps<void> {
    if (!this.#faults.all.some(({ hit }) => hit.clients?.includes(node))) return
    yield* this.#end([], ({ hit }) =>
      hit.clients === undefined ? hit : { ...hit, clients: hit.clients.filter(name => name !== node) }
    )
  }

  /** Adds misses to the active link faults that this traffic bypasses, or only to those with these `actions`. */
  addBypasses(found: Pick<FaultTopology, 'bypasses'>, actions?: readonly string[]): void {
    for (const active of this.#faults.all) {
      if (faultKindOf(active.fault).targetType !== 'link' || actions?.includes(active.fault.action) === false) continue
      const known = active.misses ?? []
      const added = bypassMisses(active.hit, found).filter(({ text }) => known.every(miss => miss.text !== text))
      active.misses = [...known, ...added].slice(0, missesMax)
    }
  }

  // Starting

  /** A fault with an id is idempotent, so its owner can safely retry it. */
  #findDuplicate(fault: Fault, owner: string | undefined): Injected | undefined {
    const active = fault.id === undefined ? undefined : this.#faults.get(fault.id)
    if (active === undefined) return undefined
    if (active.owner !== undefined && active.owner !== owner)
      throw new FaultError(`a fault of a running experiment has the id ${active.id}: choose another id`, ['id'])
    if (active.owner !== owner || JSON.stringify(active.fault) !== JSON.stringify(fault))
      throw new FaultError(`another active fault has the id ${active.id}: \`kabuki chaos heal ${active.id}\` ends it`, [
        'id'
      ])
    return toInjectionResult(faultRecordOf(active), `${active.id} is already active`)
  }

  #nextId({ action }: Fault): string {
    for (;;) if (this.#faults.get(`${action}-${++this.#count}`) === undefined) return `${action}-${this.#count}`
  }

  *#plan(fault: Fault): FaultSteps<FaultPlan> {
    const kind = faultKindOf(fault)
    const topology = yield* awaitResult(this.#host.topology(topologyQueryFor(fault)))
    const resolved = { id: fault.id ?? '', fault, hit: resolveTargets(kind, { seed: this.#count, ...fault }, topology) }
    const rejection = kind.rejection?.(resolved, topology)
    if (rejection !== undefined) throw new FaultError(rejection)
    if (this.#faults.all.filter(active => active.fault.action === kind.name).length >= (kind.activeMax ?? Infinity))
      throw new FaultError(`${kind.activeMax} ${kind.name}s are active: heal one first`, ['targets', 0])
    const actions = kind.actions?.(resolved, topology) ?? []
    yield* this.#validateActions(actions)
    const staysActive = kind.staysActive?.(resolved) ?? true
    const names = staysActive ? kind.heldComponents?.(resolved, topology) : undefined
    const hit = { ...resolved.hit, held: actorsIn(names ?? [], topology.parts) }
    const missesOfHost = yield* awaitResult(this.#host.misses?.(fault) ?? [])
    const misses = [...missesOf(kind, resolved, topology), ...missesOfHost.map(clusterMiss)]
    const warnings = [
      ...(kind.warnings?.(resolved, topology) ?? []),
      ...latePauseWarnings(hit, this.#host.nowMs() + (fault.forMs ?? Number.POSITIVE_INFINITY), this.#faults.all)
    ]
    const killedNames = staysActive ? [] : hit.parts.filter(part => part.kind !== 'machine').map(({ name }) => name)
    const killed = actorsIn(killedNames, topology.parts).map(({ address }) => address)
    const start = { actions, staysActive, killed, components: topology.parts }
    return { hit, holdsComponents: names !== undefined, misses, warnings, ...start }
  }

  *#validateActions(actions: readonly HostAction[]): FaultSteps<void> {
    const rejection = (yield* awaitAll(actions.map(hostAction => this.#host.rejectionOf(hostAction)))).find(
      reason => reason !== undefined
    )
    if (rejection === undefined) return
    // The host may have waited for a controller's manager to restart, which then waits for its election.
    for (const { target } of actions.filter(needsRunningTarget))
      checkManagerLeads(target, yield* awaitResult(this.#host.topology({ pods: false })))
    throw new FaultError(rejection, ['targets', 0])
  }

  *#start(active: ActiveFault, start: FaultStart): FaultSteps<Injected> {
    const { actions, staysActive } = start
    const { id, fault, hit } = active
    const kind = faultKindOf(fault)
    if (staysActive) this.#faults.add(active)
    this.#starting.add(active)
    const isHealed = (): boolean => staysActive && !this.#faults.has(active)
    let reports: readonly ActionReport[]
    try {
      yield* awaitAll(actions.map(hostAction => this.#host.prepare(hostAction)))
      this.#history.begin(active, start)
      if (staysActive) yield* this.#applyConditions()
      reports = isHealed()
        ? [{ description: `${id} was ended before it began`, files: [] }]
        : yield* this.#perform(actions, active)
    } catch (error) {
      this.#history.fail(active, (error as Error).message)
      this.#faults.delete(active)
      yield* this.#applyConditions()
      throw error
    } finally {
      this.#starting.delete(active)
      this.#updateHistory()
    }
    const endsAfterMs = kind.endsAfterMs === undefined ? fault.forMs : kind.endsAfterMs(fault)
    // If the fault was healed while starting, its actions may still have cut the power. Reapplying the conditions
    // restores it.
    if (isHealed()) yield* this.#applyConditions()
    else if (staysActive && endsAfterMs !== undefined) this.#scheduleEnd(active, endsAfterMs)
    const record = faultRecordOf({ ...active, hit })
    this.#emit('began', record)
    // The message may say "it restarts in 3s", so warn that another fault can keep the target down longer.
    const others = staysActive ? this.#faults.overlapping(active).map(other => other.id) : []
    const overlapNote =
      others.length === 0
        ? ''
        : `\nalso active on this target: ${formatNames(others)}; an effect lasts until its last fault ends`
    const descriptions = reports.map(({ description }) => description)
    const files = reports.flatMap(report => report.files)
    const message = kind.resultMessage?.({ id, fault, hit }, descriptions) ?? formatLines(descriptions)
    return { ...toInjectionResult(record, message + overlapNote), ...(files.length > 0 && { files }) }
  }

  /**
   * Performs the actions. Killing a paused container also ends its pause, because a container never restarts at the
   * same address.
   */
  *#perform(
    actions: readonly HostAction[],
    cause: Pick<ActiveFault, 'id' | 'fault' | 'owner'>
  ): FaultSteps<readonly ActionReport[]> {
    const results = yield* awaitAll(actions.map(hostAction => this.#host.perform(hostAction, cause.id)))
    const killed = new Set(
      actions.flatMap(hostAction =>
        hostAction.act === 'kill' ? [hostAction.target] : hostAction.act === 'terminate' ? [hostAction.machine] : []
      )
    )
    const hasContainer = ({ hit }: ActiveFault): boolean => hit.held.some(isTransient)
    const remainingOf = (active: ActiveFault): AffectedTargets =>
      hasContainer(active) ? withoutComponents(active.hit, killed, isTransient) : active.hit
    if (killed.size > 0 && this.#faults.all.some(hasContainer)) {
      const unpaused = faultsChangedBy({ faultsToEnd: [], remainingOf, actions: [] }, this.#faults.all)
      this.#owners.recordEnding(unpaused, cause.fault, cause.owner)
      yield* this.#end([], remainingOf)
    }
    return results.map(result => (typeof result === 'string' ? { description: result, files: [] } : result))
  }

  #updateHistory(): void {
    this.#history.update(active => this.#faults.has(active) || this.#starting.has(active))
  }

  *#applyConditions(): FaultSteps<void> {
    this.#updateHistory()
    yield* awaitResult(this.#host.applyConditions(this.#faults.conditions))
  }

  #scheduleEnd(active: ActiveFault, delayMs: number): void {
    active.untilMs = this.#host.nowMs() + delayMs
    const cancel = this.#host.after(delayMs, () => {
      this.#history.expire(active)
      return this.#end([active])
    })
    this.#timers.set(active, cancel)
  }

  // Ending ---------------------------------------------------------------------------------------------

  *#heal(fault: Fault, sinceMs: number, owner: string | undefined): FaultSteps<Injected> {
    const unlimited = yield* this.#planHealing(fault, owner)
    const plan = owner === undefined ? unlimited : limitPlan(unlimited, faultsOf(this.#faults.all, owner))
    const { faultsToEnd, remainingOf, actions, hit, message } = plan
    yield* this.#validateActions(actions)
    this.#owners.recordEnding(faultsChangedBy(plan, this.#faults.all), fault, owner)
    const id = fault.id ?? `${fault.action}-${this.#count}`
    const named = faultsToEnd.find(active => active.id === fault.targets[0])
    const healing = {
      ...faultRecordOf({ id, fault, hit, holdsComponents: false, sinceMs }),
      ...(named && { sentence: `You end \`${faultRecordOf(named).text}\`` })
    }
    this.#history.heal(healing)
    const paused = pausedPods(this.#faults.all)
    const ended = yield* this.#end(faultsToEnd, remainingOf)
    const warnings = paused.length === 0 ? [] : resumeWarnings(paused, this.#faults.all, this.conditions.parts)
    const descriptions = (yield* this.#perform(actions, { id, fault, owner })).map(({ description }) => description)
    const record = { ...healing, ...(warnings.length > 0 && { warnings }) }
    this.#emit('began', record)
    // `message` already names the links that were healed and the components that were resumed.
    const isInMessage = (entry: FaultRecord): boolean =>
      fault.action === 'resume' || faultKindOf(entry.fault).targetType === 'link'
    const unreported = ended.filter(entry => message === undefined || fault.all === true || !isInMessage(entry))
    const lines = unreported.map(entry => `ended ${entry.id}: ${entry.text}${hitCountSuffix(entry)}`)
    // `heal` does not end a pause and `resume` does not end a cut, so list what is still active.
    const stillActive = faultsOf(this.#faults.all, owner)
      .filter(entry => fault.targets.every((text, at) => entry.fault.targets[at] === text))
      .map(entry => entry.id)
    const hint =
      stillActive.length === 1
        ? `\`kabuki chaos heal ${stillActive[0]}\` ends it`
        : '`kabuki chaos heal --all` ends them'
    const stillActiveNote = stillActive.length === 0 ? '' : `\nstill active: ${formatNames(stillActive)}; ${hint}`
    return toInjectionResult(
      record,
      formatLines([...(message === undefined ? descriptions : [message]), ...lines]) + stillActiveNote
    )
  }

  *#planHealing(fault: Fault, owner?: string): FaultSteps<HealingPlan> {
    const ownFaults = (): ActiveFault[] => faultsOf(this.#faults.all, owner)
    const pods = needsCurrentPods(fault, ownFaults())
      ? (yield* awaitResult(this.#host.topology({ pods: true }))).pods
      : []
    const directPlan = planHealingWithoutTopology(fault, ownFaults(), pods)
    if (directPlan !== undefined) return directPlan
    const topology = yield* awaitResult(this.#host.topology(topologyQueryFor(fault)))
    try {
      return planHealingWithTopology(fault, ownFaults(), topology)
    } catch (error) {
      const [id = '', second] = fault.targets
      const endedRecord = this.#ended.findLast(record => record.id === id)
      const [, action, number] = /^(.+)-(\d+)$/.exec(id) ?? []
      const isId = findFaultKind(action) !== undefined
      if (second !== undefined || (endedRecord === undefined && !isId)) throw error
      if (endedRecord === undefined && Number(number) > this.#count)
        throw new FaultError(`there is no fault ${id}: \`kabuki chaos list\` shows them`)
      const message = `${id} ${endedRecord === undefined ? 'is not active' : 'has already ended'}${hitCountSuffix(endedRecord)}`
      return { faultsToEnd: [], actions: [], hit: noTargets, message }
    }
  }

  /** Ends the given faults, and reduces the targets of the others with `remainingOf`. */
  *#end(toEnd: readonly ActiveFault[], remainingOf?: HealingPlan['remainingOf']): FaultSteps<FaultRecord[]> {
    const faults = [...new Set([...toEnd, ...(remainingOf === undefined ? [] : this.#faults.narrow(remainingOf))])]
    const hits = yield* this.#hitsOf(faults)
    const records = faults.filter(active => this.#faults.has(active)).map(active => this.#remove(active, hits))
    yield* this.#applyConditions()
    return records
  }

  #remove(active: ActiveFault, hits: FaultHitCounts): FaultRecord {
    this.#faults.delete(active)
    this.#timers.get(active)?.()
    this.#timers.delete(active)
    const last = faultRecordOf(active, hits)
    const record = { ...last, ...faultKindOf(active.fault).countsAtEnd?.(last), endedMs: this.#host.nowMs() }
    if (this.#ended.push(record) > endedMax) this.#ended.shift()
    this.#emit('ended', record)
    return record
  }

  /** If the ID of an ended fault is used again, its record stays as it is. */
  #updateEndedCounts(hits: FaultHitCounts): void {
    for (const [index, record] of this.#ended.entries()) {
      const { id } = record
      if (!isStillCounted(record) || this.#faults.get(id) !== undefined) continue
      if (this.#ended.findLast(other => other.id === id) === record) this.#ended[index] = { ...record, ...hits[id] }
    }
  }

  *#hitsOf(faults: readonly Pick<ActiveFault, 'fault'>[]): FaultSteps<FaultHitCounts> {
    return faults.some(({ fault }) => faultKindOf(fault).countsHits === true)
      ? yield* awaitResult(this.#host.hitCounts())
      : {}
  }

  #emit(type: FaultEvent['type'], record: FaultRecord): void {
    for (const listener of this.#listeners) listener({ type, record })
  }
}

const isStillCounted = (record: FaultRecord): boolean => faultKindOf(record.fault).countsAtEnd?.(record) !== undefined

const toInjectionResult = ({ id, targets, misses, warnings }: FaultRecord, done: string): Injected =>
  warnings === undefined
    ? { done, id, targets }
    : { done: [done, ...warnings.map(warningLine)].join('\n'), id, targets, warnings, ...(misses && { misses }) }

function hitCountSuffix(record: FaultRecord | undefined): string {
  const text = record && describeHits(record)
  return text === undefined ? '' : `; ${text}`
}
