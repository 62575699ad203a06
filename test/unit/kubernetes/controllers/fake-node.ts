// A single actor that fakes the scheduler, the kubelets and their heartbeats, using the same API client as the real
// ones. By default, pods become ready immediately. A request that fails because an API server died is retried at the
// next resync.

import { ApiClient, type ApiRef, Informer, indexers, resources } from '../../../../lib/kubernetes/client/index.js'
import { targetNodeOf } from '../../../../lib/kubernetes/controllers/daemon-set/daemon-pod.js'
import type { Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { formatMicroTime, formatTime, objectKey } from '../../../../lib/kubernetes/object/index.js'
import type { Actor, Context, Flow } from '../../../../lib/runtime/actor/index.js'

export interface FakeNodeProtocol {
  /** Sets which nodes are silent. A silent node sends no heartbeats and does not update its pods. */
  silence(names: readonly string[]): void
}

export interface FakeNodeArgs {
  readonly apiservers: readonly ApiRef[]
  readonly nodes: readonly string[]
  /** Pods with this image never become ready. */
  readonly broken?: string
  readonly readyMs?: number
}

interface FakeNodeState {
  readonly client: ApiClient
  readonly args: FakeNodeArgs
  readonly silent: Set<string>
  readonly pods: Informer<Pod>
  counter: number
}

const heartbeatMs = 10_000

export const fakeNode: Actor<FakeNodeProtocol, FakeNodeArgs, FakeNodeState> = {
  name: 'fake-node',
  init(ctx, args) {
    const client = new ApiClient(ctx, { apiservers: args.apiservers })
    const pods = new Informer<Pod>(ctx, client, {
      resource: resources.pods,
      indexers: { node: indexers.node },
      resyncMs: 5_000
    })
    const state: FakeNodeState = { client, args, silent: new Set(), pods, counter: 0 }
    const startSync = (pod: Pod): void => void ctx.run(syncPod(ctx, state, pod))
    pods.addHandler({ add: startSync, update: (_, pod) => startSync(pod) })
    pods.start()
    for (const name of args.nodes) ctx.run(runHeartbeats(ctx, state, name))
    return state
  },
  on: {
    silence(ctx, state, names) {
      state.silent.clear()
      for (const name of names) state.silent.add(name)
      for (const pod of state.pods.store.values()) ctx.run(syncPod(ctx, state, pod))
    }
  }
}

type Ctx = Context<FakeNodeProtocol>

function* runHeartbeats(ctx: Ctx, { client, silent }: FakeNodeState, name: string): Flow<void> {
  const conditions = [
    { type: 'Ready', status: 'True', reason: 'KubeletReady', lastTransitionTime: formatTime(ctx.clusterMs) }
  ]
  yield* client.create(resources.nodes, { metadata: { name }, status: { conditions } })
  yield* client.create(resources.leases, {
    metadata: { namespace: 'kube-node-lease', name },
    spec: { holderIdentity: name }
  })
  for (;;) {
    if (!silent.has(name)) {
      const renewTime = formatMicroTime(ctx.clusterMs)
      yield* client.patch(resources.leases, { namespace: 'kube-node-lease', name }, { spec: { renewTime } })
      const node = yield* client.get(resources.nodes, { name })
      if (
        node.ok &&
        node.value.status?.conditions?.some(({ type, status }) => type === 'Ready' && status !== 'True') === true
      ) {
        yield* client.updateStatus(resources.nodes, { ...node.value, status: { conditions } })
      }
    }
    yield { step: 'sleep', clock: 'cluster', delayMs: heartbeatMs }
  }
}

function* syncPod(ctx: Ctx, state: FakeNodeState, pod: Pod): Flow<void> {
  const { client, args, silent } = state
  const node = pod.spec.nodeName
  if (node === undefined) {
    if (pod.metadata.deletionTimestamp !== undefined) return
    const alive = args.nodes.filter(name => !silent.has(name))
    const requiredNode = targetNodeOf(pod) // A DaemonSet pod is created for a specific node.
    const target =
      requiredNode === undefined ? alive[state.counter++ % alive.length] : alive.find(name => name === requiredNode)
    if (target !== undefined) yield* client.bind(pod.metadata, target)
    return
  }
  if (silent.has(node)) return
  if (pod.metadata.deletionTimestamp !== undefined) {
    yield* client.delete(resources.pods, pod.metadata, { gracePeriodSeconds: 0 })
    return
  }
  if (pod.status?.podIP !== undefined) return
  if (args.readyMs !== undefined) yield { step: 'sleep', clock: 'monotonic', delayMs: args.readyMs }
  const latest = state.pods.store.get(objectKey(pod.metadata))
  if (latest === undefined || latest.status?.podIP !== undefined) return
  const ready = pod.spec.containers[0]?.image === args.broken ? 'False' : 'True'
  const ip = `127.9.${state.counter >> 8}.${state.counter++ & 255}`
  const conditions = [{ type: 'Ready', status: ready, lastTransitionTime: formatTime(ctx.clusterMs) }]
  yield* client.patch(
    resources.pods,
    pod.metadata,
    { status: { phase: 'Running', podIP: ip, podIPs: [{ ip }], conditions } },
    { subresource: 'status' }
  )
}
