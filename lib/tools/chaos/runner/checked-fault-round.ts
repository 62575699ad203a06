// In a round, clients write and watch over HTTPS while faults are injected. Then the faults are healed, the cluster
// must converge, and the history is checked. A long run consists of many rounds, each in its own namespace, which
// bounds memory use.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Resource, resourcePath, resources } from '../../../kubernetes/client/index.js'
import type { ApiList } from '../../../kubernetes/object/index.js'
import { firstLines, forkSeed, type Random, seededRandom } from '../../../runtime/std/index.js'
import { ApiRecorder, type ApiViolation, checkApi } from '../../checkers/index.js'
import {
  type ClusterState,
  findConvergenceProblems,
  tierLabel,
  tiers,
  UserScript,
  WatchScript
} from '../../sim-command/workloads/index.js'
import { ApiConnection, type HttpProtocol } from './api-connection.js'
import type { AdminCredentials } from './credentials.js'

export interface ChaosRoundOptions {
  readonly credentials: AdminCredentials
  readonly namespace: string
  readonly seed: number
  readonly nodes: number
  readonly isStopped: () => boolean
  /** Creates an API client. The default connects to the server in `credentials`. */
  readonly connect?: (protocol: HttpProtocol) => Client
}

type Client = Pick<ApiConnection, 'request' | 'watch' | 'close'>

const userCount = 4
const meanThinkTimeMs = 40
const pauseMs = 50
const timeoutMs = 4_000
const watchSecondsMax = 8
const watchGraceMs = 5_000 // The client closes a watch that is still open this long after its timeout.
const recoveryTimeoutMs = 120_000
const catchUpTimeoutMs = 30_000
const removalTimeoutMs = 60_000
const pollMs = 250
/**
 * The users of a round stop after this many operations, which keeps the recorded history below a few hundred megabytes.
 */
const operationsMax = 60_000

export const convergenceGuarantee = 'once all faults have ended, the cluster becomes what was asked for'

export class ChaosRound {
  readonly recorder: ApiRecorder
  readonly watchers: WatchScript[] = []
  recoveredMs = 0
  /** Whether the round ended with a period without failures, in which watches could catch up. */
  isSettled = false
  readonly #options: ChaosRoundOptions
  readonly #random: Random
  readonly #connections: Client[] = []
  readonly #running: Promise<void>[] = []
  #shouldStopUsers = false
  #shouldStopWatchers = false

  constructor(options: ChaosRoundOptions) {
    const { namespace } = options
    this.#options = options
    this.#random = seededRandom(options.seed ^ 0x726f756e)
    this.recorder = new ApiRecorder({
      nowUs: () => Math.round(performance.now() * 1000),
      written: [`configmaps/${namespace}/`],
      lived: ['deployments', 'services'].map(resource => `${resource}/${namespace}/`)
    })
  }

