// Playground: a whole cluster under virtual time that somebody plays with, from a seed.
//
// Guarantee: the same seed and the same actions at the same moments give the same records, on every machine. So going back in time is playing
// again from the beginning: what is in `script` happens by itself when its moment comes.

import { clusterPorts } from '../../io/simulated/index.js'
import { ApiClient, type ApiRef } from '../../kubernetes/client/index.js'
import type { AnyActor, Flow } from '../../runtime/actor/index.js'
import { type Client, type Pending, World } from '../../runtime/sim/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { type Action, sentenceOf } from '../actions/index.js'
import { ObjectTeller } from '../chronicle/index.js'
import { type Answer, applyText, removeObject } from '../manifests/index.js'
import { Breaker } from './breaker.js'
import { type Cue, Prompter } from './cue.js'

/** Who plays: passed in, since what thinks does not import actors, and reads no files. */
export interface PlaygroundCast {
  readonly supervisor: AnyActor
  readonly machines: readonly PlaygroundMachine[]
  /** What the build generated, by name. */
  readonly resources: ReadonlyMap<string, Uint8Array>
}

export interface PlaygroundMachine {
  readonly name: string
  readonly children: readonly PlaygroundChild[]
}

export interface PlaygroundChild {
  readonly address: string
  readonly actor: string
  readonly args: unknown
  readonly thread: string
}

/** What the plan of a cluster is asked for. Nodes are given up soon, so that one sees it. */
export const playgroundShape = { runtime: 'simulated', unknownImages: 'simulate', nodeGraceMs: 4_000 } as const

/** What was done, and when: at the end of that microsecond. */
export interface DoneAction {
  readonly atUs: number
  readonly deed: Action
}

/** What is to be done, and when. */
export type PlannedAction = Cue & { readonly deed: Action }

export interface PlaygroundOptions {
  readonly cast: PlaygroundCast
  readonly seed: number
  /** In the order of time: words are listened for once what stands before them is done. */
  readonly script?: readonly PlannedAction[]
  readonly record: (record: TraceRecord) => void
  /** Something of the script came to nothing. */
  readonly refused?: (what: string, reason: string) => void
}

const somebody = 'root/you'
/** Nothing is packed, and nobody looks whether a sender changes what it sent: the simulator's own runs do. */
const handover = { wireCopy: (body: unknown): unknown => body, wireCopyShare: 0, freezeShare: 0 }
const answerTimeoutMs = 10_000
const patienceUs = 60_000_000 // So long words are listened for.
const actionsMax = 1000 // All of them are kept, to be played again.
const harms: readonly Action['deed'][] = ['kill', 'pause', 'cut', 'slow']

export class Playground {
  readonly seed: number
  /** So far, but for those that came to nothing. */
  readonly deeds: DoneAction[] = []
  readonly #options: PlaygroundOptions
  readonly #world: World
  readonly #client: Client
  readonly #breaker: Breaker
  readonly #objects: ObjectTeller
  readonly #apiservers: readonly ApiRef[]
  #script: readonly PlannedAction[]
  #prompter: Prompter | undefined
  #isPerforming = false

