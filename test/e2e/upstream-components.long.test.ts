// Runs upstream's kube-scheduler and kube-controller-manager in place of kabuki's. They connect over loopback and are
// started as docs/reference/machines.md describes.

import { spawn, spawnSync } from 'node:child_process'
import * as path from 'node:path'
import t, { type Test } from 'tap'
import { startCluster } from '../../lib/index.js'
import { skipUnlessLong } from '../support/long.js'
import { portStart, until } from './cli-cluster-harness.js'

const missing = ['kube-scheduler', 'kube-controller-manager'].find(
  program => spawnSync(program, ['--version']).status !== 0
)
const skip = skipUnlessLong || (missing !== undefined && `${missing} is not on the PATH`)
const waitTimeoutMs = 120_000

/**
 * Starts the program and returns a function that reads its log so far. `--secure-port=0` stops it from listening on any
 * port.
 */
function startComponent(t: Test, program: string, flags: readonly string[]): () => string {
  const child = spawn(program, [...flags, '--secure-port=0'], { stdio: ['ignore', 'ignore', 'pipe'] })
  t.teardown(() => void child.kill('SIGKILL'))
  let log = ''
  child.stderr.setEncoding('utf8').on('data', text => {
    log += text
  })
  return () => log
}

t.test(
  'the upstream scheduler and controller-manager become leaders with their own credentials, and roll out a Deployment',
  { skip, timeout: 3 * waitTimeoutMs },
  async t => {
    const cluster = await startCluster({ schedulers: 0, controllerManagers: 0, port: portStart })
    t.teardown(() => cluster.stop())
    const { client } = cluster
    const file = (name: string): string => path.join(cluster.dataDir, name)
    const leaseNames = async (): Promise<string[]> =>
      (await client.list('coordination.k8s.io/v1', 'Lease'))
        .filter(({ metadata }) => metadata.namespace === 'kube-system')
        .map(({ metadata }) => metadata.name ?? '')
    t.strictSame(await leaseNames(), [], 'kabuki holds no Lease')
    const logs = [
      startComponent(t, 'kube-scheduler', [`--kubeconfig=${file('scheduler.conf')}`]),
      startComponent(t, 'kube-controller-manager', [
        `--kubeconfig=${file('controller-manager.conf')}`,
        '--use-service-account-credentials',
        '--controllers=*,bootstrapsigner,tokencleaner',
        `--root-ca-file=${file('pki/ca.crt')}`,
        `--cluster-signing-cert-file=${file('pki/ca.crt')}`,
        `--cluster-signing-key-file=${file('pki/ca.key')}`,
        `--service-account-private-key-file=${file('pki/sa.key')}`,
        // Without this flag, the controller-manager would create a folder under /usr.
        `--flex-volume-plugin-dir=${file('flex')}`
      ])
    ]
    const labels = { app: 'web' }
    const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'nginx' }] } }
    const web = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'web' },
      spec: { replicas: 2, selector: { matchLabels: labels }, template }
    }
    await client.create(web)
    await until(
      'two pods are ready',
      async () => ((await client.read(web)) as any).status.readyReplicas === 2,
      waitTimeoutMs
    )
    t.strictSame(await leaseNames(), ['kube-controller-manager', 'kube-scheduler'])
    await client.delete(web)
    await until('its pods are collected', async () => (await client.list('v1', 'Pod')).length === 0, waitTimeoutMs)
    for (const log of logs) t.notMatch(log(), /forbidden|Unauthorized/i)
  }
)

t.test('options for a disabled component are rejected', { skip }, async t => {
  await t.rejects(
    startCluster({ controllerManagers: 0, zones: ['a'] }),
    /--zones configures .* --controller-managers 0/
  )
  await t.rejects(startCluster({ controllerManagers: 0, controllers: [] }), /--controllers configures/)
  await t.rejects(
    startCluster({ schedulers: 0, schedulerPlugins: [{ name: 'p', url: 'file:///p.js' } as any] }),
    /schedulers: 0/
  )
})
