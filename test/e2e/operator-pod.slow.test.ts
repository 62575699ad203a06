// Tests the Pod and the variables that a program gets from its Deployment, under `cluster.run` and `kabuki explore`.

import { execFile } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import t from 'tap'
import { canIsolate, type Program, startCluster } from '../../lib/testing/index.js'
import { skipUnlessLong as skip } from '../support/long.js'
import { testdir } from '../support/testdir.js'
import {
  binding,
  deployment,
  documents,
  fromField,
  kubebuilderConfig,
  object,
  role
} from '../unit/testing/operator-project-fixture.js'
import { useTools } from '../unit/tools/manifests/tools.js'
import { command } from './cli-cluster-harness.js'

useTools(t)

const env = [
  ...[fromField('POD_NAME', 'metadata.name'), fromField('POD_UID', 'metadata.uid'), fromField('NODE', 'spec.nodeName')],
  ...[
    fromField('WATCH_NAMESPACE', 'metadata.namespace'),
    { name: 'HOME', value: '/none' },
    { name: 'FORMAT', value: '{port}' }
  ]
]

async function outputOf(program: Program): Promise<Record<string, string>> {
  for (const untilMs = performance.now() + 60_000; program.exits.length === 0 && performance.now() < untilMs;)
    await sleep(20)
  return JSON.parse(program.log)
}

t.test('a program and its replica each have a Pod that runs nothing, and that survives time and resets', async t => {
  const cluster = await startCluster({ nodes: 1, threads: 'one' })
  t.teardown(() => cluster.stop())
  const script = 'JSON.stringify({ ...process.env, host: os.hostname() })'
  const program = await cluster.run([process.execPath, '-p', script], {
    rbac: [role(), binding(), deployment({ env })],
    deployment: true
  })
  const outputs = [await outputOf(program), await outputOf(await program.replica())]
  t.hasStrict(outputs[0], { HOME: program.dir, FORMAT: '{port}', NODE: 'worker-1' })
  if (await canIsolate()) for (const { host, POD_NAME } of outputs) t.equal(host, POD_NAME)
  const pods = async () =>
    (await cluster.client.list('v1', 'Pod', { namespace: 'default' })).map(({ metadata, spec, status }) => [
      metadata.name,
      metadata.uid,
      spec.nodeName,
      status.phase
    ])
  const expected = outputs.map(({ POD_NAME, POD_UID }) => [POD_NAME, POD_UID, undefined, 'Running'])
  await cluster.settled()
  await cluster.remember()
  await cluster.clock.advance(48 * 3_600_000)
  await cluster.settled()
  t.strictSame(await pods(), expected)
  await cluster.reset({ clock: true })
  await cluster.settled()
  t.strictSame(await pods(), expected)
  t.match(await cluster.client.list('apps/v1', 'Deployment', { namespace: 'default' }), [
    { status: { availableReplicas: 1 } }
  ])
})

/**
 * Labels its own Pod, follows the Pod's owners, and takes a lock for life. It copies each Site's greeting to a
 * ConfigMap.
 */
const operator = `import { Client } from '${new URL('../../lib/testing/client.js', import.meta.url)}'
  const { KUBECONFIG, POD_NAME, WATCH_NAMESPACE: namespace, CONFIG_FILE } = process.env
  if (CONFIG_FILE || (process.env.OWN ?? 'default') !== 'default') process.exit(3)
  const client = new Client(KUBECONFIG)
  const child = (name, { apiVersion, kind, metadata }, data) => ({ apiVersion: 'v1', kind: 'ConfigMap', data,
    metadata: { name, namespace, ownerReferences: [{ apiVersion, kind, name: metadata.name, uid: metadata.uid }] } })
  const ownerOf = ({ metadata: { ownerReferences: [owner] } }) => client.read({ ...owner, metadata: { name: owner.name, namespace } })
  if (process.argv.includes('--lock')) {
    const pod = await client.patch({ apiVersion: 'v1', kind: 'Pod', metadata: { name: POD_NAME, namespace, labels: { leader: 'yes' } } })
    await client.apply([child('lock', pod, { uid: pod.metadata.uid }), child('metrics', await ownerOf(await ownerOf(pod)))])
  }
  for await (const { type, object } of client.watch('example.com/v1', 'Site', { namespace }))
    if (type !== 'DELETED') await client.apply(child(object.metadata.name, object, object.spec))`

async function explore(cwd: string, args: string) {
  const all = [command, ...`explore --no-cache --patience 500ms --jobs 2 -o json ${args}`.split(' ')]
  const { stdout, stderr } = await promisify(execFile)(process.execPath, all, { cwd }).catch(error => error)
  return { report: JSON.parse(stdout), stderr }
}

t.test('a project whose operator needs its own Pod passes without any options', { skip }, async t => {
  const folder = testdir(t, { config: kubebuilderConfig({ env }), 'operator.mjs': operator })
  const { report, stderr } = await explore(folder, '--plan kill:start:* --plan restart:* -- node operator.mjs --lock')
  t.strictSame(
    [report.error, report.result, report.findings, report.notes, report.masks],
    [undefined, 'passed', [], [], []]
  )
  for (const text of [stderr, report.notices.join('\n')])
    t.match(text, /Using the samples config.samples.site\.yaml.*POD_NAME/s)
})

t.test("an operator that fails with its Deployment's variables is explored without them", { skip }, async t => {
  const folder = testdir(t, {
    config: kubebuilderConfig({ env: [{ name: 'CONFIG_FILE', value: '/none' }] }),
    'operator.mjs': operator
  })
  const { report } = await explore(folder, 'config/samples --crds config/crd --list -- node operator.mjs')
  t.strictSame([report.error, report.result], [undefined, 'passed'])
  t.match(report.notices.join('\n'), /Trying again without the Deployment.*code 3/)
})

t.test(
  'an operator that works only with the manifests as they are named is explored without the kustomization',
  { skip },
  async t => {
    const folder = testdir(t, {
      config: kubebuilderConfig({ env: [fromField('OWN', 'metadata.namespace')] }),
      'operator.mjs': operator
    })
    const { report } = await explore(folder, 'config/samples --crds config/crd --list -- node operator.mjs')
    t.strictSame([report.error, report.result], [undefined, 'passed'])
    t.match(report.notices.join('\n'), /Trying again without the project's kustomization.*code 3/)
  }
)

t.test("the project's webhooks are left out if the operator does not serve them", { skip }, async t => {
  const rules = [{ apiGroups: ['example.com'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['sites'] }]
  const clientConfig = { service: { name: 'hooks', namespace: 'system' } }
  const webhooks = [
    { name: 'sites.example.com', admissionReviewVersions: ['v1'], sideEffects: 'None', clientConfig, rules }
  ]
  const config = kubebuilderConfig({}, { resources: ['../crd', '../manager', 'checks.yaml'] })
  config.default['checks.yaml'] = documents(
    object('admissionregistration.k8s.io/v1', 'ValidatingWebhookConfiguration', 'checks', { webhooks })
  )
  const { report } = await explore(
    testdir(t, { config, 'operator.mjs': operator }),
    '--deployment sites --list -- node operator.mjs'
  )
  t.strictSame([report.error, report.skipped], [undefined, ['the webhooks']])
})
