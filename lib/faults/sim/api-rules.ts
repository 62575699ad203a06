// Applies API rules in the simulator. Their counter starts with the first rule, so runs without rules are unaffected.

import type { ApiRule } from '../../kubernetes/apiserver/index.js'
import { ask } from '../../runtime/actor/index.js'
import type { Client, World } from '../../runtime/sim/index.js'
import { type Answer, apiserversOf, type Hits, RuleCounter, ruleCounterAddress } from '../index.js'
import type { PlannedMachine } from './cast.js'
import { later } from './virtual-steps.js'

const answerTimeoutMs = 30_000

export class ApiRules {
  readonly #world: World
  readonly #client: Client
  readonly #apiservers: readonly string[]
  #counter: RuleCounter | undefined
  #enforced = '[]'

  constructor(world: World, client: Client, machines: readonly PlannedMachine[]) {
    this.#world = world
    this.#client = client
    this.#apiservers = apiserversOf(machines)
  }

  get hits(): Hits {
    return this.#counter?.counts ?? {}
  }

  enforce(rules: readonly ApiRule[]): Answer<void> {
    const text = JSON.stringify(rules)
    if (text === this.#enforced) return undefined
    this.#enforced = text
    if (this.#counter === undefined) {
      this.#counter = new RuleCounter()
      this.#world.start(ruleCounterAddress, this.#counter.actor, undefined, 'root/main')
    }
    const apiservers = this.#apiservers
    return later(this.#world, this.#client, function* () {
      yield* ask(ruleCounterAddress, answerTimeoutMs, 'enforce', { rules, apiservers })
    })
  }

  letGo(id: string | undefined): string {
    if (this.#counter !== undefined) this.#client.tell(ruleCounterAddress, 'release', { id })
    return (this.#counter ?? new RuleCounter()).releaseInWords(id)
  }
}
