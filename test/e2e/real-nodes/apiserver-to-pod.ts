// Tests that the API server can call a pod on a real node: as a webhook, as an aggregated API, and through
// `pods/proxy`.

import type { Test } from 'tap'
import { nodeImage } from '../../../build/emulated-machines/index.js'
import { type LabCluster, pod, service } from './multi-machine-cluster.js'

const groupVersion = 'far.example/v1'
const name = 'called.default.svc'
// nginx cannot parse an AdmissionReview, so it responds with a fixed UID. The API server rejects the mismatched UID and
// quotes it in the error, which proves that the pod responded.
const review = {
  apiVersion: 'admission.k8s.io/v1',
  kind: 'AdmissionReview',
  response: { uid: 'from-the-real-pod', allowed: true }
}
const resources = { apiVersion: 'v1', kind: 'APIResourceList', groupVersion, resources: [] }
const nginxConfig = `user nginx; pid /tmp/nginx.pid; events {}
http { server { listen 443 ssl; ssl_certificate /own/crt; ssl_certificate_key /own/key; default_type application/json;
  location = /review { return 200 '${JSON.stringify(review)}'; }
  location = /apis/${groupVersion} { return 200 '${JSON.stringify(resources)}'; }
  location /apis/${groupVersion}/ { return 200 '{"user":"$http_x_remote_user"}'; }
  location / { return 404; } } }`

export async function testApiserverCallsToPod(t: Test, site: LabCluster): Promise<void> {
  const subject = `-subj /CN=${name} -addext subjectAltName=DNS:${name}`
  await site.controlPlane.run(
    `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout called.key -out called.crt ${subject}`
  )
  const [crt, key] = [await site.controlPlane.run('cat called.crt'), await site.controlPlane.run('cat called.key')]
  const container = {
    image: nodeImage('nginx'),
    command: ['nginx', '-c', '/own/config', '-g', 'daemon off;'],
    volumeMounts: [{ name: 'own', mountPath: '/own' }]
  }
  await site.apply(
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'called' }, stringData: { crt, key, config: nginxConfig } },
    pod('called', container, { volumes: [{ name: 'own', secret: { secretName: 'called' } }] }),
    service('called', { ports: [{ port: 443 }] })
  )
  await site.waitForReadyPods('called')
  const proxied = `/api/v1/namespaces/default/pods/https:called:443/proxy/apis/${groupVersion}`
  t.match(await site.until('pods/proxy responds', () => site.kubectl('get', '--raw', proxied)), /APIResourceList/)

  const [caBundle, serviceRef] = [btoa(crt), { namespace: 'default', name: 'called' }]
  const webhook = {
    name: 'called.far.example',
    clientConfig: { caBundle, service: { ...serviceRef, path: '/review' } },
    rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['podtemplates'] }],
    sideEffects: 'None',
    admissionReviewVersions: ['v1']
  }
  const spec = {
    group: 'far.example',
    version: 'v1',
    groupPriorityMinimum: 100,
    versionPriority: 1,
    caBundle,
    service: serviceRef
  }
  await site.apply(
    {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingWebhookConfiguration',
      metadata: { name: 'called' },
      webhooks: [webhook]
    },
    { apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService', metadata: { name: 'v1.far.example' }, spec }
  )
  const aggregated = () => site.kubectl('get', '--raw', `/apis/${groupVersion}/things`)
  t.match(await site.until('the aggregated API responds', aggregated), /"user":"kubernetes-admin"/)
  const template = {
    apiVersion: 'v1',
    kind: 'PodTemplate',
    metadata: { name: 'asks' },
    template: { spec: pod('asks', { image: 'x' }).spec }
  }
  const { stderr } = await site.tryKubectl(['create', '--dry-run=server', '-f', '-'], {
    input: JSON.stringify(template)
  })
  t.match(stderr, /from-the-real-pod/, 'the API server calls the webhook')
  await site.kubectl(
    'delete',
    'validatingwebhookconfiguration/called',
    'apiservice/v1.far.example',
    'pod/called',
    'service/called'
  )
}
