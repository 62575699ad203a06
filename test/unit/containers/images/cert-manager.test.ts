// Tests when the cert-manager stand-in issues certificates, and the Secrets and statuses that it produces.

import t from 'tap'
import { caBundlePatch } from '../../../../lib/containers/images/cert-manager/ca-injector.js'
import {
  type Certificate,
  certificateStatusOf,
  checkUnsupportedFields,
  desiredSecret,
  isSecretUpToDate,
  issueOrderOf,
  reasonToIssue,
  renewalMs,
  type TlsSecret
} from '../../../../lib/containers/images/cert-manager/certificates.js'
import { certificatesFor } from '../../../../lib/containers/images/cert-manager/ingresses.js'
import { issuerReadinessOf } from '../../../../lib/containers/images/cert-manager/issuers.js'
import { parseTime } from '../../../../lib/kubernetes/object/index.js'

const nowMs = Date.parse('2026-01-01T00:00:00Z')
const hourMs = 3_600_000
const issued = { certPem: 'C', keyPem: '-----BEGIN KEY-----\nSw==\n-----END KEY-----\n', caPem: 'CA' }
const certificate: Certificate = {
  metadata: { name: 'web', namespace: 'shop', generation: 1 },
  spec: { secretName: 'web-tls', issuerRef: { name: 'own' }, dnsNames: ['a.example', 'b.example'], duration: '24h' }
}
const facts = { fromMs: nowMs, untilMs: nowMs + 24 * hourMs, isAuthority: false, differs: [] }
const secret: TlsSecret = desiredSecret(certificate, issued)
const ready = { ...certificate, status: certificateStatusOf(certificate, facts, undefined, true, nowMs) }

t.test("the issuing parameters follow the Certificate's spec", async t => {
  const order = (spec: object) => issueOrderOf({ spec: { ...certificate.spec, ...spec } }, nowMs, 'OLD')
  t.match(order({}), {
    subject: { commonName: { length: 0 }, organizations: { length: 0 } },
    names: [{ kind: 'dns', value: 'a.example' }, { kind: 'dns' }],
    isAuthority: false,
    usages: ['digital signature', 'key encipherment'],
    key: { algorithm: 'RSA', sizeBits: 2048, encoding: 'PKCS1' },
    untilMs: nowMs + 24 * hourMs
  })
  t.equal(order({ duration: undefined }).untilMs, nowMs + 90 * 24 * hourMs)
  t.strictSame(order({ privateKey: { algorithm: 'ECDSA' } }).key, {
    algorithm: 'ECDSA',
    sizeBits: 256,
    encoding: 'PKCS1'
  })
  t.equal(order({ privateKey: { rotationPolicy: 'Never' } }).key.keyPem, 'OLD')
  t.hasStrict(order({ commonName: 'x', subject: { organizations: ['o'], serialNumber: '7' } }).subject, {
    commonName: ['x'],
    organizations: ['o'],
    serialNumber: ['7']
  })
  t.hasStrict(order({ ipAddresses: ['10.0.0.1'], uris: ['u:1'], emailAddresses: ['e'], dnsNames: [] }).names, [
    { kind: 'email' },
    { kind: 'ip' },
    { kind: 'uri' }
  ])
})

