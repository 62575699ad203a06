// Names the containers of one node that get more calls than they can serve, for `kabuki status` and `kabuki why`.

import type { ContainerReport, Overload } from '../../kubernetes/kubelet/index.js'
import { podOverloadActions } from '../../kubernetes/names/index.js'
import type { ActorFacts, Cause, Context } from '../../runtime/actor/index.js'
import { type QueueState, workTimeMs } from './call-queue.js'

export type ContainerIdentity = Pick<ContainerReport['config'], 'id' | 'name' | 'pod'>

export interface Load {
  readonly queue: QueueState
  readonly callsPerSecond: number
  /** Returns what the load comes from, given the calls that the container can serve in a second. */
  causes(capacity: number): readonly Cause[]
}

interface Entry extends Overload {
  readonly container: ContainerIdentity
  /** The history's entry about the start. */
  readonly decision: string
}

/** A container is overloaded once its calls wait this long, or find no room. */
const longWaitMs = 250

const formatRate = (rate: number): string => String(rate >= 10 ? Math.round(rate) : Number(rate.toPrecision(2)))
const capacityOf = ({ queue }: Load): number => (1000 * queue.cores) / queue.callMs

function describeLoad(load: Load): string {
  const place = load.queue.isThrottled ? '' : " on its share of the node's cores"
  return `it got ${formatRate(load.callsPerSecond)} calls a second and can serve ${formatRate(capacityOf(load))}${place}`
}

export class Overloads {
  readonly #ctx: Pick<Context<unknown>, 'recordDecision'>
  readonly #entries = new Map<string, Entry>()

  constructor(ctx: Pick<Context<unknown>, 'recordDecision'>) {
    this.#ctx = ctx
  }

  get ids(): string[] {
    return [...this.#entries.keys()]
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** The overloaded pods as `namespace/name`, and the reason for each, both separated by line ends. */
  get facts(): ActorFacts {
    const entries = [...this.#entries.values()]
    if (entries.length === 0) return {}
    return {
      overloadedPods: entries.map(({ container: { pod } }) => `${pod.namespace}/${pod.name}`).join('\n'),
      overloadReasons: entries.map(({ reason }) => reason).join('\n')
    }
  }

  /** An overload lasts, with its last reason, until the container has worked its queue off. */
  update(container: ContainerIdentity, load: Load): void {
    const { queue } = load
    const entry = this.#entries.get(container.id)
    const isBehind = queue.admittedShare < 1 || workTimeMs(queue, queue.backlogMs) >= longWaitMs
    if (queue.cores === 0) return
    if (isBehind && load.callsPerSecond > capacityOf(load)) {
      const reason = describeLoad(load)
      const decision = entry?.decision ?? this.#record(container, 'began', reason, load.causes(capacityOf(load)))
      this.#entries.set(container.id, { container, decision, reason, causes: [decision] })
    } else if (entry !== undefined && !isBehind) {
      this.#record(container, 'ended', 'it had worked its queue off', entry.causes)
      this.#entries.delete(container.id)
    }
  }

  /** Says why a call to the container was slow. */
  explain(id: string, load: Load): Overload {
    const { reason = describeLoad(load), causes = load.causes(capacityOf(load)) } = this.#entries.get(id) ?? {}
    return { reason, causes }
  }

  forget(id: string): void {
    this.#entries.delete(id)
  }

  #record(
    { name, pod }: ContainerIdentity,
    phase: 'began' | 'ended',
    reason: string,
    causes: readonly Cause[]
  ): string {
    const why = { author: `the container ${name}`, reason, causes }
    return this.#ctx.recordDecision(`Pod/${pod.namespace}/${pod.name}`, podOverloadActions[phase], why)
  }
}
