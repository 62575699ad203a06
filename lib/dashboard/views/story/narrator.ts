// Turns notable changes into sentences. It tracks the context that they need: the leaders, the failures and what is still unhealthy.

import { counted } from '../../../runtime/std/index.js'
import type { ActionRecord, NoteRecord } from '../../../runtime/trace/index.js'
import { hasLeft } from '../leaders.js'
import { duration, listed, machineOf, spoken } from '../naming.js'
import { cutsSentence, partsOf } from './cuts.js'
import type { ActorHappening, Happening } from './happenings.js'
import { type Lapse, lapse, type Sentence, Sentences } from './sentences.js'
import { Workloads } from './workload-sentences.js'

const togetherUs = 50_000 // Events within this time after an action are its direct effects, and get no sentence of their own.
const nearUs = 2_000_000
const cutOff = 'was cut off'
const calmUs = 1_000_000 // An incident is over once no new problem has appeared for this long.

type Of<What extends Happening['what']> = Extract<Happening, { readonly what: What }>

/** An ongoing failure of an actor or a machine. */
export interface Fate {
  readonly atUs: number
  /** A verb phrase that describes the failure, such as "died", "was paused" or "was cut off". */
  readonly how: string
  /** If several actors on one machine failed together, this is the time of the first of those failures. */
  readonly fallUs?: number
}

/**
 * Returns the first time in the range at which the cluster is healthy. Returns undefined if it is unhealthy at both
 * ends of the range.
 */
export type WellFrom = (fromUs: number, untilUs: number) => number | undefined

export class Narrator {
  readonly #wellFrom: WellFrom
  readonly #sentences = new Sentences()
  readonly #workloads = new Workloads(this.#sentences, address => this.#fateOf(address))
  readonly #fates = new Map<string, Fate>() // The key is an actor's address, or the name of a machine that is cut off.
  readonly #falls = new Map<string, number>() // The time of the latest failure on each machine.
  readonly #leaders = new Map<string, string>() // The address of each component's leader.
  readonly #lost = new Map<string, Fate>() // The failure of the old leader, for each component that has no new leader yet.
  readonly #trouble = new Set<string>()
  #missedUs = Number.NEGATIVE_INFINITY // The time at which a store member first lost contact with a leader that has no known failure.
  #actions: ActionRecord[] = [] // The actions within the last `togetherUs`.
  #cuts: readonly string[] = []
  #troubleUs = 0
  #consequences = 0
  /** The time at which the last tracked problem was resolved. It is undefined unless an incident is waiting to be closed. */
  #endUs: number | undefined
  #awaitsWrite: Fate | 'first' | undefined
  /** The reason for the latest failure to start. It is stored so that the actor's exit does not report it again. */
  #reason: string | undefined

  constructor(wellFrom: WellFrom) {
    this.#wellFrom = wellFrom
  }

  /** Whether all tracked problems are resolved but the cluster is still unhealthy for another reason. */
  get awaitsHealth(): boolean {
    return this.#endUs !== undefined
  }

  sentences(): Sentence[] {
    this.#settle(Number.POSITIVE_INFINITY)
    return this.#sentences.all()
  }

