// The pods in which a workload's clients run.
//
// They belong to a DaemonSet that tolerates every taint, so a drain skips them, and they stay on a node that is
// partitioned or dead.

import { healthOf } from '../../../../kubernetes/health/index.js'
import type { ApiObject } from '../../../../kubernetes/object/index.js'
import { formatDuration } from '../../../../runtime/std/index.js'
import { type ClientBatch, type TimedResponse, workloadClientLabel } from '../../clients/index.js'
import { describeApiError, type ExperimentApiClient, selectAll } from '../api-client.js'
import { awaitResult, type ExperimentHost, ExperimentRunError, sleep, type Task } from '../cluster-interface.js'
import type { DataWorkload, Manifest } from '../experiment.js'
import { completionOf } from './client-response.js'
import type { CommandOutput } from './command-output.js'
import { clientsMax } from './workload-parser.js'

const filesFolder = '/workload'
const container = 'client'
const listEveryMs = 500
const startTimeoutMsMin = 60_000
/** The shell also collects the orphans of commands that were killed. */
const idleScript = 'trap exit TERM; while :; do sleep 3600 & wait $! || exit; done'

export class ClientPods {
  /** The nodes that have a client pod. */
  nodes: readonly string[] = []
  /** The objects to delete at the end of the run. */
  readonly created: Manifest[] = []
  readonly #host: ExperimentHost
  readonly #api: ExperimentApiClient
  readonly #workload: DataWorkload
  readonly #podsByNode = new Map<string, string>()
  #runId = ''
  #isStale = false
  /** Converts the times of operations to the host's clock. */
  #clock = { id: Number.NaN, offsetMs: 0 }
  /** The offset must not change once operations overlap, because that could reorder them. */
  isClockFixed = false

  constructor(host: ExperimentHost, api: ExperimentApiClient, workload: DataWorkload) {
    this.#host = host
    this.#api = api
    this.#workload = workload
  }

