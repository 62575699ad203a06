// Tracks the writes of a workload controller that its informers do not show yet, for each workload.
//
// While a workload has any, its controller creates and deletes no pods for it, but still writes its status. With the
// controller's StaleControllerConsistency gate, the writes of that status count too, and the whole sync waits.

import type { ApiClient, Expectations } from '../../client/index.js'
import type { Feature } from '../../feature-gates/index.js'
import { type ApiObject, objectKey } from '../../object/index.js'
import type { ControllerScope } from '../controller-framework.js'

export class PodExpectations {
  readonly #client: ApiClient
  readonly #expectations: Expectations
  readonly #isConsistent: boolean
  readonly #enqueue: (key: string) => void

  /** `enqueue` is called for a workload that had to wait, when it can go on. */
  constructor(scope: ControllerScope, gate: Feature | undefined, enqueue: (key: string) => void) {
    this.#client = scope.client
    this.#expectations = scope.expectations()
    this.#isConsistent = gate !== undefined && scope.gates.has(gate)
    this.#enqueue = enqueue
  }

  areMet({ metadata }: ApiObject): boolean {
    return this.#expectations.areMet(metadata.uid ?? '', () => this.#enqueue(objectKey(metadata)))
  }

  /** Returns whether the whole sync must wait. */
  isCacheStale(owner: ApiObject): boolean {
    return this.#isConsistent && !this.areMet(owner)
  }

  podClientOf({ metadata }: ApiObject): ApiClient {
    return this.#client.expecting(this.#expectations.of(metadata.uid ?? ''))
  }

  statusClientOf(owner: ApiObject): ApiClient {
    return this.#isConsistent ? this.podClientOf(owner) : this.#client
  }
}