  /**
   * Handles the next event. Events must arrive in time order. `isLast` is true for the last of the network changes that
   * have the same time.
   */
  hear(happening: Happening, isLast: boolean): void {
    this.#settle(happening.atUs)
    switch (happening.what) {
      case 'deed':
        return this.#action(happening)
      case 'verdict':
        return this.#say(happening, 'broken', '', `Violation: ${happening.guarantee}`)
      case 'note':
        return this.#note(happening)
      case 'remark':
        return this.#remark(happening)
      case 'network':
        return isLast ? this.#network(happening) : undefined
      case 'began':
        return this.#began(happening)
      case 'died':
      case 'paused':
        return this.#fell(happening)
      case 'rose':
      case 'resumed':
        return this.#rose(happening)
      case 'leads':
        return this.#leads(happening)
      case 'orphaned':
        return this.#orphaned(happening)
      case 'wrote':
        return this.#wrote(happening)
      case 'node':
        return this.#node(happening)
      default:
        if (happening.what === 'lacking' && this.#workloads.isOnItsWay(happening.key)) return
        if (happening.what === 'lacking') this.#goesWrong(happening.key, happening.atUs, true)
        if (happening.what === 'met' || happening.what === 'deleted') this.#isWell(happening.key, happening.atUs)
        return this.#workloads.hear(happening)
    }
  }

  #say({ atUs }: { readonly atUs: number }, tone: Sentence['tone'], subject: string, text: string, lapsed: Partial<Lapse> = {}): void {
    this.#sentences.say({ atUs, tone, subject, ...lapsed, alike: text, withinUs: nearUs }, subject, () => text)
  }

