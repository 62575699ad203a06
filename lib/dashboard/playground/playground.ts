// An interactive cluster in virtual time, started from a seed.

import type { FaultList } from '../../faults/index.js'
import { type SimulatedCast, SimulatedCluster } from '../../faults/sim/index.js'
import type { Pending, World } from '../../runtime/sim/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import { type Action, isFault, isRaftAction, type ObjectAction, type RaftAction, sentenceOf } from '../actions/index.js'
import { ObjectTeller } from '../cluster-history/index.js'
import { type Answer, changeObjects } from '../manifests/index.js'
import { RaftHand } from './raft-hand.js'
import { refusal, ScriptedWorld, type ScriptOptions } from './scripted-world.js'

export interface PlaygroundOptions extends ScriptOptions {
  readonly cast: SimulatedCast
}

export const playgroundsOf = (cast: SimulatedCast) => (options: ScriptOptions) => new Playground({ ...options, cast })

export class Playground extends ScriptedWorld {
  protected readonly world: World
  readonly #options: PlaygroundOptions
  readonly #cluster: SimulatedCluster
  readonly #objects: ObjectTeller
  readonly #raft = new RaftHand()

  constructor(options: PlaygroundOptions) {
    super(options)
    const { cast, seed } = options
    this.#options = options
    this.#objects = new ObjectTeller(options.record)
    const record = (told: TraceRecord): void => {
      this.#raft.hear(told)
      this.record(told)
    }
    const onlooker = { record, message: this.#objects.message, wantsDetails: true, leaves: this.#raft.leaves }
    this.#cluster = new SimulatedCluster({ cast, seed, onlooker })
    this.world = this.#cluster.world
  }

  override listFaults(): FaultList {
    return this.#cluster.list().value ?? { faults: this.#cluster.inForce, ended: [] }
  }

  protected act(action: Action): Pending<Answer> {
    if (isRaftAction(action)) return this.#meddle(action)
    return isFault(action) ? this.#cluster.inject(action) : this.#change(action)
  }

  #meddle(action: RaftAction): Pending<Answer> {
    const answer = this.#raft.perform(action, this.#cluster)
    const { action: deed, targets } = action
    if (answer.ok) this.#options.record({ what: 'deed', atUs: this.nowUs, deed, text: sentenceOf(action), targets, isHarm: true })
    return { done: true, value: answer }
  }

  #change(action: ObjectAction): Pending<Answer> {
    const object = 'key' in action ? this.#objects.referenceOf(action.key) : undefined
    if ('key' in action && object === undefined) return refusal(`${action.key} no longer exists.`)
    const targets = 'key' in action ? [action.key] : []
    this.#options.record({ what: 'deed', atUs: this.nowUs, deed: action.action, text: sentenceOf(action), targets, isHarm: false })
    return this.#cluster.ask(api => changeObjects(api, action, object, this.world.cluster.at(this.nowUs)))
  }
}
