// Tests ClusterTrustBundles and pod certificates on Kubernetes 1.37. The test acts as the signer.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import t from 'tap'
import { Client, type KubernetesObject, type RunningCluster, startCluster } from '../../lib/testing/index.js'
import { skipUnlessLong } from '../support/long.js'
import { Signer, signerCondition } from '../unit/kubernetes/kinds/fixture-signer.js'
import { until } from './cli-cluster-harness.js'

const skip = skipUnlessLong

const apiVersion = 'certificates.k8s.io/v1'
const requestsPath = `/apis/${apiVersion}/namespaces/default/podcertificaterequests`
const signerName = 'example.com/pods'
/**
 * This is longer than a certificate's lifetime. It also exceeds one hour, because shorter advances move the clock
 * second by second.
 */
const pastExpiryMs = 3_700_000
const signer = new Signer()
const spec = { signerName, trustBundle: signer.root.pem }
const bundle = { apiVersion, kind: 'ClusterTrustBundle', metadata: { name: 'example.com:pods:1' }, spec }

function makePod(name: string, container: object = { image: 'nginx' }, mountPath = '/usr/share/nginx/html') {
  const paths = { credentialBundlePath: 'own', keyPath: 'key', certificateChainPath: 'chain' }
  const sources = [
    { podCertificate: { signerName, keyType: 'ECDSAP256', userAnnotations: { 'example.com/a': 'b' }, ...paths } },
    { clusterTrustBundle: { signerName, labelSelector: {}, path: 'roots' } }
  ]
  const containers = [{ name: 'main', volumeMounts: [{ name: 'tls', mountPath }], ...container }]
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, labels: { name } },
    spec: { containers, volumes: [{ name: 'tls', projected: { sources } }] }
  }
}

function createSignerHarness(cluster: RunningCluster) {
  const { client } = cluster
  const findPendingRequest = async (pod: string) => {
    const all = await client.list(apiVersion, 'PodCertificateRequest', { fieldSelector: `spec.podName=${pod}` })
    return all.find(({ status }) => status.conditions === undefined)
  }
  const pending = (pod: string) => until(`a request of ${pod}`, () => findPendingRequest(pod))
  const respond = (request: KubernetesObject, status: object, sender = client) =>
    sender.request('PUT', `${requestsPath}/${request.metadata.name}/status`, { ...request, status })
  /**
   * Waits for a request from the pod, signs it, and returns the certificate chain. While there is no request, each poll
   * advances the clock by `skipMs`.
   */
  const issue = (pod: string, issuer = signer, skipMs = 0): Promise<string> =>
    until(`a certificate of ${pod}`, async () => {
      const request = await findPendingRequest(pod)
      if (request === undefined) return void (skipMs > 0 && (await cluster.advance(skipMs)))
      const dryRunNamespace = await client.request('POST', '/api/v1/namespaces?dryRun=All', {
        metadata: { name: 'now' }
      })
      const status = issuer.issue(
        request.spec.stubPKCS10Request,
        Date.parse(dryRunNamespace.metadata.creationTimestamp) - 60_000
      )
      await respond(request, status)
      return status.certificateChain
    })
  const event = (pattern: RegExp) =>
    until(`${pattern}`, async () => (await client.list('v1', 'Event')).find(({ message }) => pattern.test(message)))
  const running = (name: string) => client.until(makePod(name), pod => pod?.status.phase === 'Running')
  return { client, pending, respond, issue, event, running }
}