  #remark({ atUs, address, text, isLogged }: Of<'remark'>): void {
    this.#sentences.say({ atUs, tone: isLogged ? 'plain' : 'soft', subject: address }, address, () => text)
  }

  // Actions and injected faults -------------------------------------------------------------------------

  #action(action: ActionRecord): void {
    if (this.#actions.some(({ atUs }) => action.atUs - atUs > togetherUs)) this.#actions = []
    this.#actions.push(action)
    if (isWay(action)) return // Changes to single links are reported together when the network record arrives.
    const { atUs, text, targets, isHarm } = action
    const alike = `${atUs} ${targets.reduce((rest, target) => rest.replaceAll(target, '@'), text).replace(/\d+/g, '#')}`
    const said = isHarm ? this.#withLeader(action) : inWords(text, targets)
    const sentence = targets.some(target => text.startsWith(target)) ? said : said.charAt(0).toUpperCase() + said.slice(1)
    this.#sentences.say({ atUs, tone: isHarm ? 'harm' : 'plain', subject: targets[0] ?? '', alike }, text, names =>
      names.length === 1 ? sentence : `${sentence}, and ${names.length - 1} more like it`
    )
  }

  /** Describes an action and mentions if its target is a leader, as in "the power of control-1, whose store is the leader, is cut". */
  #withLeader({ deed, text, targets }: ActionRecord): string {
    const [target = ''] = targets
    const leader = [...this.#leaders].find(
      ([component, address]) =>
        this.#fateOf(address) === undefined && (address === target || (component === 'store' && machineOf(address) === target))
    )
    if (leader === undefined || !text.includes(target) || !/^(partition|cut|crash|kill|pause)/.test(deed)) return inWords(text, targets)
    const clause = leader[1] === target ? ', which is the leader' : `, whose ${leader[0]} is the leader`
    const isAtEnd = text.endsWith(target) || text.includes(`${target},`)
    return inWords(text.replace(target, `${target}${clause}${isAtEnd ? '' : ','}`), targets)
  }

  #isOfAction(address: string, atUs: number): boolean {
    return this.#actions.some(action => atUs - action.atUs <= togetherUs && action.targets.some(target => covers(target, address)))
  }

  #network({ atUs, cuts, machines, stores }: Of<'network'>): void {
    const sentence = cutsSentence(this.#cuts, cuts, machines)
    const isWorse = cuts.length > this.#cuts.length
    this.#cuts = cuts
    if (cuts.length > 0) this.#goesWrong('network', atUs, false)
    else this.#isWell('network', atUs)
    const [main = []] = partsOf(new Set(cuts), machines)
    for (const machine of machines) {
      if (main.includes(machine)) this.#fates.delete(machine)
      else if (!this.#fates.has(machine)) this.#fates.set(machine, { atUs, how: cutOff })
    }
    this.#partStores(atUs, cuts, stores)
    for (const [component, leader] of this.#leaders)
      if (this.#fateOf(leader) === undefined) this.#leadsOn(component, atUs)
      else this.#leaderFell(component, leader)
    const isTold = this.#actions.some(action => atUs - action.atUs <= togetherUs && !isWay(action) && isOfNetwork(action))
    if (sentence !== '' && !isTold) this.#say({ atUs }, isWorse ? 'harm' : 'plain', '', sentence)
  }

  /** Marks a store member as cut off if it is not connected to a majority of the members, even if other machines can still reach it. */
  #partStores(atUs: number, cuts: readonly string[], stores: readonly string[]): void {
    const [largest = []] = partsOf(new Set(cuts), stores.map(machineOf))
    for (const store of stores) {
      const isCutOff = largest.length * 2 <= stores.length || !largest.includes(machineOf(store))
      if (isCutOff && this.#fateOf(store) === undefined) this.#fates.set(store, { atUs, how: cutOff })
      if (!isCutOff && this.#fates.get(store)?.how === cutOff) this.#fates.delete(store)
    }
  }

  // Components, leaders and nodes -----------------------------------------------------------------------

  #fateOf(address: string): Fate | undefined {
    return this.#fates.get(address) ?? this.#fates.get(machineOf(address))
  }

  #began({ atUs, address }: ActorHappening): void {
    const kind = partOf(address)
    if (!['store', 'apiserver', 'kubelet'].includes(kind)) return
    this.#sentences.say({ atUs, tone: 'soft', subject: address, alike: `began ${kind}`, withinUs: nearUs }, address, names =>
      names.length === 1 ? `${spoken(address)} starts` : `${names.length} ${kind}s start`
    )
  }

  #fell({ what, atUs, address, reason }: ActorHappening): void {
    if (hasLeft(reason)) return // The actor was removed on purpose.
    const machine = machineOf(address)
    const lastUs = this.#falls.get(machine) ?? atUs
    const fallUs = atUs - lastUs > togetherUs ? atUs : lastUs
    this.#falls.set(machine, fallUs)
    this.#fates.set(address, { atUs, how: what === 'died' ? 'died' : 'was paused', fallUs })
    this.#goesWrong(address, atUs, false)
    for (const [component, leader] of this.#leaders) if (leader === address) this.#leaderFell(component, leader)
    if (this.#isOfAction(address, atUs) || reason === this.#reason) return
    const alike = `${what} ${machine}`
    const verb = what === 'died' ? 'dies' : 'is paused'
    this.#sentences.say({ atUs, tone: 'wrong', subject: address, alike, withinUs: togetherUs }, address, names =>
      names.length > 1 ? `${machine} loses ${listed(names.map(partOf))}` : `${spoken(address)} ${verb}${reason === '' ? '' : `: ${reason}`}`
    )
  }

  #rose({ what, atUs, address }: ActorHappening): void {
    const fate = this.#fates.get(address)
    this.#fates.delete(address)
    this.#isWell(address, atUs)
    if (what === 'resumed') for (const [component, leader] of this.#leaders) if (leader === address) this.#leadsOn(component, atUs)
    if (what === 'resumed' && this.#isOfAction(address, atUs)) return
    const machine = machineOf(address)
    const lapsed = fate === undefined ? {} : lapse(atUs, fate.atUs, `it ${fate.how}`)
    const saying = { atUs, tone: 'plain', subject: address, ...lapsed, alike: `rose ${machine} ${fate?.fallUs}`, withinUs: nearUs } as const
    this.#sentences.say(saying, address, names =>
      names.length > 1 ? `${machine} is running ${listed(names.map(partOf))} again` : `${spoken(address)} is running again`
    )
  }

  #leaderFell(component: string, leader: string): void {
    const fate = this.#fateOf(leader)
    if (fate === undefined) return
    if (!this.#lost.has(component)) this.#lost.set(component, fate)
    this.#goesWrong(`leader ${component}`, fate.atUs, false)
  }

  /** Records that a leader is available again and was not replaced in the meantime. */
  #leadsOn(component: string, atUs: number): void {
    this.#lost.delete(component)
    this.#isWell(`leader ${component}`, atUs)
  }

  #leads({ atUs, address, actor, term }: Of<'leads'>): void {
    const before = this.#leaders.get(actor)
    const lost = this.#lost.get(actor)
    const isMissed = actor === 'store' && before !== undefined && atUs - this.#missedUs <= nearUs
    const cause = lost ?? (isMissed ? { atUs: this.#missedUs, how: 'went silent' } : undefined)
    this.#recovers(atUs)
    this.#leaders.set(actor, address)
    this.#lost.delete(actor)
    this.#isWell(`leader ${actor}`, atUs)
    const who = before === address ? 'it' : 'its predecessor'
    const lapsed = cause === undefined ? {} : lapse(atUs, cause.atUs, `${who} ${cause.how}`)
    const again = before === address ? ' again' : ''
    this.#sentences.say({ atUs, tone: 'lead', subject: address, ...lapsed }, address, () =>
      actor === 'store' ? `${spoken(address)} becomes leader${again} in term ${term}` : `${spoken(address)} becomes leader${again}`
    )
    if (before !== undefined && before !== address) this.#consequences++
    if (actor !== 'store') return
    this.#awaitsWrite = before === undefined && term <= 1 ? 'first' : lost
    this.#missedUs = Number.NEGATIVE_INFINITY
  }

  #orphaned({ atUs, address, hasLed }: Of<'orphaned'>): void {
    if (hasLed) return this.#gaveUp(atUs, address)
    const fate = this.#lost.get('store')
    if (fate === undefined && atUs - this.#missedUs > nearUs) this.#missedUs = atUs
    const lapsed = fate === undefined ? {} : lapse(atUs, fate.atUs, `it ${fate.how}`)
    this.#sentences.say({ atUs, tone: 'soft', subject: address, ...lapsed, alike: 'orphaned', withinUs: togetherUs }, address, names =>
      names.length === 1 ? `${spoken(address)} loses its leader` : `${names.length} stores lose their leader`
    )
  }

  /** Reports that a leader stepped down, which it does when no majority responds to it (Raft thesis, section 6.2). */
  #gaveUp(atUs: number, address: string): void {
    const fate = this.#fateOf(address)
    const lapsed = fate === undefined ? {} : lapse(atUs, fate.atUs, `it ${fate.how}`)
    if (!this.#lost.has('store') && this.#leaders.get('store') === address) this.#lost.set('store', { atUs, how: 'stepped down' })
    this.#say({ atUs }, 'wrong', address, `${spoken(address)} steps down as leader`, lapsed)
  }

  #wrote({ atUs }: Of<'wrote'>): void {
    this.#recovers(atUs)
    const since = this.#awaitsWrite
    this.#awaitsWrite = undefined
    if (since === undefined) return
    if (since === 'first') return this.#say({ atUs }, 'soft', '', 'The store accepts its first write')
    this.#say({ atUs }, 'plain', '', 'The store accepts writes again', lapse(atUs, since.atUs, `its leader ${since.how}`))
  }

  #node({ atUs, name, isReady, isNew }: Of<'node'>): void {
    const fate = this.#fates.get(name) ?? this.#fates.get(`${name}/kubelet`)
    if (!isReady && !isNew) this.#goesWrong(`node ${name}`, atUs, true)
    if (isReady) this.#isWell(`node ${name}`, atUs)
    const verb = (one: string, many: string) => (names: readonly string[]) => `${listed(names)} ${names.length === 1 ? one : many}`
    const text = isNew ? verb('joins', 'join') : isReady ? verb('is Ready again', 'are Ready again') : verb('is NotReady', 'are NotReady')
    const lapsed = fate === undefined || isReady ? {} : lapse(atUs, fate.atUs, `it ${fate.how}`)
    const tone = isReady ? 'plain' : 'wrong'
    this.#sentences.say({ atUs, tone, subject: name, ...lapsed, alike: `node ${isNew} ${isReady}`, withinUs: nearUs }, name, text)
  }

  #note({ atUs, address, event, fields }: NoteRecord): void {
    const member = spoken(String(fields.member ?? address))
    if (event === 'log damaged')
      this.#say({ atUs }, 'wrong', address, `${member} finds that its log is corrupt and fetches it from the others`)
    if (event === 'rejoined') this.#say({ atUs }, 'plain', address, `${member} has caught up with the others`)
    if (event === 'cannot begin') this.#say({ atUs }, 'wrong', address, `${member} cannot start: ${fields.reason}`)
    if (event === 'cannot begin') this.#reason = String(fields.reason)
    const verb = { add: 'joins the store', remove: 'leaves the store', promote: 'becomes a voter', demote: 'becomes a learner' }[
      String(fields.kind)
    ]
    if (event !== 'membership changed' || verb === undefined) return
    const after = `${counted(String(fields.voters ?? '').split(' ').length, 'voting member')}`
    // Every member logs the change when it applies it. A member that was down does so much later, so the merge window is unlimited.
    const saying = { atUs, tone: 'plain', subject: String(fields.member), after, alike: `member ${fields.index}`, withinUs: 1e15 } as const
    this.#sentences.say(saying, member, () => `${member} ${verb}`)
  }

  // Incidents and recovery ------------------------------------------------------------------------------

  #goesWrong(what: string, atUs: number, isConsequence: boolean): void {
    if (this.#trouble.size === 0 && this.#endUs === undefined) {
      this.#troubleUs = atUs
      this.#consequences = 0
    }
    this.#endUs = undefined
    this.#trouble.add(what)
    if (isConsequence) this.#consequences++
  }

  #isWell(what: string, atUs: number): void {
    if (this.#trouble.delete(what) && this.#trouble.size === 0) this.#endUs = atUs
  }

  /** Moves the end of the incident to the given time, because recovery was still in progress. */
  #recovers(atUs: number): void {
    if (this.#endUs !== undefined) this.#endUs = atUs
  }

  /** Closes the incident once the cluster is healthy. The recovery is reported only if the incident had consequences. */
  #settle(us: number): void {
    if (this.#endUs === undefined || us - this.#endUs < calmUs) return
    const wellUs = this.#consequences === 0 ? this.#endUs : this.#wellFrom(this.#endUs, us - 1)
    if (wellUs === undefined) {
      if (Number.isFinite(us)) this.#endUs = us
      return
    }
    const lapsed = { sinceUs: this.#troubleUs, after: `after ${duration(wellUs - this.#troubleUs)}` }
    if (this.#consequences > 0) this.#say({ atUs: wellUs }, 'good', '', 'Everything is healthy again', lapsed)
    this.#endUs = undefined
  }
}

const partOf = (address: string): string => address.slice(address.indexOf('/') + 1)

/** Returns whether the target is the given actor or the machine that it runs on. */
export const covers = (target: string, address: string): boolean => target === address || target === machineOf(address)

/** Returns whether the action changes the network, as in "You cut worker-1 off from all others" or "You heal everything". */
export const isOfNetwork = ({ deed }: ActionRecord): boolean => /^(partition|cut|slow|heal)$/.test(deed)

/** Returns whether the action cuts or heals one direction of a single link. */
const isWay = ({ deed }: ActionRecord): boolean => deed === 'cutWay' || deed === 'healWay'

/** Rewrites the actor addresses in a text for display. For example, "control-0/store" becomes "control-0's store". */
function inWords(text: string, targets: readonly string[]): string {
  return targets.reduce(
    (words, target) =>
      /^[\w.-]+\/[\w.-]+$/.test(target)
        ? words.replace(`thread ${target}`, `the thread of ${target}`).replace(target, spoken(target))
        : words,
    text
  )
}