  get #isHistoryFull(): boolean {
    return this.recorder.operations.length >= operationsMax
  }

  /** Creates the namespace, and starts the users and watchers. */
  async start(): Promise<void> {
    const { namespace } = this.#options
    const body = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } }
    await this.#pollUntil('creating the namespace', catchUpTimeoutMs, async () => {
      const created = await this.#request('POST', resourcePath(resources.namespaces), body)
      return created.ok || created.error.reason === 'AlreadyExists'
        ? ''
        : `${created.error.reason} ${created.error.message}`
    })
    for (let index = 0; index < userCount; index++)
      this.#startUser(`user-${index}`, index % 2 === 0 ? 'HTTP/2' : 'HTTP/1.1')
    const selector = { [tierLabel]: tiers[0] as string }
    this.#startWatcher('config-maps', 'HTTP/2', resources.configMaps)
    this.#startWatcher('tier', 'HTTP/1.1', resources.configMaps, selector)
    this.#startWatcher('deployments', 'HTTP/1.1', resources.deployments)
    this.#startWatcher('services', 'HTTP/2', resources.services)
    this.#startWatcher('pods', 'HTTP/2', resources.pods)
  }

  /**
   * Waits for the cluster to converge and returns the violations, including a failure to converge in time. Call it
   * after all faults are healed.
   */
  async verdict(): Promise<{ guarantee: string; excerpt: string }[]> {
    this.#shouldStopUsers = true
    const healedMs = performance.now()
    const missing = await this.#pollUntil('waiting for the desired state', recoveryTimeoutMs, () =>
      this.#describeUnconverged()
    ).catch((error: Error) => error.message)
    this.recoveredMs = performance.now() - healedMs
    this.isSettled = missing === undefined && (await this.#waitForWatches())
    await this.#stop()
    const violations: ApiViolation[] = [...checkApi(this.recorder, this.isSettled)]
    return missing === undefined ? violations : [{ guarantee: convergenceGuarantee, excerpt: missing }, ...violations]
  }

  /**
   * Deletes the round's namespace and resolves when it is gone, or rejects after a timeout. If the run was stopped, it
   * resolves as soon as nothing blocks the deletion. It also removes the finalizers that the users put on ConfigMaps,
   * because no controller would.
   */
  async remove(): Promise<void> {
    await this.#stop()
    const { namespace } = this.#options
    const deadlineMs = performance.now() + removalTimeoutMs
    try {
      for (; performance.now() < deadlineMs; await sleep(pollMs)) {
        // Keep removing finalizers after the deletion, because an indeterminate write may take effect late.
        if (!(await this.#removeFinalizers())) continue
        const deleted = await this.#request('DELETE', resourcePath(resources.namespaces, { name: namespace }))
        if (!deleted.ok && deleted.error.code === 404) return
        if (deleted.ok && this.#options.isStopped() && (await this.#removeFinalizers())) return
      }
      throw new Error(
        `the namespace ${namespace} still exists after ${removalTimeoutMs / 1000} s: \`kubectl describe namespace ${namespace}\` shows why`
      )
    } finally {
      this.#adminClient?.close()
    }
  }

  /**
   * Removes the finalizers from the ConfigMaps in the round's namespace. Returns true only if the list succeeded and
   * showed no finalizers.
   */
  async #removeFinalizers(): Promise<boolean> {
    const { namespace } = this.#options
    const list = await this.#request('GET', resourcePath(resources.configMaps, { namespace }))
    if (!list.ok) return false
    const withFinalizers = (list.value as ApiList).items.filter(
      ({ metadata }) => (metadata.finalizers ?? []).length > 0
    )
    for (const { metadata } of withFinalizers) {
      const path = resourcePath(resources.configMaps, { namespace, name: metadata.name })
      await this.#request('PATCH', path, { metadata: { finalizers: null } }, 'application/merge-patch+json')
    }
    return withFinalizers.length === 0
  }

  async #stop(): Promise<void> {
    this.#shouldStopUsers = true
    this.#shouldStopWatchers = true
    for (const connection of this.#connections.splice(0)) connection.close()
    await Promise.all(this.#running)
  }

  // Users and watchers ---------------------------------------------------------------------------------

  #startUser(name: string, protocol: HttpProtocol): void {
    const { namespace } = this.#options
    const script = new UserScript({
      name,
      namespace,
      random: this.#forkRandom(),
      recorder: this.recorder,
      deploymentsMax: 1,
      replicasMax: 3
    })
    const connection = this.#connect(protocol)
    const random = this.#forkRandom()
    const run = async (): Promise<void> => {
      while (!this.#shouldStopUsers && !this.#isHistoryFull && !this.#options.isStopped()) {
        await sleep(-Math.log(1 - random()) * meanThinkTimeMs)
        const call = script.next()
        if (!script.handleResponse(call, await connection.request(call, timeoutMs))) await sleep(pauseMs)
      }
    }
    this.#running.push(run())
  }

  #startWatcher(
    client: string,
    protocol: HttpProtocol,
    resource: Resource,
    selector?: Readonly<Record<string, string>>
  ): void {
    const { namespace } = this.#options
    const options = { client, resource, namespace, selector, random: this.#forkRandom(), recorder: this.recorder }
    const script = new WatchScript({ ...options, timeoutSecondsMax: watchSecondsMax })
    this.watchers.push(script)
    const connection = this.#connect(protocol)
    const run = async (): Promise<void> => {
      while (!this.#shouldStopWatchers) {
        const { kind, path } = script.next()
        if (kind === 'list') script.handleList(await connection.request({ method: 'GET', path }, timeoutMs))
        else
          script.handleWatchEnd(
            await connection.watch(
              path,
              watchSecondsMax * 1000 + watchGraceMs,
              line => !this.#shouldStopWatchers && script.handleEvent(JSON.parse(line))
            )
          )
        await sleep(pauseMs)
      }
    }
    this.#running.push(run())
  }

  #open(protocol: HttpProtocol): Client {
    return this.#options.connect?.(protocol) ?? new ApiConnection(this.#options.credentials, protocol)
  }

  #connect(protocol: HttpProtocol): Client {
    const connection = this.#open(protocol)
    this.#connections.push(connection)
    return connection
  }

  #forkRandom(): Random {
    return seededRandom(forkSeed(this.#random))
  }

  // Liveness -------------------------------------------------------------------------------------------

  async #describeUnconverged(): Promise<string> {
    const lists: Record<string, unknown> = {}
    const { nodes, deployments, replicaSets, pods, services, endpoints, endpointSlices: slices } = resources
    for (const [name, resource] of Object.entries({
      nodes,
      deployments,
      replicaSets,
      pods,
      services,
      endpoints,
      slices
    })) {
      const scope = resource.namespaced ? { namespace: this.#options.namespace } : {}
      const list = await this.#request('GET', resourcePath(resource as Resource, scope))
      if (!list.ok) return `${name}: ${list.error.reason} ${list.error.message}`
      lists[name] = (list.value as ApiList).items
    }
    const state = lists as unknown as ClusterState
    // Ignore terminated pods. A pod that its kubelet evicted or shut down stays in the API for inspection.
    const activePods = state.pods.filter(({ status }) => status?.phase !== 'Failed' && status?.phase !== 'Succeeded')
    const relevant = { ...state, nodes: state.nodes.map(withoutCordon), pods: activePods }
    return firstLines(findConvergenceProblems(relevant, this.#options.nodes), 20).join('\n')
  }

  /**
   * Waits until the watches have reached the newest revision that any client saw. A timeout is ignored, because the
   * checkers report the missing events.
   */
  async #waitForWatches(): Promise<true> {
    const newestRevision = (prefix: string): number => {
      let revision = 0
      for (const { outcome } of this.recorder.operations) {
        if (outcome?.kind === 'object' && outcome.state.key.startsWith(prefix))
          revision = Math.max(revision, outcome.state.revision)
      }
      return revision
    }
    await this.#pollUntil('watches catch up', catchUpTimeoutMs, async () =>
      this.watchers
        .filter(script => script.revision < newestRevision(script.prefix))
        .map(({ client }) => client)
        .join(', ')
    ).catch(() => undefined)
    return true
  }

  #request(method: string, path: string, body?: object, contentType?: string): ReturnType<ApiConnection['request']> {
    this.#adminClient ??= this.#open('HTTP/2')
    return this.#adminClient.request({ method, path, body, contentType }, timeoutMs)
  }
  #adminClient: Client | undefined

  /**
   * Polls until the callback returns an empty string. On a timeout or a stop, it rejects with the last problem that the
   * callback returned.
   */
  async #pollUntil(description: string, withinMs: number, findProblem: () => Promise<string>): Promise<undefined> {
    const deadlineMs = performance.now() + withinMs
    for (;;) {
      const problem = await findProblem()
      if (problem === '') return undefined
      if (this.#options.isStopped()) throw new Error(`${description}: stopped\n${problem}`)
      if (performance.now() > deadlineMs)
        throw new Error(`${description}: timed out after ${withinMs / 1000} s\n${problem}`)
      await sleep(pollMs)
    }
  }
}

/** No fault cordons a node, so that taint is the user's. */
function withoutCordon(node: ClusterState['nodes'][number]): ClusterState['nodes'][number] {
  const taints = node.spec?.taints?.filter(({ key }) => key !== 'node.kubernetes.io/unschedulable') ?? []
  return { ...node, spec: { ...node.spec, taints } }
}
