// Turns notable changes into sentences. It tracks the context that they need: the leaders, the failures and what is
// still unhealthy.

import { formatCount } from '../../../runtime/std/index.js'
import type { ActionRecord, NoteRecord } from '../../../runtime/trace/index.js'
import type { ClusterTime } from '../cluster/index.js'
import { isRemovalReason } from './leaders.js'
import { describeNetworkChange, findPartitions } from './network-sentences.js'
import type { ActorStoryEvent, StoryEvent } from './notable-changes.js'
import { type ElapsedTime, type Sentence, SentenceCollector } from './sentence-merging.js'
import { describeActor, formatDurationUs, formatNameList, machineOf } from './wording.js'
import { WorkloadNarrator } from './workload-sentences.js'

/**
 * Events that are at most this far apart count as related. An actor failure this soon after an action on that actor
 * gets no sentence of its own.
 */
const immediateEffectUs = 50_000
const mergeWindowUs = 2_000_000
const cutOff = 'was cut off'
const settleUs = 1_000_000 // An incident is over once no new problem has appeared for this long.

type EventOfKind<What extends StoryEvent['what']> = Extract<StoryEvent, { readonly what: What }>

/** An ongoing failure of an actor or a machine. */
export interface Outage {
  readonly atUs: number
  /** A verb phrase that describes the failure, such as "died", "was paused" or "was cut off". */
  readonly description: string
  /** If several actors on one machine failed together, this is the time of the first of those failures. */
  readonly groupStartUs?: number
}

/**
 * Returns the first time in the range at which the cluster is healthy. Returns undefined if it is unhealthy at both
 * ends of the range.
 */
export type FindHealthyTime = (fromUs: number, untilUs: number) => number | undefined

export class Narrator {
  readonly #findHealthyTime: FindHealthyTime
  readonly #time: ClusterTime
  readonly #sentences: SentenceCollector
  readonly #workloads: WorkloadNarrator
  /** The key is an actor's address, or the name of a machine that is cut off. */
  readonly #outages = new Map<string, Outage>()
  /** For each machine, the time at which its latest group of actor failures started. */
  readonly #lastFailureUs = new Map<string, number>()
  readonly #leaders = new Map<string, string>() // The address of each component's leader.
  readonly #reportedLosses = new Set<string>() // The former leaders whose loss has a sentence.
  #killedLeader: string | undefined // The leader that the sentence of the latest action says was killed.
  /** The failure of the old leader, for each component that has no new leader yet. */
  readonly #leaderOutages = new Map<string, Outage>()
  readonly #openProblems = new Set<string>()
  /** The time at which a store member first lost contact with a leader that has no known failure. */
  #leaderSilentUs = Number.NEGATIVE_INFINITY
  #actions: ActionRecord[] = [] // The latest actions, which all happened within `immediateEffectUs` of each other.
  #cuts: readonly string[] = []
  #incidentStartUs = 0
  #consequences = 0
  /**
   * The time at which the last tracked problem was resolved. It is undefined unless an incident is waiting to be
   * closed.
   */
  #incidentEndUs: number | undefined
  #awaitsWrite: Outage | 'first' | undefined
  /** The reason for the latest failure to start. It is stored so that the actor's exit does not report it again. */
  #startFailureReason: string | undefined