t.test('a certificate is issued when it is missing, invalid, out of date or due for renewal', async t => {
  const annotated = (annotations: object): TlsSecret => ({
    ...secret,
    metadata: { ...secret.metadata, annotations: { ...secret.metadata.annotations, ...annotations } }
  })
  const renewedAtMs = nowMs + 16 * hourMs
  const rows: [
    what: string,
    of: Certificate,
    kept: Parameters<typeof reasonToIssue>[1],
    atMs: number,
    reason: string | undefined
  ][] = [
    ['a missing Secret triggers issuance', certificate, { secret: undefined, facts: undefined }, nowMs, 'DoesNotExist'],
    [
      'an empty Secret triggers issuance',
      certificate,
      { secret: { ...secret, data: {} }, facts: undefined },
      nowMs,
      'MissingData'
    ],
    ['an invalid key pair triggers issuance', certificate, { secret, facts: 'it is none' }, nowMs, 'InvalidKeyPair'],
    ['an up-to-date certificate is kept', ready, { secret, facts }, nowMs, undefined],
    [
      'a different issuer triggers issuance',
      ready,
      { secret: annotated({ 'cert-manager.io/issuer-name': 'x' }), facts },
      nowMs,
      'IncorrectIssuer'
    ],
    [
      'the Secret of another Certificate is detected',
      ready,
      { secret: annotated({ 'cert-manager.io/certificate-name': 'x' }), facts },
      nowMs,
      'IncorrectCertificate'
    ],
    [
      'a different key type triggers issuance',
      ready,
      { secret, facts: { ...facts, differs: ['key'] } },
      nowMs,
      'SecretMismatch'
    ],
    [
      'different names trigger issuance',
      ready,
      { secret, facts: { ...facts, differs: ['names'] } },
      nowMs,
      'RequestChanged'
    ],
    [
      'a new spec with a different duration triggers issuance',
      certificate,
      { secret, facts: { ...facts, untilMs: nowMs + 9 } },
      nowMs,
      'RequestChanged'
    ],
    ['a certificate is kept until its renewal time', ready, { secret, facts }, renewedAtMs - 1, undefined],
    ['a certificate is renewed after two thirds of its lifetime', ready, { secret, facts }, renewedAtMs, 'Renewing']
  ]
  for (const [title, object, stored, atMs, reason] of rows)
    t.equal(reasonToIssue(object, stored, atMs)?.reason, reason, title)
  const renewed = (spec: object): number =>
    (facts.untilMs - renewalMs({ ...certificate.spec, ...spec }, facts)) / hourMs
  t.strictSame(
    [
      renewed({}),
      renewed({ renewBefore: '1h' }),
      renewed({ renewBefore: '25h' }),
      renewed({ renewBeforePercentage: 25 })
    ],
    [8, 1, 8, 6]
  )
  const early = { ...facts, fromMs: nowMs - 1000 * hourMs }
  t.equal(
    renewalMs(certificate.spec, early),
    renewedAtMs,
    'a certificate issued while the clock was ahead is not renewed endlessly'
  )
  t.equal(checkUnsupportedFields(certificate.spec), undefined)
  const more = { keystores: {}, literalSubject: 'CN=x' }
  t.match(checkUnsupportedFields({ ...certificate.spec, ...more }), {
    reason: 'NotSimulated',
    message: /spec\.literalSubject, spec\.keystores/
  })
})

t.test('the Secret and the status describe the issued certificate', async t => {
  t.match(secret, {
    type: 'kubernetes.io/tls',
    metadata: {
      name: 'web-tls',
      annotations: {
        'cert-manager.io/alt-names': 'a.example,b.example',
        'cert-manager.io/common-name': /^$/,
        'cert-manager.io/ip-sans': /^$/,
        'cert-manager.io/issuer-kind': 'Issuer'
      },
      labels: { 'controller.cert-manager.io/fao': 'true' }
    },
    data: { 'tls.crt': btoa('C'), 'tls.key': btoa(issued.keyPem), 'ca.crt': btoa('CA') }
  })
  const more = {
    additionalOutputFormats: [{ type: 'CombinedPEM' }, { type: 'DER' }],
    secretTemplate: { labels: { a: 'b' } },
    subject: { organizations: ['a, b', 'c'] }
  }
  const withExtras = desiredSecret({ ...certificate, spec: { ...certificate.spec, ...more } }, issued, 'Opaque')
  t.hasStrict(withExtras, {
    type: 'Opaque',
    metadata: { labels: { a: 'b' }, annotations: { 'cert-manager.io/subject-organizations': '"a, b",c' } }
  })
  t.strictSame(
    [atob(withExtras.data['tls-combined.pem'] ?? ''), withExtras.data['key.der']],
    [`${issued.keyPem}\nC`, 'Sw==']
  )
  t.strictSame(
    [isSecretUpToDate(secret, desiredSecret(certificate, issued)), isSecretUpToDate(secret, withExtras)],
    [true, false]
  )

  t.hasStrict(ready.status, {
    revision: 1,
    renewalTime: '2026-01-01T16:00:00Z',
    conditions: [{ type: 'Ready', status: 'True', observedGeneration: 1 }]
  })
  const pending = certificateStatusOf(
    ready,
    undefined,
    { reason: 'DoesNotExist', message: 'why' },
    false,
    nowMs + hourMs
  )
  t.hasStrict(pending, {
    revision: 1,
    conditions: [
      { type: 'Ready', status: 'False', message: 'why' },
      { type: 'Issuing', status: 'True' }
    ]
  })
  t.equal(pending.notAfter, undefined, 'notAfter is unset while there is no certificate')
  t.equal(parseTime(pending.conditions?.[0]?.lastTransitionTime ?? ''), nowMs + hourMs)
  t.equal(certificateStatusOf({ ...ready, status: pending }, facts, undefined, true, nowMs).conditions?.length, 1)
})