  /**
   * Starts the pods and waits until they run. Returns a number that differs from that of earlier runs in this cluster.
   */
  *start(): Task<number> {
    const { path, clients = clientsMax, withinMs } = this.#workload
    const { machines } = yield* awaitResult(this.#host.topology({ pods: false }))
    this.nodes = machines.flatMap(({ isNode, name }) => (isNode ? [name] : [])).slice(0, clients)
    if (this.nodes.length === 0)
      throw new ExperimentRunError('the clients need a built-in node, and the cluster has none', path)
    const list = yield* this.#api.list(selectAll('daemonsets'))
    if (!list.ok) throw new ExperimentRunError(describeApiError(list.error), path)
    this.#runId = list.value.revision
    for (const object of this.#objects()) {
      this.created.push({ path, object, file: '' })
      const applied = yield* this.#api.apply(object, path)
      if (!applied.ok) throw new ExperimentRunError(describeApiError(applied.error), path)
    }
    const timeoutMs = Math.max(withinMs, startTimeoutMsMin)
    for (const deadlineMs = this.#host.nowMs() + timeoutMs; ; yield* sleep(this.#host, listEveryMs)) {
      const problem = yield* this.#listPods()
      if (this.nodes.every(node => this.#podsByNode.has(node))) return Number(this.#runId)
      if (this.#host.nowMs() >= deadlineMs)
        throw new ExperimentRunError(
          `the clients, which need \`sh\` and \`sleep\`, did not start within ${formatDuration(timeoutMs)}: ${problem}`,
          `${path}.image`
        )
    }
  }

  /** Finds the replacements of pods that were deleted, until `isFinished`. */
  *trackReplacements(isFinished: () => boolean): Task<boolean> {
    for (; !isFinished(); yield* sleep(this.#host, listEveryMs)) if (this.#isStale) yield* this.#listPods()
    return true
  }

  /** Returns the nodes in turn as `index` grows. */
  nodeAt(index: number): string {
    return this.nodes[index % this.nodes.length] as string
  }

  /**
   * Runs a shell command that is not an operation, in a process of its own. At the timeout, its process group is
   * killed.
   */
  *exec(node: string, script: string, timeoutMs: number): Task<CommandOutput> {
    const { namespace, path } = this.#workload
    const pod = this.#podsByNode.get(node) ?? ''
    const pending = this.#host.exec?.({ node, namespace, pod, container, argv: ['sh', '-c', script], timeoutMs })
    if (pending === undefined) throw new ExperimentRunError('this cluster cannot run commands in pods', path)
    const result = yield* awaitResult(pending, path)
    this.#isStale ||= 'error' in result
    if ('error' in result) return completionOf({ kind: 'unavailable', reason: result.error }, node, timeoutMs)
    return completionOf({ ...result, kind: result.timedOut ? 'timeout' : 'command' }, node, timeoutMs)
  }

  *perform(
    index: number,
    batch: Omit<ClientBatch, 'node' | 'namespace' | 'pod' | 'container' | 'client'>
  ): Task<TimedResponse[]> {
    const [{ namespace, path }, node] = [this.#workload, this.nodeAt(index)]
    const pod = this.#podsByNode.get(node) ?? ''
    const pending = this.#host.perform?.({
      ...batch,
      node,
      namespace,
      pod,
      container,
      client: `${this.#runId}-${index}`
    })
    if (pending === undefined) throw new ExperimentRunError('this cluster cannot run commands in pods', path)
    const { responses, clock: id } = yield* awaitResult(pending, path)
    const last = responses.at(-1) as TimedResponse
    const lagMs = this.#host.nowMs() - last.returnedMs
    if (id !== this.#clock.id || (!this.isClockFixed && lagMs < this.#clock.offsetMs))
      this.#clock = { id, offsetMs: lagMs }
    this.#isStale ||= last.kind === 'unavailable'
    const { offsetMs } = this.#clock
    return responses.map(response => ({
      ...response,
      invokedMs: response.invokedMs + offsetMs,
      returnedMs: response.returnedMs + offsetMs
    }))
  }

  /** Records the running pods, and returns the likely reason if one is missing. */
  *#listPods(): Task<string> {
    this.#isStale = false
    const { namespace } = this.#workload
    const list = yield* this.#api.list({
      ...selectAll('pods'),
      namespace,
      selector: `${workloadClientLabel}=${this.#runId}`
    })
    if (!list.ok) return describeApiError(list.error)
    let problem = `a pod was not created: check the quota and admission policies of the namespace ${namespace}`
    for (const pod of list.value.items) {
      if (pod.status?.containerStatuses?.[0]?.state?.running === undefined) problem = healthOf(pod).text
      else this.#podsByNode.set(pod.spec.nodeName, pod.metadata.name)
    }
    return problem
  }

  #objects(): ApiObject[] {
    const { image, env, namespace, labels, files } = this.#workload
    const matchLabels = { [workloadClientLabel]: this.#runId }
    const metadata = { name: `kabuki-client-${this.#runId}`, namespace, labels: matchLabels }
    const configMap = Object.keys(files).length > 0 && { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: files }
    const mount = configMap && { workingDir: filesFolder, volumeMounts: [{ name: 'files', mountPath: filesFolder }] }
    const nodeSelectorTerms = this.nodes.map(node => ({
      matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }]
    }))
    const spec = {
      affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
      tolerations: [{ operator: 'Exists' }],
      terminationGracePeriodSeconds: 1,
      enableServiceLinks: false, // Client programs mistake variables such as REDIS_PORT for their own settings.
      containers: [
        { name: container, image, imagePullPolicy: 'IfNotPresent', command: ['sh', '-c', idleScript], env, ...mount }
      ],
      ...(configMap && { volumes: [{ name: 'files', configMap: { name: metadata.name, defaultMode: 0o755 } }] })
    }
    const daemonSet = {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata,
      spec: { selector: { matchLabels }, template: { metadata: { labels: { ...labels, ...matchLabels } }, spec } }
    }
    return configMap ? [configMap, daemonSet] : [daemonSet]
  }
}
