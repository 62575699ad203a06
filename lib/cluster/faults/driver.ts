// Runs the fault injector against a cluster on threads. It is loaded on first use, and lives in the main thread, so it works whatever is
// broken.

import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Aimed,
  electionMsMax,
  type Fault,
  type FaultList,
  type Injected,
  Injector,
  kindOf,
  NobodyLeads,
  namesIn,
  namesOf,
  readFault,
  type Steps,
  type Topology,
  type Wanted
} from '../../faults/index.js'
import { runSteps } from '../../faults/threads/index.js'
import type { ClusterInfo } from '../cluster-info.js'
import type { ActionLog } from '../control/page.js'
import { ClusterHost } from './host.js'

const lookMs = 20
/** The kernel's rules can only drop a packet. */
const sparingActions = ['slow', 'duplicate', 'reorder']
const spared = "this affects real containers only when they dial a Service, not a pod's address: `lose` and `cut` hit both"
const thisKabukiOnly = "this applies only to this member's API: run it on the other members too, or clients can bypass it"

export class FaultDriver {
  readonly injector: Injector
  readonly host: ClusterHost
  readonly #latest = new Map<string, Promise<unknown>>() // By action.
  readonly #hasRealPods: boolean
  readonly #membership: ClusterInfo['membership']

  constructor(cluster: ClusterInfo & { readonly actions: ActionLog }) {
    this.#hasRealPods = cluster.runtime.kernel !== undefined
    this.#membership = cluster.membership
    this.host = new ClusterHost(cluster, machine => this.injector.turnOff(machine))
    this.injector = new Injector(this.host)
    this.injector.listen(({ type, record }) => {
      if (type === 'began') cluster.actions.add(cluster, record, kindOf(record.fault).mends !== true)
    })
  }

  /** Rejects with a FaultError if it is refused. */
  async inject(value: unknown): Promise<Injected> {
    const fault = readFault(value)
    const inject = async (): Promise<Injected> => {
      const injected = await onceLed(() => this.injector.inject(fault))
      return { ...injected, done: [injected.done, ...this.caveatsOf(fault), ...(await this.#spareOf(fault))].join('\n') }
    }
    if (kindOf(fault).isExclusive !== true) return inject()
    // Two at a time would both be judged by a cluster that neither has broken yet.
    const turn = (this.#latest.get(fault.action) ?? Promise.resolve()).then(inject, inject)
    this.#latest.set(fault.action, turn)
    return turn
  }

  /** What that fault does not hit in this cluster, though its user would think so. */
  caveatsOf({ action, targets = [] }: { readonly action: string; readonly targets?: readonly string[] }): readonly string[] {
    const foreign = action === 'cut' ? this.#foreignIn(targets) : []
    if (foreign.length > 0) return [`only the link to the API is cut: the pods of ${namesOf(foreign)} go on, and other machines reach them`]
    return this.#hasRealPods && sparingActions.includes(action) ? [spared] : []
  }

  /** A fault of clients over HTTPS spares the API servers of other kabukis. */
  async #spareOf({ action, targets }: Fault): Promise<readonly string[]> {
    const hitsClients =
      (action === 'api' && targets.length === 0) || (['api', 'cut'].includes(action) && this.#foreignIn(targets).length > 0)
    return hitsClients && ((await this.#membership?.list())?.length ?? 0) > 1 ? [thisKabukiOnly] : []
  }

  #foreignIn(targets: readonly string[]): string[] {
    return namesIn({ targets }).filter(name => this.host.isForeign(name))
  }

  /** Refuses a fault as `inject` would, and does nothing. */
  aim(value: unknown): Promise<Aimed> {
    return onceLed(() => this.injector.aim(value))
  }

  list(): Promise<FaultList> {
    return runSteps(this.injector.list())
  }

  topology(wanted: Wanted): Promise<Topology> {
    return this.host.topology(wanted)
  }
}

async function onceLed<T>(steps: () => Steps<T>): Promise<T> {
  for (const untilMs = performance.now() + electionMsMax; ; await sleep(lookMs)) {
    try {
      return await runSteps(steps())
    } catch (error) {
      if (!(error instanceof NobodyLeads) || performance.now() > untilMs) throw error
    }
  }
}

export interface ClusterWithFaults extends ClusterInfo {
  /** Undefined until the first fault is requested. */
  readonly faultsIfAny: FaultDriver | undefined
}
