// Scenarios that each measure one duration, in seconds. They read it from the cluster's own timestamps, so nothing has
// to watch while the time passes.

/** A cluster on either host. `pass` lets time pass in the way that is being tested. */
export interface TestCluster {
  request(method: string, path: string, body?: object): Promise<any>
  inject(fault: object): Promise<unknown>
  pass(seconds: number): Promise<void>
}

export interface Scenario {
  readonly name: string
  readonly cluster: object
  /** The duration varies by less than this between any two correct runs, whatever their seeds and phases. */
  readonly spreadS: number
  /** It is false if a race on threads could change the duration by more than the spread. */
  readonly runsOnThreads: boolean
  /** Whether the duration depends on the monotonic clock, and so is wrong if only the time of day moves. */
  readonly needsAllClocks: boolean
  measure(cluster: TestCluster): Promise<number>
}

const pods = '/api/v1/namespaces/default/pods'
const replicaSets = '/apis/apps/v1/namespaces/default/replicasets'
const quotas = '/api/v1/namespaces/default/resourcequotas'
const batch = '/apis/batch/v1/namespaces/default'
const schedulerLease = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-scheduler'
const containers = [{ name: 'web', image: 'nginx' }]
const labels = { app: 'web' }
/** An advance of this length may move only the time of day, once the cluster is healthy and idle. */
const longS = 400

const secondsOf = (time: string): number => Date.parse(time) / 1000
const creationOf = ({ metadata }): number => secondsOf(metadata.creationTimestamp)
const replicaSetOf = (replicas: number) => ({
  metadata: { name: 'web' },
  spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
})

export const scenarios: readonly Scenario[] = [
  {
    name: 'a pod is evicted after its dead node is tainted',
    cluster: { nodes: 2, stores: 1 },
    spreadS: 2,
    runsOnThreads: true,
    needsAllClocks: false,
    async measure({ request, inject, pass }) {
      await request('POST', pods, { metadata: { name: 'web' }, spec: { nodeName: 'worker-1', containers } })
      await pass(5)
      await inject({ action: 'kill', targets: ['worker-1'], stayDown: true })
      await pass(longS)
      const { spec } = await request('GET', '/api/v1/nodes/worker-1')
      const { metadata } = await request('GET', `${pods}/web`)
      const taint = spec.taints.find(({ effect }) => effect === 'NoExecute')
      return secondsOf(metadata.deletionTimestamp) - metadata.deletionGracePeriodSeconds - secondsOf(taint.timeAdded)
    }
  },
  {
    name: 'a standby takes over after the last renewal of a paused scheduler',
    cluster: { nodes: 0, stores: 1, schedulers: 2 },
    spreadS: 9,
    runsOnThreads: true,
    needsAllClocks: true,
    async measure({ request, inject, pass }) {
      await pass(5)
      await inject({ action: 'pause', targets: ['scheduler:leader'], forMs: 3_600_000 })
      const before = await request('GET', schedulerLease)
      await pass(60)
      const after = await request('GET', schedulerLease)
      return secondsOf(after.spec.acquireTime) - secondsOf(before.spec.renewTime)
    }
  },
  {
    name: 'a ReplicaSet creates 200 pods within its rate limit',
    cluster: { nodes: 0, stores: 1 },
    spreadS: 2,
    runsOnThreads: true,
    needsAllClocks: true,
    async measure({ request, pass }) {
      await request('POST', replicaSets, replicaSetOf(200))
      await pass(longS)
      const createdS = (await request('GET', pods)).items.map(creationOf)
      return createdS.length < 200 ? Number.POSITIVE_INFINITY : Math.max(...createdS) - Math.min(...createdS)
    }
  },
  {
    name: 'the Job of a CronJob fails at its deadline, long after the cluster became idle',
    cluster: { nodes: 0, stores: 1 },
    spreadS: 3,
    runsOnThreads: true,
    needsAllClocks: false,
    async measure({ request, pass }) {
      const marker = await request('POST', '/api/v1/namespaces/default/configmaps', { metadata: { name: 'now' } })
      const dueS = 60 * Math.ceil(creationOf(marker) / 60) + 180
      const schedule = `${new Date(dueS * 1000).getUTCMinutes()} * * * *`
      const job = { activeDeadlineSeconds: 90, template: { spec: { restartPolicy: 'Never', containers } } }
      const spec = { schedule, timeZone: 'Etc/UTC', jobTemplate: { spec: job } }
      await request('POST', `${batch}/cronjobs`, { metadata: { name: 'late' }, spec })
      await pass(longS)
      const [{ status }] = (await request('GET', `${batch}/jobs`)).items
      return secondsOf(status.conditions.find(({ type }) => type === 'Failed').lastTransitionTime) - dueS
    }
  },
  {
    name: 'a ReplicaSet retries after a back-off of minutes',
    cluster: { nodes: 0, stores: 1 },
    spreadS: 2,
    runsOnThreads: false,
    needsAllClocks: true,
    async measure({ request, pass }) {
      await request('POST', quotas, { metadata: { name: 'none' }, spec: { hard: { pods: '0' } } })
      await pass(5)
      const replicaSet = await request('POST', replicaSets, replicaSetOf(1))
      await pass(180)
      await request('DELETE', `${quotas}/none`)
      await pass(longS)
      const [pod] = (await request('GET', pods)).items
      return pod === undefined ? Number.POSITIVE_INFINITY : creationOf(pod) - creationOf(replicaSet)
    }
  }
]
