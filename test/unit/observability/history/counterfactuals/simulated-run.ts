// Runs the experiment in the simulator. It asks just after each change, and again at the end.

import { ApiClient, Informer, resources } from '../../../../../lib/kubernetes/client/index.js'
import { conditionOf, inDefault } from '../../../../simulation/simulated-cluster.js'
import { ExplainedCluster } from '../explained-cluster.js'
import { lastChangesOf, runSeconds } from './judge.js'
import { Observer, watchedKinds } from './observer.js'
import { podCount, workloads } from './workloads.js'

/** Several controllers record the consequences of one change. */
const askDelayMs = 200

const clusterMsOf = ({ world }): number => Math.ceil(world.cluster.readAt(world.timeline.nowUs))

function createWorkloads(cluster): void {
  for (const object of workloads) {
    const prefix = object.apiVersion === 'v1' ? '/api/v1' : `/apis/${object.apiVersion}`
    cluster.request('POST', `${prefix}/namespaces/default/${object.kind.toLowerCase()}s`, object)
  }
  const isReady = pod => conditionOf(pod, 'Ready') === 'True'
  cluster.until('all pods are ready', () => cluster.get(`${inDefault}/pods`).items.filter(isReady).length === podCount)
}

function observe(cluster): Observer {
  const observer = new Observer()
  const apiservers = cluster.components.flatMap(({ actor, address }) => (actor === 'apiserver' ? [address] : []))
  cluster.world.client.run(function* (ctx) {
    const client = new ApiClient(ctx, { apiservers: apiservers.reverse(), skipsBackOff: true })
    for (const { kind, plural, namespace } of watchedKinds) {
      const informer = new Informer(ctx, client, { resource: resources[plural], namespace })
      const see = (object, isRemoved = false) => observer.see(kind, object, isRemoved, clusterMsOf(cluster))
      informer.addHandler({ add: see, update: (_, object) => see(object), delete: object => see(object, true) })
      informer.start()
    }
    yield* []
  })
  return observer
}

export const simulatedRunOf =
  (seed: number, options: object) =>
  async (faults, { asks }) => {
    const cluster = new ExplainedCluster(options, seed)
    createWorkloads(cluster)
    const observer = observe(cluster)
    cluster.wait(5)
    for (let second = 0; second < runSeconds; second++) {
      const leaders = cluster.components.filter(
        ({ actor, isLeader, state }) => actor === 'store' && isLeader && state === 'running'
      )
      observer.seeStoreLeader(leaders.length === 1 ? leaders[0]?.address : undefined, clusterMsOf(cluster))
      for (const { fault } of faults.filter(({ atSeconds }) => atSeconds === second)) {
        const injection = cluster.host.inject(fault)
        cluster.world.runUntil(() => injection.done, cluster.world.nowMs + 60_000)
        if (injection.error?.startsWith('cannot list the pods')) return undefined
        if (injection.error !== undefined) throw new Error(`seed ${seed}: ${injection.error}`)
      }
      cluster.wait(1)
    }
    const { changes } = observer
    if (!asks) return { changes }
    const atChange = [...changes].map(([change, { target, timeMs }]) => {
      const at = new Date(Math.min(timeMs + askDelayMs, clusterMsOf(cluster))).toISOString()
      return { when: 'at once', change, answer: cluster.why(target, 'default', { at }) }
    })
    const atEnd = lastChangesOf(changes).map(([target, change]) => ({
      when: 'at the end',
      change,
      answer: cluster.why(target)
    }))
    return { changes, answers: [...atChange, ...atEnd] }
  }
