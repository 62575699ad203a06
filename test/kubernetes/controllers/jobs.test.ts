// Jobs as their users see them.

import t from 'tap'
import { resources } from '../../../lib/kubernetes/client/index.js'
import { isJobFinished } from '../../../lib/kubernetes/controllers/job/job-look.js'
import type { Event, Job, Pod } from '../../../lib/kubernetes/kinds/index.js'
import { Cluster } from './cluster.js'
import { unrest } from './thread-killer.js'

t.test('a Job that goes on says so once, however late its changes are seen', async t => {
  const cluster = new Cluster({ seed: 3 })
  const at = { namespace: 'default', name: 'once' }
  const labels = { job: 'once' }
  const spec = {
    suspend: true,
    parallelism: 1,
    completions: 1,
    backoffLimit: 6,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'busybox' }] } }
  }
  cluster.call(client => client.create(resources.jobs, { metadata: at, spec }))
  const suspension = (): string | undefined =>
    cluster.all<Job>(resources.jobs)[0]?.status?.conditions?.find(({ type }) => type === 'Suspended')?.status
  cluster.until('suspended', () => suspension() === 'True')
  cluster.history.lag = { collection: 'batch/jobs', ms: 300 }
  cluster.call(client => client.patch(resources.jobs, at, { spec: { suspend: false } }))
  cluster.until('it goes on', () => suspension() === 'False')
  cluster.world.run(cluster.world.nowMs + 5000)
  const told = cluster.all<Event>(resources.events).filter(({ message }) => /^Job (suspended|resumed)$/.test(message ?? ''))
  t.strictSame(
    told.map(({ reason, count }) => `${reason} ${count}`),
    ['Suspended 1', 'Resumed 1']
  )
})

t.test('a CronJob makes one Job for each time, and none beside another, whatever dies', async t => {
  for (let seed = 300; seed < 304; seed++) {
    const cluster = new Cluster({ seed, managers: 2 })
    const { world, history } = cluster
    const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'busybox' }] } }
    const spec = {
      schedule: '* * * * *',
      concurrencyPolicy: 'Forbid',
      successfulJobsHistoryLimit: 2,
      failedJobsHistoryLimit: 1,
      jobTemplate: { spec: { parallelism: 1, completions: 1, backoffLimit: 6, template } }
    }
    cluster.call(client => client.create(resources.cronJobs, { metadata: { namespace: 'default', name: 'tick' }, spec }))
    const running = (): Pod[] => cluster.all<Pod>(resources.pods).filter(({ status }) => status?.phase === 'Running')
    const end = (pod: Pod): void => {
      cluster.call(client => client.patch(resources.pods, pod.metadata, { status: { phase: 'Succeeded' } }, { subresource: 'status' }))
    }
    unrest(cluster, 25, () => {
      for (const pod of running()) if (world.random() < 0.6) end(pod)
    })
    // Each that was made, while which others were not over.
    const open = new Set<string>()
    const made: string[] = []
    for (const { collection, type, object } of history.events) {
      if (collection !== 'batch/jobs') continue
      const { name = '' } = object.metadata
      if (type === 'ADDED') {
        t.strictSame([...open], [], `seed ${seed}: ${name} is alone`)
        t.notOk(made.includes(name), `seed ${seed}: ${name} is made once`)
        made.push(name)
        open.add(name)
      }
      if (type === 'DELETED' || isJobFinished(object as unknown as Job)) open.delete(name)
    }
    t.ok(made.length > 3, `seed ${seed}: ${made.length} were made`)
    cluster.until(
      `seed ${seed}: it goes on, and keeps two`,
      () => {
        for (const pod of running()) end(pod)
        const jobs = cluster.all<Job>(resources.jobs)
        return !made.includes(jobs.at(-1)?.metadata.name ?? '') && jobs.filter(isJobFinished).length === 2
      },
      300_000
    )
  }
})
