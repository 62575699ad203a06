// Tests what `kabuki why` says about the runs that a CronJob has missed.

import t from 'tap'
import { addDeadWebhook } from '../../../simulation/simulated-cluster.js'
import { batch, templateOf, WorkloadCluster } from './workload-cluster.js'

function createCronJob(cluster, name, spec = {}, annotations = {}) {
  const jobTemplate = { spec: { template: templateOf(name, annotations, { restartPolicy: 'Never' }) } }
  cluster.request('POST', `${batch}/cronjobs`, {
    metadata: { name },
    spec: { schedule: '* * * * *', jobTemplate, ...spec }
  })
}

const stepsOf = (cluster, name) => cluster.steps(`cronjob/${name}`).map(text => text.replace(/\d\d:\d\d:\d\d/g, 'TIME'))

t.test('a missed run names what kept it from starting', async t => {
  const cluster = new WorkloadCluster({ nodes: 1 })
  createCronJob(cluster, 'punctual')
  createCronJob(cluster, 'forbid', { concurrencyPolicy: 'Forbid' }, { 'kabuki.dev/run-seconds': 'never' })
  createCronJob(cluster, 'paused', { suspend: true, startingDeadlineSeconds: 5 })
  createCronJob(cluster, 'moved', { schedule: '0 12 * * *' })
  cluster.wait(200)
  cluster.patch(`${batch}/cronjobs/moved`, { spec: { schedule: '* * * * *' } })
  cluster.patch(`${batch}/cronjobs/paused`, { spec: { suspend: false } }, 60)
  t.strictSame(stepsOf(cluster, 'punctual'), ['You created the CronJob.'])
  t.notMatch(stepsOf(cluster, 'moved').join(), 'missed', 'a new schedule does not apply to the past')
  t.equal(
    stepsOf(cluster, 'forbid').at(-1),
    'cronjob-controller missed the run of the CronJob that was due at TIME, because Job forbid-* was still active under the concurrencyPolicy Forbid, and only the latest run is started.'
  )
  t.equal(
    stepsOf(cluster, 'paused').at(-1),
    'cronjob-controller missed the runs of the CronJob that were due from TIME to TIME, because it was suspended, and its startingDeadlineSeconds of 5 had passed.'
  )
  addDeadWebhook(cluster, ['jobs'])
  cluster.wait(120)
  t.match(
    stepsOf(cluster, 'punctual').at(-1),
    /missed the run .* because it could not create a Job for it \(.*dead.example.com/
  )
})

for (const [action, component] of [
  ['pause', 'cronjob-controller'],
  ['kill', 'controller-manager'],
  ['kill', 'apiserver']
]) {
  t.test(`runs that are missed after a ${action} of ${component} lead to that fault`, async t => {
    const cluster = new WorkloadCluster({ nodes: 1 })
    createCronJob(cluster, 'backup')
    createCronJob(cluster, 'forbid', { concurrencyPolicy: 'Forbid' }, { 'kabuki.dev/run-seconds': 'never' })
    cluster.wait(70)
    cluster.inject(action, `control-0/${component}`, { forMs: 200_000, id: 'outage' })
    cluster.wait(240)
    t.equal(
      stepsOf(cluster, 'backup').at(-1),
      'cronjob-controller missed the runs of the CronJob that were due from TIME to TIME, because it did not get to the CronJob until TIME, and only the latest run is started.'
    )
    t.strictSame(cluster.why('cronjob/backup').faults, ['outage'])
    t.strictSame(cluster.why('cronjob/forbid').faults, [], 'runs that were forbidden anyway do not')
  })
}
