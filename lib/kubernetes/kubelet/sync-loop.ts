// The kubelet's main loop. It recovers the containers that an earlier incarnation left running, passes the node's pods
// from the API to the pod workers, and relists containers periodically. It also publishes whether the kubelet is ready.

import { type Context, type Flow, type FlowHandle, sleep } from '../../runtime/actor/index.js'
import { type ApiClient, type EventRecorder, Informer, resources } from '../client/index.js'
import type { Node, Pod } from '../kinds/index.js'
import type { ContainerReport, ContainerRuntime } from './container-runtime-interface.js'
import type { Evictor } from './eviction/evictor.js'
import { type RuntimeHealth, relistIntervalMs } from './node/runtime-health.js'
import type { NodeRuntimes } from './node/runtime-selection.js'
import type { KubeletPlugins } from './plugins/kubelet-plugins.js'
import type { RuntimeMonitor } from './pods/runtime-monitor.js'
import type { PodWorkers } from './pods/workers.js'

interface SyncLoopDependencies {
  readonly ctx: Context<unknown>
  readonly client: ApiClient
  readonly recorder: EventRecorder
  readonly pool: string | undefined
  readonly node: string
  readonly nodeCache: Informer<Node>
  readonly workers: PodWorkers
  readonly runtimes: NodeRuntimes
  readonly runtimeMonitor: RuntimeMonitor
  readonly runtimeHealth: RuntimeHealth
  readonly evictor: Evictor
  readonly plugins: KubeletPlugins | undefined
}

const recoverRetryMs = { min: 20, max: 1_000 }
/** Upstream's kubelet begins to watch its pods about a second after its start, when its Node is usually Ready again. */
const registrationWaitMsMax = 1_000

export class SyncLoop {
  readonly #dependencies: SyncLoopDependencies
  #isNodeRegistered = false
  #registrationWait: FlowHandle | undefined
  #isSynced = false
  #publishedPodCount = 0

  constructor(dependencies: SyncLoopDependencies) {
    this.#dependencies = dependencies
  }

  /** Whether the pod workers have received the initial list of the node's pods. */
  get isSynced(): boolean {
    return this.#isSynced
  }

  handleNodeRegistered(): void {
    this.#isNodeRegistered = true
    this.#publishFacts()
    if (this.#registrationWait?.done !== false) return
    this.#registrationWait.cancel()
    this.#watchPods()
  }

  *run(): Flow<void> {
    const { ctx, workers, runtimes, runtimeMonitor, evictor, plugins } = this.#dependencies
    for (const runtime of runtimes.all) yield* this.#recover(runtime)
    if (plugins !== undefined) yield* plugins.start()
    if (this.#isNodeRegistered) this.#watchPods()
    else this.#registrationWait = ctx.run(this.#watchPodsLater())
    if (runtimes.defaultRuntime.capabilities.programs) evictor.start()
    for (;;) {
      yield* sleep('monotonic', relistIntervalMs)
      if (workers.size !== this.#publishedPodCount) this.#publishFacts()
      runtimeMonitor.checkAll()
    }
  }

  *#recover(runtime: ContainerRuntime): Flow<void> {
    for (let retryMs = recoverRetryMs.min; ; retryMs = Math.min(2 * retryMs, recoverRetryMs.max)) {
      if ((yield* runtime.recover()) && !this.#dependencies.runtimeHealth.hasOutage) return
      yield* sleep('monotonic', retryMs)
    }
  }

  *#watchPodsLater(): Flow<void> {
    yield* sleep('monotonic', registrationWaitMsMax)
    this.#watchPods()
  }

  #watchPods(): void {
    const { ctx, client, node, nodeCache, workers, runtimes, plugins } = this.#dependencies
    const informer = new Informer<Pod>(ctx, client, {
      resource: resources.pods,
      fieldSelector: `spec.nodeName=${node}`
    })
    const initialPods: Pod[] = []
    informer.addHandler({
      add: (pod, isInitial) => (isInitial ? void initialPods.push(pod) : workers.add(pod)),
      update: (old, pod) => (old === pod ? undefined : workers.add(pod)),
      delete: pod => workers.delete(pod)
    })
    informer.whenSynced(() => {
      workers.takeOver(initialPods.splice(0))
      // Pods that were deleted while the kubelet was down may have left containers, volumes and devices behind.
      for (const orphan of runtimes.removeOrphans(workers.uids())) this.#reportOrphan(orphan)
      plugins?.retainPods(workers.uids())
      this.#isSynced = true
      this.#publishFacts()
    })
    // Admission needs the Node.
    nodeCache.whenSynced(() => informer.start())
  }

  #reportOrphan({ config, phase }: ContainerReport): void {
    if (phase !== 'running') return
    const { namespace, name, uid } = config.pod
    const fieldPath = `spec.${config.init ? 'initContainers' : 'containers'}{${config.name}}`
    const reference = { apiVersion: 'v1', kind: 'Pod', namespace, name, uid, fieldPath }
    this.#dependencies.recorder.event(reference, 'Normal', 'Killing', `Stopping container ${config.name}`)
  }

  #publishFacts(): void {
    const { ctx, workers, runtimes, pool } = this.#dependencies
    this.#publishedPodCount = workers.size
    ctx.show({
      ready: this.#isNodeRegistered && this.#isSynced,
      pods: workers.size,
      runtime: runtimes.defaultRuntime.name,
      ...(pool !== undefined && { pool })
    })
  }
}