  constructor(options: PlaygroundOptions) {
    const { cast, seed, script = [] } = options
    this.#options = options
    this.seed = seed
    this.#script = script
    this.#objects = new ObjectTeller(options.record)
    const onlooker = {
      record: (record: TraceRecord): void => {
        // An action is told once, in the words of who did it, and not as the faults that it comes to.
        if (record.what !== 'deed' || !this.#isPerforming) options.record(record)
        this.#prompter?.hear(record)
      },
      message: this.#objects.message
    }
    this.#world = new World({ seed, ports: clusterPorts(cast.resources), handover, onlooker })
    for (const { name, children } of cast.machines) this.#world.start(`root/${name}`, cast.supervisor, { children }, 'root/main')
    this.#client = this.#world.newClient(somebody)
    this.#breaker = new Breaker(this.#world, this.#client, cast.machines)
    const children = cast.machines.flatMap(machine => machine.children)
    this.#apiservers = children.filter(({ actor }) => actor === 'apiserver').map(({ address }) => address as string as ApiRef)
  }

  get nowUs(): number {
    return this.#world.timeline.nowUs
  }

  /** Equal runs have equal ones. */
  get hash(): string {
    return this.#world.trace.hash
  }

  /** Actions that are to come by themselves. */
  get script(): readonly PlannedAction[] {
    return this.#script
  }

  /** Plays until then, with what the script has on the way. */
  run(untilUs: number): void {
    this.#playScript(untilUs)
    if (untilUs > this.nowUs) this.#world.run(untilUs / 1000)
  }

  /** Plays up to the cue, if it comes by then: whether it is there. Words are listened for once the script is over. */
  reach(cue: Cue, untilUs: number): boolean {
    if ('atUs' in cue) {
      this.run(Math.min(cue.atUs, untilUs))
      return this.nowUs >= cue.atUs
    }
    return this.#playScript(untilUs) && this.#await(cue, untilUs, `Up to “${cue.words}”`) !== 'waits'
  }

  /** Whether all of it is over. Time then stands where the last of it was. */
  #playScript(untilUs: number): boolean {
    for (let [next] = this.#script; next !== undefined; [next] = this.#script) {
      const cued = this.#await(next, untilUs, sentenceOf(next.deed))
      if (cued === 'waits') return false
      this.#script = this.#script.slice(1)
      if (cued === 'in vain') continue
      const { done, value } = this.#do(next.deed)
      if (done && value?.ok === false) this.#options.refused?.(sentenceOf(next.deed), value.text)
    }
    return true
  }

  /** Plays up to the cue, and that microsecond to its end: who does the same at that time finds the same. */
  #await(cue: Cue, untilUs: number, what: string): 'is there' | 'waits' | 'in vain' {
    if ('atUs' in cue) {
      this.#world.run(Math.max(Math.min(cue.atUs, untilUs), this.nowUs) / 1000)
      return cue.atUs > untilUs ? 'waits' : 'is there'
    }
    this.#prompter ??= new Prompter(cue.words, this.nowUs + patienceUs)
    const { untilUs: patientUs } = this.#prompter
    const isHeard = this.#world.runUntil(() => this.#prompter?.heardUs !== undefined, Math.min(untilUs, patientUs) / 1000)
    if (!isHeard && this.nowUs < patientUs) return 'waits'
    this.#world.run(Math.max(this.#prompter.heardUs ?? 0, this.nowUs) / 1000)
    this.#prompter = undefined
    if (!isHeard) this.#options.refused?.(what, `nobody says “${cue.words}” within ${patienceUs / 1_000_000} s.`)
    return isHeard ? 'is there' : 'in vain'
  }

  /** Does it now; the rest of the script does not happen. What came of it may take a while, in which time has to go on. */
  perform(action: Action): Pending<Answer> {
    this.#script = []
    this.#prompter = undefined
    return this.#do(action)
  }

  #do(action: Action): Pending<Answer> {
    const atUs = this.nowUs
    const reason =
      this.deeds.length < actionsMax
        ? this.#breaker.refusalOf(action)
        : `After ${actionsMax} deeds nothing more can be done here: go back, or begin anew.`
    if (reason !== undefined) return { done: true, value: { ok: false, text: reason } }
    this.deeds.push({ atUs, deed: action })
    const targets = ['target', 'other', 'key'].flatMap(name => (name in action ? [String(action[name as keyof Action] ?? '')] : []))
    const record = {
      what: 'deed',
      atUs,
      deed: action.deed,
      text: sentenceOf(action),
      targets: targets.filter(name => name !== ''),
      isHarm: harms.includes(action.deed)
    } as const
    this.#options.record(record)
    if (action.deed === 'apply') return this.#ask(api => applyText(api, action.text))
    if (action.deed === 'remove') return this.#remove(action.key)
    this.#isPerforming = true
    try {
      return { done: true, value: { ok: true, text: this.#breaker.perform(action) } }
    } finally {
      this.#isPerforming = false
    }
  }

  #remove(key: string): Pending<Answer> {
    const object = this.#objects.referenceOf(key)
    if (object === undefined) return { done: true, value: { ok: false, text: `There is no ${key} any more.` } }
    return this.#ask(api => removeObject(api, object))
  }

  #ask(work: (api: ApiClient) => Flow<Answer>): Pending<Answer> {
    return this.#client.run(ctx =>
      work(new ApiClient(ctx, { apiservers: this.#apiservers, fieldManager: 'kabuki', timeoutMs: answerTimeoutMs }))
    )
  }
}
