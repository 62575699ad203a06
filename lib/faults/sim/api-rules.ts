// Applies API rules in the simulator. Their counter starts with the first rule, so runs without rules are unaffected.

import type { ApiRule } from '../../kubernetes/apiserver/index.js'
import { ask } from '../../runtime/actor/index.js'
import type { SimClient, World } from '../../runtime/sim/index.js'
import { apiserversOf, type FaultHitCounts, type HostResult, RuleCounter, ruleCounterAddress } from '../index.js'
import type { PlannedMachine } from './cluster-spec.js'
import { deferFlow } from './virtual-time-generator-runner.js'

const replyTimeoutMs = 30_000

export class SimulatedApiRules {
  readonly #world: World
  readonly #client: SimClient
  readonly #apiservers: readonly string[]
  #counter: RuleCounter | undefined
  #enforcedJson = '[]'

  constructor(world: World, client: SimClient, machines: readonly PlannedMachine[]) {
    this.#world = world
    this.#client = client
    this.#apiservers = apiserversOf(machines)
  }

  get hits(): FaultHitCounts {
    return this.#counter?.counts ?? {}
  }

  enforce(rules: readonly ApiRule[]): HostResult<void> {
    const text = JSON.stringify(rules)
    if (text === this.#enforcedJson) return undefined
    this.#enforcedJson = text
    if (this.#counter === undefined) {
      this.#counter = new RuleCounter()
      this.#world.start(ruleCounterAddress, this.#counter.actor, undefined, 'root/main')
    }
    const apiservers = this.#apiservers
    return deferFlow(this.#world, this.#client, function* () {
      yield* ask(ruleCounterAddress, replyTimeoutMs, 'enforce', { rules, apiservers })
    })
  }

  release(id: string | undefined): string {
    if (this.#counter !== undefined) this.#client.tell(ruleCounterAddress, 'release', { id })
    return (this.#counter ?? new RuleCounter()).describeRelease(id)
  }
}
