// Scrapes a real cluster as Prometheus would, with the configuration that `kabuki scrape-config` prints, while faults
// are injected.

import { readFileSync } from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import t from 'tap'
import { parse } from 'yaml'
import { TestCluster, until } from './cli-cluster-harness.js'
import { reservePorts } from './host-ports.js'

const firstPort = reservePorts(9)
const cluster = await TestCluster.up({ args: ['--nodes', '1', '--metrics-port', String(firstPort)] })
t.teardown(async () => {
  await cluster.end()
  cluster.remove()
})
const jobs = parse(await cluster.kabukiOk('scrape-config')).scrape_configs

/** Resolves to the status and the body, or to the code of the error. */
function get(
  jobName: string,
  machine = 'control-0',
  { path = '/metrics', isAnonymous = false, headers = {} } = {}
): Promise<string> {
  const { scheme = 'http', tls_config: files, static_configs: configs } = jobs.find(job => job.job_name === jobName)
  const [endpoint] = configs.find(({ labels }) => labels.instance === machine).targets
  const client = files && !isAnonymous && { cert: readFileSync(files.cert_file), key: readFileSync(files.key_file) }
  const tls = files && { ca: readFileSync(files.ca_file), servername: files.server_name, ...client }
  return new Promise(resolve => {
    const request = (files ? https : http).get(
      `${scheme}://${endpoint}${path}`,
      { ...tls, headers, agent: false },
      async response => resolve(`${response.statusCode}\n${Buffer.concat(await response.toArray().catch(() => []))}`)
    )
    request.on('error', (error: NodeJS.ErrnoException) => resolve(String(error.code)))
  })
}

const scrapeUntil = (job: string, machine: string, pattern: RegExp): Promise<boolean> =>
  until(`${job} on ${machine} matches ${pattern}`, async () => pattern.test(await get(job, machine)))
const valueIn = (text: string, series: string): number =>
  Number(
    text
      .split('\n')
      .find(line => line.startsWith(`${series} `))
      ?.slice(series.length)
  )

t.test('every printed target can be scraped', async t => {
  const targets = jobs.flatMap(job => job.static_configs.map(({ labels }) => [job.job_name, labels.instance]))
  t.equal(
    targets.map(target => target.join('@')).join(' '),
    'etcd@control-0 etcd@control-1 etcd@control-2 apiserver@control-0 kube-controller-manager@control-0 kube-scheduler@control-0 kubelet@worker-1 kube-proxy@worker-1'
  )
  for (const [job, machine] of targets)
    await t.resolves(scrapeUntil(job, machine, /^200\n# HELP/), `${job} on ${machine}`)
  t.match(await get('apiserver'), /^apiserver_client_certificate_expiration_seconds_count [1-9]/m)
})

t.test('the scheduler and the controller manager let the API server decide who reads their metrics', async t => {
  await cluster.kubectlOk('create', 'serviceaccount', 'reader')
  await cluster.kubectlOk(
    'create',
    'clusterrolebinding',
    'reader',
    '--clusterrole=system:monitoring',
    '--serviceaccount=default:reader'
  )
  const token = (await cluster.kubectlOk('create', 'token', 'reader')).trim()
  for (const job of ['kube-scheduler', 'kube-controller-manager']) {
    const getAs = (bearer: string) =>
      get(job, 'control-0', { isAnonymous: true, headers: { authorization: `Bearer ${bearer}` } })
    t.match(await get(job, 'control-0', { isAnonymous: true }), /^403/)
    t.equal(await get(job, 'control-0', { isAnonymous: true, path: '/healthz' }), '200\nok')
    for (const path of ['/livez', '/readyz'])
      t.match(await get(job, 'control-0', { isAnonymous: true, path }), job === 'kube-scheduler' ? /^200/ : /^404/)
    t.match(await getAs('wrong'), /^401/)
    await t.resolves(
      until('the token is accepted', async () =>
        (await getAs(token)).includes(`leader_election_master_status{name="${job}"} 1`)
      )
    )
  }
})

t.test('a Deployment shows in the work queues and in the scheduling attempts', async t => {
  await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx')
  await t.resolves(
    scrapeUntil('kube-scheduler', 'control-0', /^scheduler_schedule_attempts_total\{.*result="scheduled"\} 1$/m)
  )
  await t.resolves(
    scrapeUntil(
      'kube-controller-manager',
      'control-0',
      /^workqueue_work_duration_seconds_count\{name="replicaset"\} [1-9]/m
    )
  )
})

t.test('a slow disk shows in the durations of syncs', async t => {
  const slowSyncs = async (): Promise<number> => {
    const text = await get('etcd', 'control-2')
    return (
      valueIn(text, 'etcd_disk_wal_fsync_duration_seconds_count') -
      valueIn(text, 'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.128"}')
    )
  }
  const before = await slowSyncs()
  await cluster.kabukiOk('chaos', 'slow-disk', 'control-2/store', '--by', '150ms')
  await t.resolves(until('two more syncs were slow', async () => (await slowSyncs()) >= before + 2))
  await cluster.kabukiOk('chaos', 'heal', '--all')
})

t.test('a member that is cut off or dead cannot be scraped until the fault ends', async t => {
  for (const fault of [
    ['cut', 'control-2'],
    ['kill', 'control-2/store', '--stay-down']
  ]) {
    await cluster.kabukiOk('chaos', ...fault)
    await t.resolves(scrapeUntil('etcd', 'control-2', /^E(CONNRESET|CONNREFUSED|PIPE)$/), fault.join(' '))
    t.match(await get('etcd', 'control-1'), /^200/)
    await cluster.kabukiOk('chaos', 'heal', '--all')
    await t.resolves(scrapeUntil('etcd', 'control-2', /^etcd_server_has_leader 1$/m))
  }
})
