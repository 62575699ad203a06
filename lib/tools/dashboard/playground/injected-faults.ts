// Remembers which action or step injected each fault, so that a fork can leave it out.

import { faultKindOf, type Injector } from '../../../faults/index.js'
import type { PendingResult } from '../../../runtime/sim/index.js'

/** The index of a user's action, or the number of an experiment's step, which starts at 1. */
export type FaultOrigin = { readonly index: number } | { readonly step: number }

export interface InjectedFault {
  readonly origin: FaultOrigin
  /** When the fault was requested. A run without it is the same until then. */
  readonly atUs: number
  /** The ID of its entry in the history. */
  readonly entryId: string
  /** A fault that has to list pods begins a little after its request. */
  readonly recordedUs: number
  readonly text: string
  /** A dropped message and a forced timeout have no ID. */
  readonly id?: string
}

type Outcome = PendingResult<{ readonly ok: boolean; readonly id?: string }>

interface Request {
  readonly origin: FaultOrigin
  readonly atUs: number
  readonly outcome: Readonly<Outcome>
}

const faultsMax = 2_000 // Later faults cannot be left out.

export class InjectedFaults {
  #faults: readonly InjectedFault[] = []
  #requests: Request[] = []
  /** The faults that have begun, until the results of their requests have been read. */
  #begun: Required<Pick<InjectedFault, 'id' | 'recordedUs' | 'text'>>[] = []

  constructor(injector: Injector, nowUs: () => number) {
    injector.listen(({ type, record: { id, fault, sentence } }) => {
      if (type === 'began' && faultKindOf(fault).endsFaults !== true && this.#faults.length < faultsMax)
        this.#begun.push({ id, recordedUs: nowUs(), text: sentence })
    })
  }

  /** The result is the same array until another fault has begun. */
  get all(): readonly InjectedFault[] {
    const finished = this.#requests.filter(({ outcome }) => outcome.done)
    this.#requests = this.#requests.filter(({ outcome }) => !outcome.done)
    for (const { origin, atUs, outcome } of finished) {
      const begun = this.#begun.find(({ id, recordedUs }) => id === outcome.value?.id && recordedUs >= atUs)
      this.#begun = this.#begun.filter(other => other !== begun)
      if (begun !== undefined) this.add({ origin, atUs, entryId: begun.id, ...begun })
    }
    return this.#faults
  }

  /** Adds the fault once the injector has started it. A rejected fault and a repair are never added. */
  follow(origin: FaultOrigin, atUs: number, outcome: Readonly<Outcome>): void {
    this.#requests.push({ origin, atUs, outcome })
  }

  add(fault: InjectedFault): void {
    if (this.#faults.length < faultsMax) this.#faults = [...this.#faults, fault]
  }
}