t.test('trust bundles and pod certificates work with stand-in pods', async t => {
  const cluster = await startCluster({ kubernetesVersion: '1.37' })
  t.teardown(() => cluster.stop())
  const { client, pending, respond, issue, event, running } = createSignerHarness(cluster)
  const file = (name: string): Promise<string> =>
    client.request('GET', `/api/v1/namespaces/default/pods/web/proxy/${name}`)
  const untilFileContains = (name: string, text: string) =>
    until(`a new ${name}`, async () => (await file(name).catch(() => '')).includes(text))
  await client.create(bundle)
  await client.create(makePod('web'))

  await t.test('the trust bundle of the apiserver is published, and restored after it is modified', async t => {
    const fieldSelector = 'spec.signerName=kubernetes.io/kube-apiserver-serving'
    const servingBundle = await until(
      'a bundle',
      async () => (await client.list(apiVersion, bundle.kind, { fieldSelector }))[0]
    )
    t.match(servingBundle.metadata.name, /^kubernetes\.io:kube-apiserver-serving:[0-9a-f]{24}$/)
    const other = await client.create({
      ...bundle,
      metadata: { name: `${servingBundle.metadata.name}x` },
      spec: servingBundle.spec
    })
    const changed = await client.replace({
      ...servingBundle,
      ...bundle,
      metadata: servingBundle.metadata,
      spec: { ...servingBundle.spec, trustBundle: spec.trustBundle }
    })
    await client.until(other, current => current === undefined)
    await client.until(changed, current => current?.spec.trustBundle === servingBundle.spec.trustBundle)
  })

  await t.test('a node can only request certificates for its own pods', async t => {
    const request = await pending('web')
    t.match(request.spec, { maxExpirationSeconds: 86_400, unverifiedUserAnnotations: { 'example.com/a': 'b' } })
    const createNodeClient = async (name: string) =>
      new Client(await cluster.kubeconfigFor({ user: `system:node:${name}`, groups: ['system:nodes'] }))
    const [node, other] = [await createNodeClient(request.spec.nodeName), await createNodeClient('other')]
    t.teardown(() => [node.close(), other.close()])
    const forged = Buffer.from(request.spec.stubPKCS10Request, 'base64')
    forged.fill(0, forged.length - 8)
    const table: [object, RegExp][] = [
      [{ nodeName: 'other' }, /not the requesting node/],
      [{ nodeUID: 'x' }, /inconsistent with the running node/],
      [{ podName: 'x' }, /while retrieving pod "default\/x"/],
      [{ podUID: 'x' }, /differs from running pod/],
      [{ serviceAccountName: 'x' }, /contains serviceAccountName/],
      [{ serviceAccountUID: 'x' }, /differs from the running service account/],
      [{ signerName: 'example.com/x' }, /does not mount a podCertificate/],
      [{ stubPKCS10Request: forged.toString('base64') }, /invalid signature/]
    ]
    for (const [change, expected] of table)
      await t.rejects(
        node.request('POST', requestsPath, { metadata: { name: 'x' }, spec: { ...request.spec, ...change } }),
        expected
      )
    await t.resolves(node.request('GET', `${requestsPath}/${request.metadata.name}`))
    await t.rejects(other.request('GET', `${requestsPath}/${request.metadata.name}`), /no relationship/)
    await t.rejects(node.request('GET', requestsPath), /nodeName field selector/)
    await t.rejects(respond(request, {}, node), /may not access the status/)
  })

  await t.test('signing and attesting require the sign and attest permissions for the signer', async t => {
    const ann = new Client(await cluster.kubeconfigFor({ user: 'ann' }))
    t.teardown(() => ann.close())
    const head = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { name: 'ann' } }
    const rules = [{ apiGroups: ['*'], resources: ['*'], verbs: ['update', 'patch'] }]
    await client.create({ ...head, kind: 'ClusterRole', rules })
    await client.create({
      ...head,
      kind: 'ClusterRoleBinding',
      roleRef: { kind: 'ClusterRole', name: 'ann' },
      subjects: [{ kind: 'User', name: 'ann' }]
    })
    const change = (extraMetadata: object) =>
      ann.patch({ ...bundle, metadata: { ...bundle.metadata, ...extraMetadata } })
    await until('a finalizer can be added without the attest permission', () =>
      change({ finalizers: ['example.com/a'] }).catch(() => undefined)
    )
    await t.rejects(change({ labels: { a: 'b' } }), /not permitted to attest/)
    await t.rejects(
      respond(await pending('web'), { conditions: [signerCondition('Denied')] }, ann),
      /"ann" is not permitted to "sign"/
    )
    await t.rejects(
      respond(await pending('web'), { conditions: [signerCondition('Issued')] }),
      /at least one certificate/
    )
  })

  await t.test(
    'the agnhost mTLS client and server authenticate each other, and reject untrusted peers',
    { skip },
    async () => {
      const agnhost = (name: string, line: string) =>
        makePod(name, { image: 'registry.k8s.io/agnhost:2.59', args: line.split(' ') }, '/tls')
      const call = (host: string) =>
        `mtlsclient --fetch-url=https://${host}:8443/spiffe-echo --server-trust-bundle=/tls/roots --client-cred-bundle=/tls/own`
      const pods = [
        agnhost('server', 'mtlsserver --listen=:8443 --server-creds=/tls/own --spiffe-trust-bundle=/tls/roots'),
        ...[
          agnhost('client', call('server')),
          agnhost('stranger', call('server')),
          agnhost('misled', call('server.default'))
        ]
      ]
      await client.apply([
        ...pods,
        {
          apiVersion: 'v1',
          kind: 'Service',
          metadata: { name: 'server' },
          spec: { selector: { name: 'server' }, ports: [{ port: 8443 }] }
        }
      ])
      for (const { metadata } of pods) await issue(metadata.name, metadata.name === 'stranger' ? new Signer() : signer)
      for (const { metadata } of pods) await running(metadata.name)
      const expected = {
        client: 'Client Identity: spiffe://test/pod',
        stranger: 'status 401',
        misled: 'no trusted server'
      }
      await cluster.settled()
      await cluster.advance(10_000)
      for (const [name, text] of Object.entries(expected))
        await until(text, async () =>
          (await client.request('GET', `/api/v1/namespaces/default/pods/${name}/log`))?.includes(text)
        )
      for (const pod of pods) await client.delete(pod)
    }
  )

  await t.test(
    'the projected files hold the issued certificate, and are updated when the trust bundles change',
    async t => {
      const chain = await issue('web')
      await untilFileContains('chain', chain)
      const key = await file('key')
      t.ok(new X509Certificate(chain).checkPrivateKey(createPrivateKey(key)))
      t.equal(await file('own'), key + chain)
      const { pem } = new Signer().root
      await client.create({
        ...bundle,
        metadata: { name: 'example.com:pods:2' },
        spec: { signerName, trustBundle: `a note\n${pem}${spec.trustBundle}` }
      })
      await untilFileContains('roots', pem)
      t.equal(await file('roots'), [pem, spec.trustBundle].sort().join(''))
    }
  )

  await t.test('certificates are renewed, also by a kubelet that restarts', { skip }, async t => {
    await cluster.chaos.kill(`${(await client.read(makePod('web'))).spec.nodeName}/kubelet`)
    await untilFileContains('chain', await issue('web'))

    await cluster.advance(pastExpiryMs)
    await event(/PodCertificate refresh overdue/)
    await event(/PodCertificate expired/)
    t.ok(await file('chain'), 'the pod keeps its expired certificate until a new one is issued')
    const expired = await file('key')
    await untilFileContains('chain', await issue('web', signer, 10_000))
    t.not(await file('key'), expired, 'each certificate has a new key')
  })
})

t.test('a simulated pod starts only once it has its certificate and trust bundle', { skip }, async t => {
  const cluster = await startCluster({ kubernetesVersion: '1.37', runtime: 'simulated' })
  t.teardown(() => cluster.stop())
  const { client, pending, respond, issue, event, running } = createSignerHarness(cluster)
  await client.apply(['issued', 'denied', 'forgotten'].map(name => makePod(name)))
  await respond(await pending('denied'), { conditions: [signerCondition('Denied')] })
  await issue('issued')
  await event(/permanently denied: reason="Because" message="so"/)
  await event(/matched zero ClusterTrustBundles/)
  await client.create(bundle)
  await running('issued')
  t.equal((await client.read(makePod('denied'))).status.phase, 'Pending')

  const forgotten = await pending('forgotten')
  await cluster.advance(pastExpiryMs)
  await client.until({ ...forgotten, apiVersion, kind: 'PodCertificateRequest' }, current => current === undefined)
  await issue('forgotten', signer, 10_000)
  await running('forgotten')
})
