// Tests cert-manager in the way that a kubebuilder operator uses it. A webhook mounts the Secret of a Certificate, and
// the injected CA makes the API server trust the webhook.

import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const group = 'cert-manager.io'
const apiVersion = `${group}/v1`
const openSchema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }

/** Builds a minimal version of a cert-manager CRD, which is just enough to store its objects. */
const kind = (kind: string, plural: string, scope = 'Namespaced') => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${plural}.${group}` },
  spec: {
    group,
    scope,
    names: { kind, plural },
    versions: [
      { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: openSchema }, subresources: { status: {} } }
    ]
  }
})

const certManagerPod = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: { containers: [{ name, image: `quay.io/jetstack/cert-manager-${name}:v1.19.0` }] }
})

const certDir = '/tmp/k8s-webhook-server/serving-certs'
const webhookPod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'hook', labels: { app: 'hook' } },
  spec: {
    volumes: [{ name: 'cert', secret: { secretName: 'webhook-server-cert' } }],
    containers: [
      {
        name: 'hook',
        image: 'registry.k8s.io/e2e-test-images/agnhost:2.56',
        args: [
          'webhook',
          `--tls-cert-file=${certDir}/tls.crt`,
          `--tls-private-key-file=${certDir}/tls.key`,
          '--port=9443'
        ],
        volumeMounts: [{ name: 'cert', mountPath: certDir, readOnly: true }]
      }
    ]
  }
}
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'hook' },
  spec: { selector: { app: 'hook' }, ports: [{ port: 443, targetPort: 9443 }] }
}

const certificateObjects = (namespace: string) => [
  { apiVersion, kind: 'Issuer', metadata: { name: 'own' }, spec: { selfSigned: {} } },
  {
    apiVersion,
    kind: 'Certificate',
    metadata: { name: 'serving-cert' },
    spec: { dnsNames: [`hook.${namespace}.svc`], issuerRef: { name: 'own' }, secretName: 'webhook-server-cert' }
  },
  {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: {
      name: 'certified.example.com',
      annotations: { [`${group}/inject-ca-from`]: `${namespace}/serving-cert` }
    },
    webhooks: [
      {
        name: 'certified.example.com',
        clientConfig: { service: { name: 'hook', namespace, path: '/always-deny' } },
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }],
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } }
      }
    ]
  }
]

export const issuedCertificates: WorkloadScenario = {
  name: 'webhook-certificates',
  title: 'cert-manager issues a webhook certificate that the API server trusts',
  async run(t, { cluster, namespace, kubectl, apply }) {
    await apply(
      kind('Issuer', 'issuers'),
      kind('ClusterIssuer', 'clusterissuers', 'Cluster'),
      kind('Certificate', 'certificates')
    )
    await apply(kind('CertificateRequest', 'certificaterequests'))
    await kubectl(
      'create',
      'clusterrolebinding',
      namespace,
      '--clusterrole=cluster-admin',
      `--serviceaccount=${namespace}:default`
    )
    await apply(certManagerPod('controller'), certManagerPod('cainjector'), webhookPod, service)
    await until(
      'the cert-manager kinds are served',
      async () => (await cluster.kubectl('-n', namespace, 'get', 'issuers')).code === 0
    )
    await apply(...certificateObjects(namespace))
    await kubectl('wait', 'certificate/serving-cert', '--for=condition=Ready')
    await kubectl('wait', 'pod/hook', '--for=condition=Ready')
    const rejection = await until('the webhook is trusted', async () => {
      const { stderr } = await cluster.kubectl('-n', namespace, 'create', 'configmap', 'any')
      return /denied/.test(stderr) && stderr
    })
    t.match(rejection, /admission webhook "certified.example.com" denied the request/)
  }
}
