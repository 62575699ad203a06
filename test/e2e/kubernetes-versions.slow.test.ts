// Tests how a Kubernetes version is selected, how a cluster reports it, and how the cluster's data is upgraded from one
// version to the next.

import { readdirSync, readFileSync, statSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { Client, startCluster } from '../../lib/index.js'
import { command, portStart, runNode, TestCluster, until } from './cli-cluster-harness.js'

const smallClusterArgs = ['--nodes=0', '--stores=1']
const policiesPath = (version: string) => `/apis/admissionregistration.k8s.io/${version}/mutatingadmissionpolicies`

t.test('every component reports the Kubernetes version that was passed to startCluster', async t => {
  await t.rejects(startCluster({ kubernetesVersion: '1.33' }), /1\.34, 1\.35, 1\.36, 1\.37 or latest/)
  const cluster = await startCluster({ kubernetesVersion: 'latest' })
  t.teardown(() => cluster.stop())
  const { client } = cluster
  t.hasStrict(await client.request('GET', '/version'), {
    minor: '37',
    minCompatibilityMinor: '36',
    gitVersion: 'v1.37.0+kabuki'
  })
  t.equal((await client.list('v1', 'Node'))[0]?.status.nodeInfo.kubeletVersion, 'v1.37.0-kabuki')
  const { info, paths } = await client.request('GET', '/openapi/v3/apis/admissionregistration.k8s.io/v1')
  t.equal(info.version, 'v1.37.0')
  t.ok(paths[policiesPath('v1')].post)
  await client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } })
  t.hasStrict(await cluster.check(), { ok: true })
  await cluster.reset()
  await cluster.settled()
})

t.test('a cluster suggests the Kubernetes version that its clients need, and can be upgraded to it', async t => {
  const betaArgs = [
    '--feature-gates=MutatingAdmissionPolicy=true',
    '--runtime-config=admissionregistration.k8s.io/v1beta1'
  ]
  let cluster = await TestCluster.up({ args: [...smallClusterArgs, ...betaArgs] })
  const { dataDir } = cluster
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const request = (method: string, url: string, body?: object, type?: string) => {
    const client = new Client(cluster.kubeconfig)
    return client.request(method, url, body, type).finally(() => client.close())
  }
  const template = {
    metadata: { name: 'a' },
    template: { spec: { hostnameOverride: 'a', containers: [{ name: 'a', image: 'a' }] } }
  }
  const hostname = async () =>
    (await request('POST', '/api/v1/namespaces/default/podtemplates?dryRun=All', template)).template.spec
      .hostnameOverride

  t.notMatch(await cluster.kabukiOk('status'), /^hint /m)
  t.match(cluster.output, /kubernetes +1\.34 .*1\.37/)
  t.strictSame([await hostname(), await hostname()], [undefined, undefined])
  // If the next requests came first, a single hint could cover both versions.
  await until('kabuki up suggests version 1.35', async () => /--kubernetes-version\s1\.35/.test(cluster.output))
  const driver = { metadata: { name: 'a' }, spec: { serviceAccountTokenInSecrets: true } }
  await t.rejects(request('POST', '/apis/storage.k8s.io/v1/csidrivers?fieldValidation=Strict', driver), /unknown field/)
  await t.rejects(request('GET', policiesPath('v1')), /could not find the requested resource/)
  await until('kabuki up suggests version 1.36', async () => /version\s1\.36/.test(cluster.output))
  t.strictSame(
    cluster.output.match(/(?<=--kubernetes-version\s)1\.\d+/g),
    ['1.35', '1.36'],
    'each version is suggested once'
  )
  t.match(
    await cluster.kabukiOk('status'),
    /HostnameOverride,\s+CSIServiceAccountTokenSecrets,\s+MutatingAdmissionPolicy.*1\.36/s
  )

  const spec = {
    failurePolicy: 'Fail',
    reinvocationPolicy: 'Never',
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['secrets'] }]
    },
    mutations: [
      { patchType: 'JSONPatch', jsonPatch: { expression: '[JSONPatch{op: "add", path: "/type", value: "changed"}]' } }
    ]
  }
  await request('POST', `${policiesPath('v1beta1')}?fieldManager=before`, { metadata: { name: 'a' }, spec })
  await cluster.end()

  const files = () =>
    readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).map(name => [
      name,
      statSync(path.join(dataDir, name)).mtimeMs
    ])
  const assertVersionRejected = async (version: string, stderr: RegExp) => {
    const before = files()
    t.match(await runNode([command, 'up', '--data-dir', dataDir], { KABUKI_KUBERNETES_VERSION: version }), {
      code: 1,
      stderr
    })
    t.strictSame(files(), before, 'the data directory is unchanged')
  }
  await assertVersionRejected('1.36', /cannot\sskip.*version\s1\.35/s)
  await assertVersionRejected('1.99', /KABUKI_KUBERNETES_VERSION: kabuki does not support Kubernetes "1.99"/)

  cluster = await TestCluster.up({ dataDir, args: smallClusterArgs, env: { KABUKI_KUBERNETES_VERSION: '1.35' } })
  t.equal(await hostname(), 'a')
  await cluster.end()
  await assertVersionRejected('1.34', /cannot\sgo\sback/)

  cluster = await TestCluster.up({
    dataDir,
    args: [...smallClusterArgs, '--kubernetes-version=1.36'],
    env: { KABUKI_KUBERNETES_VERSION: '1.35' }
  })
  t.match(cluster.output, /upgrading from Kubernetes 1.35 to 1.36/)
  const [backup, restored] = [path.join(dataDir, 'backup'), path.join(dataDir, 'restored')]
  await cluster.kabukiOk('store', 'save', backup)
  await cluster.end()
  await runNode([command, 'store', 'restore', backup, '--data-dir', restored, '--stores=1'])
  t.equal(
    JSON.parse(readFileSync(path.join(restored, 'cluster.json'), 'utf8')).kubernetesVersion,
    '1.36',
    'a backup records its Kubernetes version'
  )

  const detached = await runNode([
    command,
    'up',
    '--detach',
    '--data-dir',
    restored,
    `--port=${portStart}`,
    ...smallClusterArgs,
    '--kubernetes-version=1.37'
  ])
  await runNode([command, 'down', '--data-dir', restored])
  t.match(
    detached,
    { code: 0, stderr: /upgrading from Kubernetes 1.36 to 1.37/ },
    'an upgrade is also reported with --detach'
  )

  cluster = await TestCluster.up({ dataDir, args: smallClusterArgs })
  const policy = await request(
    'PATCH',
    `${policiesPath('v1')}/a?fieldManager=after`,
    { metadata: { labels: { a: 'a' } } },
    'application/merge-patch+json'
  )
  t.hasStrict(
    policy,
    { apiVersion: 'admissionregistration.k8s.io/v1', spec },
    'the data directory keeps its Kubernetes version'
  )
  t.strictSame(policy.metadata.managedFields.map(({ manager }) => manager).sort(), ['after', 'before'])
  await request('POST', policiesPath('v1').replace(/ies$/, 'ybindings'), {
    metadata: { name: 'a' },
    spec: { policyName: 'a' }
  })
  const secret = () => request('POST', '/api/v1/namespaces/default/secrets?dryRun=All', { metadata: { name: 'a' } })
  await until('the policy that was created on 1.34 takes effect', async () => (await secret()).type === 'changed')
})