  constructor(time: ClusterTime, findHealthyTime: FindHealthyTime, isCausedByFault: (event: StoryEvent) => boolean) {
    this.#time = time
    this.#sentences = new SentenceCollector(time)
    this.#findHealthyTime = findHealthyTime
    this.#workloads = new WorkloadNarrator(this.#sentences, eviction =>
      isCausedByFault(eviction) ? this.#outageOf(`${eviction.node}/kubelet`) : undefined
    )
  }

  /** Whether all tracked problems are resolved but the cluster is still unhealthy for another reason. */
  get awaitsHealth(): boolean {
    return this.#incidentEndUs !== undefined
  }

  sentences(): Sentence[] {
    this.#closeIncidentIfSettled(Number.POSITIVE_INFINITY)
    return this.#sentences.all()
  }

  /**
   * Handles the next event. Events must arrive in time order. `isLast` is true for the last of the network changes that
   * have the same time.
   */
  handleEvent(event: StoryEvent, isLast: boolean): void {
    this.#closeIncidentIfSettled(event.atUs)
    this.#sentences.event = event
    this.#narrate(event, isLast)
    this.#sentences.event = undefined
  }

  #narrate(event: StoryEvent, isLast: boolean): void {
    switch (event.what) {
      case 'deed':
        return this.#handleAction(event)
      case 'verdict':
        return this.#addSentence(event, 'broken', '', `Violation: ${event.guarantee}`)
      case 'note':
        return this.#handleLogEvent(event)
      case 'remark':
        return this.#handleActorReport(event)
      case 'network':
        return isLast ? this.#handleNetworkChange(event) : undefined
      case 'began':
        return this.#handleActorStarted(event)
      case 'died':
      case 'paused':
        return this.#handleActorDown(event)
      case 'rose':
      case 'resumed':
        return this.#handleActorRecovered(event)
      case 'leads':
        return this.#handleNewLeader(event)
      case 'deposed':
        return this.#handleDeposed(event)
      case 'lease':
        return this.#handleLeaseChange(event)
      case 'orphaned':
        return this.#handleLeaderLost(event)
      case 'wrote':
        return this.#handleWrite(event)
      case 'node':
        return this.#handleNodeChange(event)
      default:
        if (event.what === 'lacking' && this.#workloads.isRollingOut(event.key)) return
        if (event.what === 'lacking') this.#openProblem(event.key, event.atUs, true)
        if (event.what === 'met' || event.what === 'deleted') this.#resolveProblem(event.key, event.atUs)
        return this.#workloads.handleEvent(event)
    }
  }

  #addSentence(
    { atUs }: { readonly atUs: number },
    tone: Sentence['tone'],
    subject: string,
    text: string,
    elapsed: Partial<ElapsedTime> = {}
  ): void {
    this.#sentences.add(
      { atUs, tone, subject, ...elapsed, mergeKey: text, mergeWindowUs: mergeWindowUs },
      subject,
      () => text
    )
  }

  #handleActorReport({ atUs, address, text, isLogged }: EventOfKind<'remark'>): void {
    this.#sentences.add({ atUs, tone: isLogged ? 'plain' : 'soft', subject: address }, address, () => text)
  }

  // Actions and injected faults -------------------------------------------------------------------------

  #handleAction(action: ActionRecord): void {
    if (this.#actions.some(({ atUs }) => action.atUs - atUs > immediateEffectUs)) this.#actions = []
    this.#killedLeader = undefined
    this.#actions.push(action)
    // Changes to single links are reported together when the network record arrives.
    if (isSingleLinkAction(action)) return
    const { atUs, text, targets, isHarm } = action
    const mergeKey = `${atUs} ${targets.reduce((rest, target) => rest.replaceAll(target, '@'), text).replace(/\d+/g, '#')}`
    const description = isHarm ? this.#describeWithLeader(action) : formatAddresses(text, targets)
    const sentence = targets.some(target => text.startsWith(target))
      ? description
      : description.charAt(0).toUpperCase() + description.slice(1)
    this.#sentences.add({ atUs, tone: isHarm ? 'harm' : 'plain', subject: targets[0] ?? '', mergeKey }, text, names =>
      names.length === 1 ? sentence : `${sentence}, and ${names.length - 1} more like it`
    )
  }

  /**
   * Describes an action and mentions if its target is a leader, as in "the power of control-1, whose store is the
   * leader, is cut".
   */
  #describeWithLeader({ deed, text, targets }: ActionRecord): string {
    const [target = ''] = targets
    const leader = [...this.#leaders].find(
      ([component, address]) =>
        this.#outageOf(address) === undefined &&
        (address === target || (component === 'store' && machineOf(address) === target))
    )
    if (leader === undefined || !text.includes(target) || !/^(partition|cut|crash|kill|pause)/.test(deed))
      return formatAddresses(text, targets)
    if (/^(crash|kill)/.test(deed)) this.#killedLeader = leader[1]
    const clause = leader[1] === target ? ', which is the leader' : `, whose ${leader[0]} is the leader`
    const isAtEnd = text.endsWith(target) || text.includes(`${target},`)
    return formatAddresses(text.replace(target, `${target}${clause}${isAtEnd ? '' : ','}`), targets)
  }

  #isCausedByAction(address: string, atUs: number): boolean {
    return this.#actions.some(
      action =>
        atUs - action.atUs <= immediateEffectUs && action.targets.some(target => targetIncludes(target, address))
    )
  }

  #handleNetworkChange({ atUs, cuts, machines, stores }: EventOfKind<'network'>): void {
    const sentence = describeNetworkChange(this.#cuts, cuts, machines)
    const isWorse = cuts.length > this.#cuts.length
    this.#cuts = cuts
    if (cuts.length > 0) this.#openProblem('network', atUs, false)
    else this.#resolveProblem('network', atUs)
    const [main = []] = findPartitions(new Set(cuts), machines)
    for (const machine of machines) {
      if (main.includes(machine)) this.#outages.delete(machine)
      else if (!this.#outages.has(machine)) this.#outages.set(machine, { atUs, description: cutOff })
    }
    this.#updateIsolatedStores(atUs, cuts, stores)
    for (const [component, leader] of this.#leaders)
      if (this.#outageOf(leader) === undefined) this.#clearLeaderOutage(component, atUs)
      else this.#recordLeaderOutage(component, leader)
    const isAlreadyReported = this.#actions.some(
      action => atUs - action.atUs <= immediateEffectUs && !isSingleLinkAction(action) && isNetworkAction(action)
    )
    if (sentence !== '' && !isAlreadyReported) this.#addSentence({ atUs }, isWorse ? 'harm' : 'plain', '', sentence)
  }

  /**
   * Marks a store member as cut off if it is not connected to a majority of the members, even if other machines can
   * still reach it.
   */
  #updateIsolatedStores(atUs: number, cuts: readonly string[], stores: readonly string[]): void {
    const [largest = []] = findPartitions(new Set(cuts), stores.map(machineOf))
    for (const store of stores) {
      const isCutOff = largest.length * 2 <= stores.length || !largest.includes(machineOf(store))
      if (isCutOff && this.#outageOf(store) === undefined) this.#outages.set(store, { atUs, description: cutOff })
      if (!isCutOff && this.#outages.get(store)?.description === cutOff) this.#outages.delete(store)
    }
  }

  // Components, leaders and nodes -----------------------------------------------------------------------

  #outageOf(address: string): Outage | undefined {
    return this.#outages.get(address) ?? this.#outages.get(machineOf(address))
  }

  #handleActorStarted({ atUs, address }: ActorStoryEvent): void {
    const kind = componentNameOf(address)
    if (!['store', 'apiserver', 'kubelet'].includes(kind)) return
    this.#sentences.add(
      { atUs, tone: 'soft', subject: address, mergeKey: `began ${kind}`, mergeWindowUs: mergeWindowUs },
      address,
      names => (names.length === 1 ? `${describeActor(address)} starts` : `${names.length} ${kind}s start`)
    )
  }

  #handleActorDown({ what, atUs, address, reason }: ActorStoryEvent): void {
    if (isRemovalReason(reason)) return // The actor was removed on purpose.
    const machine = machineOf(address)
    const lastUs = this.#lastFailureUs.get(machine) ?? atUs
    const groupStartUs = atUs - lastUs > immediateEffectUs ? atUs : lastUs
    this.#lastFailureUs.set(machine, groupStartUs)
    this.#outages.set(address, { atUs, description: what === 'died' ? 'died' : 'was paused', groupStartUs })
    this.#openProblem(address, atUs, false)
    for (const [component, leader] of this.#leaders) if (leader === address) this.#recordLeaderOutage(component, leader)
    if (this.#isCausedByAction(address, atUs) || reason === this.#startFailureReason) return
    const hasLostLeadership = isLeadershipLoss(reason)
    const mergeKey = `${what} ${machine} ${hasLostLeadership}`
    const describeSeveral = (components: string): string =>
      hasLostLeadership ? `${machine}'s ${components} lose their leadership and exit` : `${machine} loses ${components}`
    const verb = what === 'died' ? 'dies' : 'is paused'
    this.#sentences.add(
      { atUs, tone: 'wrong', subject: address, mergeKey, mergeWindowUs: immediateEffectUs },
      address,
      names =>
        names.length > 1
          ? describeSeveral(formatNameList(names.map(componentNameOf)))
          : `${describeActor(address)} ${verb}${reason === '' ? '' : `: ${reason}`}`
    )
  }

  #handleActorRecovered({ what, atUs, address }: ActorStoryEvent): void {
    const outage = this.#outages.get(address)
    this.#outages.delete(address)
    this.#resolveProblem(address, atUs)
    if (what === 'resumed')
      for (const [component, leader] of this.#leaders) if (leader === address) this.#clearLeaderOutage(component, atUs)
    if (what === 'resumed' && this.#isCausedByAction(address, atUs)) return
    const machine = machineOf(address)
    const elapsed =
      outage === undefined ? {} : this.#sentences.elapsedSince(atUs, outage.atUs, `it ${outage.description}`)
    const options = {
      atUs,
      tone: 'plain',
      subject: address,
      ...elapsed,
      mergeKey: `rose ${machine} ${outage?.groupStartUs}`,
      mergeWindowUs: mergeWindowUs
    } as const
    this.#sentences.add(options, address, names =>
      names.length > 1
        ? `${machine} is running ${formatNameList(names.map(componentNameOf))} again`
        : `${describeActor(address)} is running again`
    )
  }

  #recordLeaderOutage(component: string, leader: string): void {
    const outage = this.#outageOf(leader)
    if (outage === undefined) return
    if (!this.#leaderOutages.has(component)) this.#leaderOutages.set(component, outage)
    this.#openProblem(`leader ${component}`, outage.atUs, false)
  }

  /** Records that a leader is available again and was not replaced in the meantime. */
  #clearLeaderOutage(component: string, atUs: number): void {
    this.#leaderOutages.delete(component)
    this.#resolveProblem(`leader ${component}`, atUs)
  }

  #handleNewLeader({ atUs, address, actor, term }: EventOfKind<'leads'>): void {
    const before = this.#leaders.get(actor)
    const leaderOutage = this.#leaderOutages.get(actor)
    const wentSilent = actor === 'store' && before !== undefined && this.#wentSilentJustBefore(atUs)
    const cause = leaderOutage ?? (wentSilent ? { atUs: this.#leaderSilentUs, description: 'went silent' } : undefined)
    this.#extendIncident(atUs)
    this.#leaders.set(actor, address)
    this.#leaderOutages.delete(actor)
    this.#resolveProblem(`leader ${actor}`, atUs)
    const who = before === address ? 'it' : 'its predecessor'
    const elapsed =
      cause === undefined ? {} : this.#sentences.elapsedSince(atUs, cause.atUs, `${who} ${cause.description}`)
    const again = before === address ? ' again' : ''
    this.#sentences.add({ atUs, tone: 'lead', subject: address, ...elapsed }, address, () =>
      actor === 'store'
        ? `${describeActor(address)} becomes leader${again} in term ${term}`
        : `${describeActor(address)} becomes leader${again}`
    )
    if (before !== undefined && before !== address) this.#handleReplaced(atUs, before)
    this.#reportedLosses.delete(address)
    if (actor !== 'store') return
    this.#awaitsWrite = before === undefined && term <= 1 ? 'first' : leaderOutage
    this.#leaderSilentUs = Number.NEGATIVE_INFINITY
  }

  #wentSilentJustBefore(atUs: number): boolean {
    return this.#time.latencyUs(this.#leaderSilentUs, atUs) <= mergeWindowUs
  }

  /** A leader that is paused or cut off does not notice that it has been replaced. */
  #handleReplaced(atUs: number, address: string): void {
    this.#consequences++
    if (this.#reportedLosses.has(address)) return
    this.#reportedLosses.add(address)
    this.#addSentence(
      { atUs },
      'wrong',
      address,
      `${describeActor(address)} is no longer the leader, but does not know it yet`
    )
  }

  #handleDeposed({ atUs, address, hasExited, reason }: EventOfKind<'deposed'>): void {
    if (!hasExited) return this.#handleStepDown(atUs, address)
    const isNamedByAction = this.#killedLeader === address
    if (isNamedByAction) this.#killedLeader = undefined
    const isReported = this.#reportedLosses.has(address) || isNamedByAction || isLeadershipLoss(reason)
    this.#reportedLosses.add(address)
    if (isReported) return
    const machine = machineOf(address)
    const options = {
      atUs,
      tone: 'wrong',
      subject: address,
      mergeKey: `deposed ${machine}`,
      mergeWindowUs: immediateEffectUs
    } as const
    this.#sentences.add(options, address, names =>
      names.length > 1
        ? `${machine}'s ${formatNameList(names.map(componentNameOf))} are no longer the leaders`
        : `${describeActor(address)} is no longer the leader`
    )
  }

  #handleLeaseChange({ atUs, key, previousHolder, holder }: EventOfKind<'lease'>): void {
    const lease = `the Lease ${key.slice(key.indexOf('/') + 1)}`
    if (previousHolder === '')
      return this.#sentences.add({ atUs, tone: 'lead', subject: key }, key, () => `${holder} takes ${lease}`)
    const text =
      holder === '' ? `${previousHolder} no longer holds ${lease}` : `${previousHolder} loses ${lease} to ${holder}`
    this.#sentences.add({ atUs, tone: holder === '' ? 'wrong' : 'lead', subject: key }, key, () => text)
  }

  #handleLeaderLost({ atUs, address, wasLeader }: EventOfKind<'orphaned'>): void {
    if (wasLeader) return this.#handleStepDown(atUs, address)
    const outage = this.#leaderOutages.get('store')
    if (outage === undefined && !this.#wentSilentJustBefore(atUs)) this.#leaderSilentUs = atUs
    const elapsed =
      outage === undefined ? {} : this.#sentences.elapsedSince(atUs, outage.atUs, `it ${outage.description}`)
    this.#sentences.add(
      { atUs, tone: 'soft', subject: address, ...elapsed, mergeKey: 'orphaned', mergeWindowUs: immediateEffectUs },
      address,
      names =>
        names.length === 1 ? `${describeActor(address)} loses its leader` : `${names.length} stores lose their leader`
    )
  }

  /** Reports that a leader stepped down, which it does when no majority responds to it (Raft thesis, section 6.2). */
  #handleStepDown(atUs: number, address: string): void {
    const outage = this.#outageOf(address)
    const elapsed =
      outage === undefined ? {} : this.#sentences.elapsedSince(atUs, outage.atUs, `it ${outage.description}`)
    if (!this.#leaderOutages.has('store') && this.#leaders.get('store') === address)
      this.#leaderOutages.set('store', { atUs, description: 'stepped down' })
    this.#reportedLosses.add(address)
    this.#addSentence({ atUs }, 'wrong', address, `${describeActor(address)} steps down as leader`, elapsed)
  }

  #handleWrite({ atUs }: EventOfKind<'wrote'>): void {
    this.#extendIncident(atUs)
    const since = this.#awaitsWrite
    this.#awaitsWrite = undefined
    if (since === undefined) return
    if (since === 'first') return this.#addSentence({ atUs }, 'soft', '', 'The store accepts its first write')
    this.#addSentence(
      { atUs },
      'plain',
      '',
      'The store accepts writes again',
      this.#sentences.elapsedSince(atUs, since.atUs, `its leader ${since.description}`)
    )
  }

  #handleNodeChange({ atUs, name, isReady, isNew }: EventOfKind<'node'>): void {
    const outage = this.#outages.get(name) ?? this.#outages.get(`${name}/kubelet`)
    if (!isReady && !isNew) this.#openProblem(`node ${name}`, atUs, true)
    if (isReady) this.#resolveProblem(`node ${name}`, atUs)
    const verb = (singular: string, plural: string) => (names: readonly string[]) =>
      `${formatNameList(names)} ${names.length === 1 ? singular : plural}`
    const text = isNew
      ? verb('joins', 'join')
      : isReady
        ? verb('is Ready again', 'are Ready again')
        : verb('is NotReady', 'are NotReady')
    const elapsed =
      outage === undefined || isReady ? {} : this.#sentences.elapsedSince(atUs, outage.atUs, `it ${outage.description}`)
    const tone = isReady ? 'plain' : 'wrong'
    this.#sentences.add(
      { atUs, tone, subject: name, ...elapsed, mergeKey: `node ${isNew} ${isReady}`, mergeWindowUs: mergeWindowUs },
      name,
      text
    )
  }

  #handleLogEvent({ atUs, address, event, fields }: NoteRecord): void {
    const member = describeActor(String(fields.member ?? address))
    if (event === 'log damaged')
      this.#addSentence(
        { atUs },
        'wrong',
        address,
        `${member} finds that its log is corrupt and fetches it from the others`
      )
    if (event === 'rejoined') this.#addSentence({ atUs }, 'plain', address, `${member} has caught up with the others`)
    if (event === 'cannot begin')
      this.#addSentence({ atUs }, 'wrong', address, `${member} cannot start: ${fields.reason}`)
    if (event === 'cannot begin') this.#startFailureReason = String(fields.reason)
    const verb = {
      add: 'joins the store',
      remove: 'leaves the store',
      promote: 'becomes a voter',
      demote: 'becomes a learner'
    }[String(fields.kind)]
    if (event !== 'membership changed' || verb === undefined) return
    const after = `${formatCount(String(fields.voters ?? '').split(' ').length, 'voting member')}`
    // Every member logs the change when it applies it. A member that was down does so much later, so the merge window
    // is unlimited.
    const options = {
      atUs,
      tone: 'plain',
      subject: String(fields.member),
      after,
      mergeKey: `member ${fields.index}`,
      mergeWindowUs: 1e15
    } as const
    this.#sentences.add(options, member, () => `${member} ${verb}`)
  }

  // Incidents and recovery ------------------------------------------------------------------------------

  #openProblem(what: string, atUs: number, isConsequence: boolean): void {
    if (this.#openProblems.size === 0 && this.#incidentEndUs === undefined) {
      this.#incidentStartUs = atUs
      this.#consequences = 0
    }
    this.#incidentEndUs = undefined
    this.#openProblems.add(what)
    if (isConsequence) this.#consequences++
  }

  #resolveProblem(what: string, atUs: number): void {
    if (this.#openProblems.delete(what) && this.#openProblems.size === 0) this.#incidentEndUs = atUs
  }

  /** Moves the end of the incident to the given time, because recovery was still in progress. */
  #extendIncident(atUs: number): void {
    if (this.#incidentEndUs !== undefined) this.#incidentEndUs = atUs
  }

  /**
   * Closes the incident once the cluster is healthy. The recovery is reported only if the incident had consequences.
   */
  #closeIncidentIfSettled(us: number): void {
    if (this.#incidentEndUs === undefined || this.#time.latencyUs(this.#incidentEndUs, us) < settleUs) return
    const healthyUs =
      this.#consequences === 0 ? this.#incidentEndUs : this.#findHealthyTime(this.#incidentEndUs, us - 1)
    if (healthyUs === undefined) {
      if (Number.isFinite(us)) this.#incidentEndUs = us
      return
    }
    const elapsed = {
      sinceUs: this.#incidentStartUs,
      after: `after ${formatDurationUs(this.#time.elapsedUs(this.#incidentStartUs, healthyUs))}`
    }
    if (this.#consequences > 0)
      this.#addSentence({ atUs: healthyUs }, 'good', '', 'Everything is healthy again', elapsed)
    this.#incidentEndUs = undefined
  }
}

/** As upstream's components do, a leader exits when it cannot renew its Lease. */
const isLeadershipLoss = (reason: string): boolean => reason.startsWith('leadership lost')

const componentNameOf = (address: string): string => address.slice(address.indexOf('/') + 1)

/** Returns whether the target is the given actor or the machine that it runs on. */
export const targetIncludes = (target: string, address: string): boolean =>
  target === address || target === machineOf(address)

/**
 * Returns whether the action changes the network, as in "You cut worker-1 off from all others" or "You heal
 * everything".
 */
export const isNetworkAction = ({ deed }: ActionRecord): boolean => /^(partition|cut|slow|heal)$/.test(deed)

/** Returns whether the action cuts or heals one direction of a single link. */
const isSingleLinkAction = ({ deed }: ActionRecord): boolean => deed === 'cutWay' || deed === 'healWay'

/** Rewrites the actor addresses in a text for display. For example, "control-0/store" becomes "control-0's store". */
function formatAddresses(text: string, targets: readonly string[]): string {
  return targets.reduce(
    (result, target) =>
      /^[\w.-]+\/[\w.-]+$/.test(target)
        ? result.replace(`thread ${target}`, `the thread of ${target}`).replace(target, describeActor(target))
        : result,
    text
  )
}