t.test('an annotated Ingress gets a Certificate for each TLS Secret', async t => {
  const tls = [{ hosts: ['a.example', '10.0.0.1'], secretName: 'a-tls' }, { hosts: ['b.example'] }]
  const requestedBy = (annotations: object) =>
    certificatesFor({
      metadata: { name: 'web', namespace: 'shop', uid: 'u', annotations: { ...annotations } },
      spec: { tls }
    })
  const prefix = 'cert-manager.io'
  t.hasStrict(
    requestedBy({
      [`${prefix}/cluster-issuer`]: 'own',
      [`${prefix}/duration`]: '24h',
      [`${prefix}/private-key-size`]: '4096'
    }),
    [
      {
        metadata: { name: 'a-tls', ownerReferences: [{ uid: 'u', controller: true }] },
        spec: {
          issuerRef: { name: 'own', kind: 'ClusterIssuer' },
          dnsNames: ['a.example'],
          ipAddresses: ['10.0.0.1'],
          duration: '24h',
          privateKey: { size: 4096 }
        }
      }
    ]
  )
  t.hasStrict(requestedBy({ [`${prefix}/issuer`]: 'own' }), [{ spec: { issuerRef: { kind: 'Issuer' } } }])
  t.equal(requestedBy({}), undefined)
  t.equal(
    requestedBy({ [`${prefix}/issuer`]: 'a', [`${prefix}/cluster-issuer`]: 'b' }),
    undefined,
    'an Ingress with both issuer annotations is ignored'
  )
})

t.test('only self-signed issuers and CA issuers with a valid key pair are ready', async t => {
  const ca = { ca: { secretName: 'root' } }
  const rows: [
    spec: object,
    secret: TlsSecret | undefined,
    facts: Parameters<typeof issuerReadinessOf>[2],
    expected: string
  ][] = [
    [{ selfSigned: {} }, undefined, undefined, 'true IsReady'],
    [ca, undefined, undefined, 'false ErrGetKeyPair'],
    [ca, secret, 'bad', 'false ErrGetKeyPair'],
    [ca, secret, facts, 'false ErrInvalidKeyPair'],
    [ca, secret, { ...facts, isAuthority: true }, 'true KeyPairVerified'],
    [{ acme: {} }, undefined, undefined, 'false NotSimulated'],
    [{ vault: {} }, undefined, undefined, 'false NotSimulated']
  ]
  for (const [spec, secret, facts, expected] of rows) {
    const { isReady, reason } = issuerReadinessOf({ spec }, secret, facts)
    t.equal(`${isReady} ${reason}`, expected, JSON.stringify(spec))
  }
})

t.test('the CA bundle is injected into webhooks, APIServices and CRD conversion webhooks', async t => {
  const metadata = { name: 'x', annotations: {} }
  const object = (kind: string, rest: object) => ({ apiVersion: 'a/v1', kind, metadata, ...rest })
  const patch = (rest: object) => ({ apiVersion: 'a/v1', metadata: { name: 'x' }, ...rest })
  const webhooks = [
    { name: 'one', clientConfig: { caBundle: 'CA' } },
    { name: 'two', clientConfig: {} }
  ]
  const both = ['one', 'two'].map(name => ({ name, clientConfig: { caBundle: 'CA' } }))
  t.strictSame(
    caBundlePatch(object('ValidatingWebhookConfiguration', { webhooks }), 'CA'),
    patch({ kind: 'ValidatingWebhookConfiguration', webhooks: both })
  )
  t.equal(
    caBundlePatch(object('ValidatingWebhookConfiguration', { webhooks: both }), 'CA'),
    undefined,
    'an object that already has the bundle is not patched'
  )
  t.strictSame(
    caBundlePatch(object('APIService', { spec: {} }), 'CA'),
    patch({ kind: 'APIService', spec: { caBundle: 'CA' } })
  )
  t.equal(caBundlePatch(object('APIService', { spec: { caBundle: 'CA' } }), 'CA'), undefined)
  const converts = (strategy: string) =>
    object('CustomResourceDefinition', { spec: { conversion: { strategy, webhook: { clientConfig: {} } } } })
  t.hasStrict(caBundlePatch(converts('Webhook'), 'CA'), {
    spec: { conversion: { webhook: { clientConfig: { caBundle: 'CA' } } } }
  })
  t.equal(caBundlePatch(converts('None'), 'CA'), undefined)
})
