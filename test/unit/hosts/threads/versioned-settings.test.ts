// Tests the API server flags that only some Kubernetes versions accept.

import t from 'tap'
import { checkVersionedSettings } from '../../../../lib/hosts/threads/check-settings-against-kubernetes-version.js'
import { parseAuditPolicy } from '../../../../lib/kubernetes/apiserver/index.js'
import { type ClusterConfig, defaultClusterConfig } from '../../../../lib/kubernetes/topology/index.js'

const pem = (text: string): string => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`
const check = (kubernetesVersion: string, settings: object) => () =>
  checkVersionedSettings(
    { ...defaultClusterConfig, kubernetesVersion, settings } as ClusterConfig,
    pem('AAAA') + pem('BBBB')
  )

t.test('a wildcard group in an audit policy requires Kubernetes 1.36', async t => {
  const audit = parseAuditPolicy({
    apiVersion: 'audit.k8s.io/v1',
    kind: 'Policy',
    rules: [{ level: 'None', resources: [{ group: '*' }] }]
  })
  t.throws(check('1.35', { audit }), /1\.36 or later/)
  t.doesNotThrow(check('1.36', { audit }))
})

t.test('since 1.35, clients and proxies can share a CA only if the proxy names are restricted', async t => {
  const proxies = { caPem: pem('BBBB'), allowedNames: [] }
  t.doesNotThrow(check('1.34', { proxies }))
  t.throws(check('1.35', { proxies }), /overlapping/)
  t.doesNotThrow(check('1.35', { proxies: { ...proxies, allowedNames: ['proxy'] } }))
  t.doesNotThrow(check('1.35', { proxies: { ...proxies, caPem: pem('CCCC') } }))
})
