// Tests the user-visible behavior of Jobs and CronJobs.

import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import { isJobFinished } from '../../../../lib/kubernetes/controllers/job/classify-and-count-pods.js'
import type { Event, Job, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { ControllerTestCluster } from './fixture-cluster.js'
import { killRandomThreads } from './thread-killer.js'

t.test('a resumed Job records one Resumed event, even if the watch of Jobs lags', async t => {
  const cluster = new ControllerTestCluster({ seed: 3 })
  const jobRef = { namespace: 'default', name: 'once' }
  const labels = { job: 'once' }
  const spec = {
    suspend: true,
    parallelism: 1,
    completions: 1,
    backoffLimit: 6,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'busybox' }] } }
  }
  cluster.call(client => client.create(resources.jobs, { metadata: jobRef, spec }))
  const suspension = (): string | undefined =>
    cluster.all<Job>(resources.jobs)[0]?.status?.conditions?.find(({ type }) => type === 'Suspended')?.status
  cluster.until('the Job is suspended', () => suspension() === 'True')
  cluster.history.lag = { collection: 'batch/jobs', ms: 300 }
  cluster.call(client => client.patch(resources.jobs, jobRef, { spec: { suspend: false } }))
  cluster.until('the Job is resumed', () => suspension() === 'False')
  cluster.world.run(cluster.world.nowMs + 5000)
  const events = cluster
    .all<Event>(resources.events)
    .filter(({ message }) => /^Job (suspended|resumed)$/.test(message ?? ''))
  t.strictSame(
    events.map(({ reason, count }) => `${reason} ${count}`),
    ['Suspended 1', 'Resumed 1']
  )
})

t.test(
  'a CronJob with the Forbid policy creates no duplicate or overlapping Jobs while control plane threads are killed',
  async t => {
    for (let seed = 300; seed < 304; seed++) {
      const cluster = new ControllerTestCluster({ seed, managers: 2 })
      const { world, history } = cluster
      const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'busybox' }] } }
      const spec = {
        schedule: '* * * * *',
        concurrencyPolicy: 'Forbid',
        successfulJobsHistoryLimit: 2,
        failedJobsHistoryLimit: 1,
        jobTemplate: { spec: { parallelism: 1, completions: 1, backoffLimit: 6, template } }
      }
      cluster.call(client =>
        client.create(resources.cronJobs, { metadata: { namespace: 'default', name: 'tick' }, spec })
      )
      const running = (): Pod[] => cluster.all<Pod>(resources.pods).filter(({ status }) => status?.phase === 'Running')
      const completePod = (pod: Pod): void => {
        cluster.call(client =>
          client.patch(resources.pods, pod.metadata, { status: { phase: 'Succeeded' } }, { subresource: 'status' })
        )
      }
      killRandomThreads(cluster, 25, () => {
        for (const pod of running()) if (world.random() < 0.6) completePod(pod)
      })
      // Replay the history to check that each Job was created once, and only when all earlier Jobs had finished.
      const unfinished = new Set<string>()
      const created: string[] = []
      for (const { collection, type, object } of history.events) {
        if (collection !== 'batch/jobs') continue
        const { name = '' } = object.metadata
        if (type === 'ADDED') {
          t.strictSame([...unfinished], [], `seed ${seed}: no other Job is active when ${name} is created`)
          t.notOk(created.includes(name), `seed ${seed}: ${name} is created only once`)
          created.push(name)
          unfinished.add(name)
        }
        if (type === 'DELETED' || isJobFinished(object as unknown as Job)) unfinished.delete(name)
      }
      t.ok(created.length > 3, `seed ${seed}: more than three Jobs were created (actual: ${created.length})`)
      cluster.until(
        `seed ${seed}: the CronJob creates another Job and retains two finished ones`,
        () => {
          for (const pod of running()) completePod(pod)
          const jobs = cluster.all<Job>(resources.jobs)
          return !created.includes(jobs.at(-1)?.metadata.name ?? '') && jobs.filter(isJobFinished).length === 2
        },
        300_000
      )
    }
  }
)
