// Measures when a client could first write after a fault. A probe creates one Event over HTTPS, at the address that
// kubectl uses.
//
// The probe never uses up an API fault that is meant for the client under test. Its user is exempt from fault rules,
// and it waits for the end of any rule that affects every write. It stops when it succeeds, or when no caller polls it
// any more.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { affectsWritePath, writeDelayMs } from '../../../faults/index.js'
import type { ApiRule } from '../../../kubernetes/apiserver/index.js'
import type { RequestedAction } from '../../../observability/history/story/index.js'
import { ApiConnection, readAdminCredentials, toolHeaders } from '../../../tools/chaos/runner/index.js'
import type { FaultDriver } from '../faults/fault-injector-driver.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { formatApiTime } from '../root-api-client.js'
import type { ActionLog, LoggedAction } from './action-log.js'

export interface FirstWrite {
  readonly action: RequestedAction
  /** Whether the fault affects a component that every write passes through. */
  readonly isAffected: boolean
  /** The time at which the API acknowledged the write, on the clock that trace records use. */
  atUs?: number
  /** Why the latest attempt has not succeeded. */
  failure?: string
}

export interface ProbedCluster extends ClusterInfo {
  readonly actions: ActionLog
  faults(): Promise<FaultDriver>
}

interface Params {
  /**
   * The id of the fault or heal. Without it, the call only preloads this module, whose load time would otherwise count
   * as part of the outage.
   */
  readonly id?: string
  /** If set, the probe does not write after a fault that cannot affect writes. */
  readonly ifConcerned?: boolean
}

const retryMsMin = 50
/**
 * The retry delay as a share of the time so far: a long outage needs less precision, and every attempt costs a
 * handshake.
 */
const retryShare = 0.02
/** If an attempt hangs for this long, another starts in parallel, because it may reach a different API server. */
const parallelAttemptAfterMs = 1_000
const attemptTimeoutMs = 30_000
const unpolledMsMax = 10_000
const namespace = 'kube-system'
const alreadyExists = 409

const probes = new WeakMap<LoggedAction, WriteProbe>()

/** Returns the result so far, or null if the fault is not in the log of recent actions. */
export async function firstWriteAfter(
  cluster: ProbedCluster,
  { id = '', ifConcerned = false }: Params
): Promise<FirstWrite | null> {
  const { host, injector } = await cluster.faults()
  const logged = cluster.actions.latest(id)
  if (logged === undefined) return null
  const probe = probes.getOrInsertComputed(logged, () => {
    const rules = (): readonly ApiRule[] => injector.conditions.api
    const isAffected = affectsWritePath(logged.record, host.components.targets.parts(), rules())
    return new WriteProbe(cluster, id, rules, { action: logged.action, isAffected })
  })
  if (probe.result.isAffected || !ifConcerned) probe.keepTrying()
  return probe.result
}

class WriteProbe {
  readonly result: FirstWrite
  readonly #cluster: ClusterInfo
  readonly #rules: () => readonly ApiRule[]
  readonly #event: object
  readonly #connections = new Set<ApiConnection>()
  #untilMs = 0
  #isRunning = false

  constructor(cluster: ClusterInfo, id: string, rules: () => readonly ApiRule[], result: FirstWrite) {
    this.result = result
    this.#cluster = cluster
    this.#rules = rules
    this.#event = eventOf(id, formatApiTime(cluster.runtime.clock.nowMs()))
  }

  keepTrying(): void {
    this.#untilMs = performance.now() + unpolledMsMax
    if (!this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    const { result } = this
    const startedMs = performance.now()
    while (result.atUs === undefined && performance.now() < this.#untilMs && !this.#cluster.isStopping) {
      const isHeld = performance.now() - startedMs < writeDelayMs(this.#rules())
      const failure = isHeld
        ? 'an API rule fails or holds every write'
        : await Promise.race([
            this.#attempt().catch(String),
            sleep(parallelAttemptAfterMs, 'the API does not respond', { ref: false })
          ])
      if (failure !== undefined) result.failure = failure
      await sleep(Math.max(retryMsMin, (performance.now() - startedMs) * retryShare), undefined, { ref: false })
    }
    for (const connection of this.#connections) connection.close()
    this.#isRunning = false
  }

  /**
   * Tries one write, and returns the error message if it fails. Like each run of kubectl, it opens a new connection.
   */
  async #attempt(): Promise<string | undefined> {
    const { apiUrl: api, dataDir, runtime } = this.#cluster
    const connection = new ApiConnection(readAdminCredentials({ api, dataDir }), 'HTTP/1.1')
    this.#connections.add(connection)
    const request = {
      method: 'POST',
      path: `/api/v1/namespaces/${namespace}/events`,
      body: this.#event,
      headers: toolHeaders
    }
    const response = await connection.request(request, attemptTimeoutMs)
    connection.close()
    this.#connections.delete(connection)
    // If the Event exists, an earlier attempt was stored and its response is late or lost.
    if (!response.ok && response.error.code !== alreadyExists) return response.error.message
    this.result.atUs ??= runtime.archive?.nowUs() ?? 0
    return undefined
  }
}

const eventOf = (id: string, time: string): object => ({
  metadata: { name: `kabuki-first-write.${randomBytes(8).toString('hex')}` },
  involvedObject: { apiVersion: 'v1', kind: 'Namespace', name: namespace, namespace },
  type: 'Normal',
  reason: 'FirstWrite',
  message: `The API accepts writes after ${id}`,
  source: { component: 'kabuki' },
  firstTimestamp: time,
  lastTimestamp: time,
  count: 1
})
