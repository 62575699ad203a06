// Tests the controllers for StatefulSets, DaemonSets, Jobs, CronJobs and PodDisruptionBudgets.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const template = (app: string, container: object, spec: object = {}) => ({
  metadata: { labels: { app } },
  spec: { ...spec, terminationGracePeriodSeconds: 1, containers: [{ name: 'main', image: 'busybox', ...container }] }
})

const appendHostnameScript = 'hostname >> /data/names; sleep 100000'
const replicaCount = 2

const statefulSet = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'store' },
  spec: {
    serviceName: 'store',
    replicas: replicaCount,
    selector: { matchLabels: { app: 'store' } },
    template: template('store', {
      command: ['sh', '-c', appendHostnameScript],
      volumeMounts: [{ name: 'data', mountPath: '/data' }]
    }),
    // biome-ignore format: one thought
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } } }]
  }
}

const daemonSet = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'agent' },
  spec: { selector: { matchLabels: { app: 'agent' } }, template: template('agent', { command: ['sleep', '100000'] }) }
}

const jobSpec = (app: string, script: string) => ({
  template: template(app, { command: ['sh', '-c', script] }, { restartPolicy: 'Never' })
})

const indexedJob = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: { name: 'parts' },
  spec: {
    completions: 3,
    parallelism: 3,
    completionMode: 'Indexed',
    ...jobSpec('parts', 'echo part $JOB_COMPLETION_INDEX')
  }
}

const cronJob = {
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name: 'regular' },
  spec: { schedule: '@every 2s', concurrencyPolicy: 'Forbid', jobTemplate: { spec: jobSpec('regular', 'date') } }
}

const budgetObjects = [
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'guarded' },
    spec: {
      replicas: replicaCount,
      selector: { matchLabels: { app: 'guarded' } },
      template: template('guarded', { command: ['sleep', '100000'] })
    }
  },
  {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'guarded' },
    spec: { minAvailable: replicaCount, selector: { matchLabels: { app: 'guarded' } } }
  },
  {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'parts' },
    spec: { maxUnavailable: 1, selector: { matchLabels: { app: 'parts' } } }
  }
]

export const workloadControllers: WorkloadScenario = {
  name: 'workload-controllers',
  title: 'StatefulSets, DaemonSets, Jobs, CronJobs and PodDisruptionBudgets are reconciled',
  async run(t, { kubectl, apply, cluster, namespace }) {
    await apply(statefulSet, daemonSet, indexedJob, cronJob, ...budgetObjects)
    const wait = (resource: string, path: string) => kubectl('wait', resource, `--for=jsonpath=${path}`)
    await Promise.all([
      wait('sts/store', `{.status.availableReplicas}=${replicaCount}`),
      kubectl('rollout', 'status', 'ds/agent'),
      wait('job/parts', '{.status.completedIndexes}=0-2'),
      kubectl('wait', 'cronjob/regular', '--for=jsonpath={.status.lastSuccessfulTime}'),
      wait('pdb/guarded', `{.status.currentHealthy}=${replicaCount}`),
      wait('pdb/parts', '{.status.conditions[0].message}=jobs.batch does not implement the scale subresource')
    ])
    // The disruption budget allows no eviction until the Deployment has one more replica.
    const evict = async (): Promise<string> => {
      const name = await kubectl('get', 'pods', '-l', 'app=guarded', '-o', 'jsonpath={.items[0].metadata.name}')
      const file = join(cluster.dataDir, `${name}.json`)
      writeFileSync(file, JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } }))
      const { stderr } = await cluster.kubectl(
        'create',
        '--raw',
        `/api/v1/namespaces/${namespace}/pods/${name}/eviction`,
        '-f',
        file
      )
      return stderr
    }
    t.match(await evict(), /disruption budget/)
    await kubectl('scale', 'deploy/guarded', `--replicas=${replicaCount + 1}`)
    await wait('pdb/guarded', '{.status.disruptionsAllowed}=1')
    t.equal(await evict(), '')
    // The StatefulSet's data must survive a rolling update.
    await kubectl('set', 'env', 'sts/store', 'ROUND=2')
    await kubectl('rollout', 'status', 'sts/store')
    const names = async () => (await kubectl('exec', 'store-0', '--', 'cat', '/data/names')).trim().split('\n')
    t.strictSame(
      await until('the new pod has appended to the file', async () =>
        (await names()).length > 1 ? names() : undefined
      ),
      ['store-0', 'store-0']
    )
    t.equal(
      await kubectl(
        'get',
        'controllerrevisions',
        '-l',
        'app=store',
        '--sort-by=.revision',
        '-o',
        'jsonpath={.items[*].revision}'
      ),
      '1 2'
    )
  }
}
