import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ensurePki } from '../../../lib/hosts/threads/pki/pki.js'
import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const name = 'hook'
const admissionApiVersion = 'admissionregistration.k8s.io/v1'
const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }
const certDir = '/etc/hook'

const server = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name } },
  spec: {
    volumes: [{ name: 'certificate', secret: { secretName: name } }],
    containers: [
      {
        name,
        image: 'registry.k8s.io/e2e-test-images/agnhost:2.56',
        args: [
          'webhook',
          `--tls-cert-file=${certDir}/tls.crt`,
          `--tls-private-key-file=${certDir}/tls.key`,
          '--port=8443'
        ],
        volumeMounts: [{ name: 'certificate', mountPath: certDir }],
        readinessProbe: { httpGet: { scheme: 'HTTPS', port: 8443, path: '/readyz' }, periodSeconds: 1 }
      }
    ]
  }
}
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 443, targetPort: 8443 }] }
}

/** Builds a webhook configuration. Its `caBundle` is the serving certificate itself instead of a CA certificate. */
const webhookConfiguration = (kind: string, namespace: string, path: string, certPem: string) => ({
  apiVersion: admissionApiVersion,
  kind: `${kind}WebhookConfiguration`,
  metadata: { name: `${path}.example.com` },
  webhooks: [
    {
      name: `${path}.hook.example.com`,
      clientConfig: { caBundle: base64(certPem), service: { name, namespace, path: `/${path}` } },
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      rules: [rule],
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } }
    }
  ]
})

const policy = (namespace: string) => [
  {
    apiVersion: admissionApiVersion,
    kind: 'ValidatingAdmissionPolicy',
    metadata: { name: 'short-names' },
    spec: {
      matchConstraints: { resourceRules: [rule] },
      validations: [
        { expression: 'size(object.metadata.name) < 10', messageExpression: '"shorter than " + object.metadata.name' }
      ]
    }
  },
  {
    apiVersion: admissionApiVersion,
    kind: 'ValidatingAdmissionPolicyBinding',
    metadata: { name: 'short-names' },
    spec: {
      policyName: 'short-names',
      validationActions: ['Deny'],
      matchResources: { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } } }
    }
  }
]

export const admission: WorkloadScenario = {
  name: 'admission',
  title: 'admission webhooks and policies mutate and reject objects',
  async run(t, { cluster, namespace, kubectl, apply }) {
    const directory = mkdtempSync(join(tmpdir(), 'kabuki-hook-'))
    t.teardown(() => rmSync(directory, { recursive: true, force: true }))
    const { certPem, keyPem } = (await ensurePki({ directory, hosts: [`${name}.${namespace}.svc`], nowMs: Date.now() }))
      .server
    const data = { 'tls.crt': base64(certPem), 'tls.key': base64(keyPem) }
    await apply(
      { apiVersion: 'v1', kind: 'Secret', metadata: { name }, type: 'kubernetes.io/tls', data },
      server,
      service
    )
    await kubectl('wait', `pod/${name}`, '--for=condition=Ready')
    await apply(
      webhookConfiguration('Mutating', namespace, 'mutating-configmaps', certPem),
      webhookConfiguration('Validating', namespace, 'configmaps', certPem),
      ...policy(namespace)
    )
    const create = (configMapName: string, ...literals: string[]) =>
      cluster.kubectl(
        '-n',
        namespace,
        'create',
        'configmap',
        configMapName,
        ...literals.map(literal => `--from-literal=${literal}`)
      )
    await until('the webhooks are called', async () =>
      /unwanted key/.test((await create('refused', 'webhook-e2e-test=webhook-disallow')).stderr)
    )
    await until('the admission policy is enforced', async () =>
      /shorter than a-long-name/.test((await create('a-long-name', 'a=b')).stderr)
    )
    await create('changed', 'mutation-start=yes')
    t.equal(await kubectl('get', 'configmap', 'changed', '-o', 'jsonpath={.data.mutation-stage-1}'), 'yes')
  }
}
