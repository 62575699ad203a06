// What the checks of routes and dependencies know about the running application, and how they call it.

import type { NetworkPolicy, Pod, Service } from '../../../../kubernetes/kinds/index.js'
import { serviceName } from '../../diagnosis/index.js'
import { awaitResult, type ExperimentHost, sleep, type Task } from '../../experiment/index.js'
import type { Probe, ProbeCallResult } from '../../probe/index.js'
import type { Ledger } from './ledger.js'

export interface NetworkCheck {
  readonly host: ExperimentHost
  /** It already has the entries of the workloads and the Services. */
  readonly ledger: Ledger
  readonly warnings: string[]
  /** The Services of the manifests, each with its pods. */
  readonly backends: ReadonlyMap<Service, readonly Pod[]>
  readonly pods: readonly Pod[]
  readonly policies: readonly NetworkPolicy[]
}

const timeoutMs = 2_000
const retryMs = 500
const attemptsMax = 4

/** The Service already responds, so this only waits for a route or a rule to arrive. It returns the last result. */
export function* callUntilAnswered(
  host: ExperimentHost,
  service: Service,
  options: Partial<Probe>
): Task<ProbeCallResult> {
  const { name = '', namespace = 'default' } = service.metadata
  const probe = { text: serviceName(service), name, namespace, path: '/', timeoutMs, ...options }
  for (let attempt = 1; ; attempt++) {
    const result = yield* awaitResult(host.probe(probe))
    if (result.isAnswered || attempt === attemptsMax) return result
    yield* sleep(host, retryMs)
  }
}
