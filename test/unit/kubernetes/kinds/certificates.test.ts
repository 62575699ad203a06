// Tests the validation rules that parse keys and certificates. The other rules are tested by rules/certificates.txt.

import type { KeyObject } from 'node:crypto'
import t from 'tap'
import { createStubCsr } from '../../../../lib/io/crypto/node/x509/index.js'
import { clusterTrustBundleKind } from '../../../../lib/kubernetes/kinds/certificates/cluster-trust-bundle.js'
import { podCertificateRequestKind, validateIssuedCertificate } from '../../../../lib/kubernetes/kinds/index.js'
import { type FieldError, formatTime } from '../../../../lib/kubernetes/object/index.js'
import { formatPem } from '../../../../lib/runtime/std/index.js'
import { generatePrivateKey, Signer } from './fixture-signer.js'

const signer = new Signer()
const stubOf = (privateKey: KeyObject): string => createStubCsr(privateKey).request
const onCurve = (namedCurve: string): string => stubOf(generatePrivateKey('ec', { namedCurve }))
const stub = onCurve('P-256')
const head = { apiVersion: '', kind: '', metadata: {} }
const textOf = (errors: readonly FieldError[] = []): string => errors.map(({ message }) => message).join('\n')
const junk = (type: string): string => formatPem({ type, bytes: new Uint8Array(3) })
const valid = /^$/

t.test('a ClusterTrustBundle must contain distinct, valid CA certificates', async t => {
  const { pem } = signer.root
  const table: [string, RegExp][] = [
    [`a note\n${pem.replaceAll('\n', '\r\n')}${new Signer().root.pem}`, valid],
    [pem.replace('END', 'FIN'), /at least one trust anchor/],
    [pem + pem, /duplicate trust anchor \(indices \[0 1\]\)/],
    [pem + junk('PRIVATE KEY'), /entry 1 has bad block type: PRIVATE KEY/],
    [pem.replace('\n', '\nProc-Type: 4\n\n'), /entry 0 has PEM block headers/],
    [junk('CERTIFICATE'), /entry 0 does not parse/],
    [signer.issue(stub, 0).certificateChain, /entry 0 does not have the CA bit set$/],
    [pem.padEnd(2 ** 20 + 1), /Too long/]
  ]
  for (const [trustBundle, expected] of table)
    t.match(textOf(clusterTrustBundleKind.validateNew?.({ ...head, spec: { trustBundle } })), expected)
})

t.test('a PodCertificateRequest must use a supported key type', async t => {
  const table: [string, RegExp][] = [
    [onCurve('P-384'), valid],
    [onCurve('P-521'), valid],
    [onCurve('P-224'), /"curve P-224"/],
    [onCurve('secp256k1'), /must be a valid PKCS#10/],
    [stubOf(generatePrivateKey('rsa', { modulusLength: 1024 })), /"1024-bit modulus"/],
    [stubOf(generatePrivateKey('ed448')), /unknown public key type/]
  ]
  for (const [stubPKCS10Request, expected] of table) {
    const errors = podCertificateRequestKind.validateNew?.({ ...head, spec: { stubPKCS10Request } })
    t.match(textOf(errors?.filter(({ field }) => field === 'spec.stubPKCS10Request')), expected)
  }
})

t.test("an issued certificate must match its request's key and lifetime", async t => {
  const good = signer.issue(stub, 0)
  const table: [object, RegExp][] = [
    [{}, valid],
    [{ certificateChain: '' }, /at least one certificate/],
    [{ certificateChain: junk('KEY') }, /entirely of CERTIFICATE/],
    [{ certificateChain: junk('CERTIFICATE') }, /leaf certificate does not parse/],
    [{ certificateChain: good.certificateChain + junk('CERTIFICATE') }, /intermediate certificate does not parse/],
    [signer.issue(onCurve('P-256'), 0), /not issued to the requested public key/],
    [signer.issue(stub, 0, { dns: 'a..', email: 'a' }), /contain '\.\.'\n.*end with '\.'\n.*invalid EmailAddress/],
    [{ notAfter: undefined }, /^Required value/],
    [{ notBefore: formatTime(1000) }, /the NotBefore time encoded/],
    [{ notAfter: formatTime(1000) }, /the NotAfter time encoded/],
    [signer.issue(stub, 300_000), /within 5 minutes/],
    [signer.issue(stub, 0, { seconds: 3599 }), /3599000000000: .* >= 1 hour/],
    [signer.issue(stub, 0, { seconds: 3601 }), /maxExpirationSeconds \(3600\)/],
    [{ beginRefreshAt: formatTime(599_000) }, /10 minutes after/],
    [{ beginRefreshAt: formatTime(3_001_000) }, /10 minutes before/]
  ]
  const spec = { stubPKCS10Request: stub, maxExpirationSeconds: 3600 }
  for (const [change, expected] of table)
    t.match(textOf(validateIssuedCertificate({ ...head, spec, status: { ...good, ...change } }, 0)), expected)
})
