// Signs PodCertificateRequests like upstream's test signer, with an Ed25519 root and intermediate. No certificate has a
// subject.

import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { signCertificate } from '../../../../lib/io/crypto/node/x509/certificates.js'
import { nameExtensions } from '../../../../lib/io/crypto/node/x509/extensions.js'
import { publicKeyInfoOf } from '../../../../lib/io/crypto/node/x509/signatures.js'
import { formatTime } from '../../../../lib/kubernetes/object/index.js'
import { Name, requestInfoOf, type SubjectPublicKeyInfo } from '../../../../lib/runtime/asn1/index.js'

export const generatePrivateKey = (type: 'ec' | 'rsa' | 'ed25519' | 'ed448', options: object = {}): KeyObject =>
  generateKeyPairSync(type as 'ed25519', options).privateKey

function authority(parent?: KeyObject) {
  const key = generatePrivateKey('ed25519')
  const period = { notBefore: new Date(0), notAfter: new Date('2100-01-01') }
  const content = { ...period, subject: new Name(), publicKey: publicKeyInfoOf(key), isAuthority: true, extensions: [] }
  return { key, pem: signCertificate(content, parent ?? key) }
}

export const signerCondition = (type: string) => ({
  type,
  status: 'True',
  reason: 'Because',
  message: 'so',
  lastTransitionTime: formatTime(0)
})

export class Signer {
  readonly root = authority()
  readonly #intermediate = authority(this.root.key)

  /** Returns the status of an issued request. */
  issue(stub: string, fromMs: number, { seconds = 3600, dns = 'server', email = 'a@example.com' } = {}) {
    const untilMs = fromMs + seconds * 1000
    const names = [
      { kind: 'email', value: email },
      { kind: 'dns', value: dns },
      { kind: 'uri', value: 'spiffe://test/pod' }
    ] as const
    const content = {
      subject: new Name(),
      publicKey: requestInfoOf(Buffer.from(stub, 'base64'))?.subjectPKInfo as SubjectPublicKeyInfo,
      isAuthority: false,
      extensions: nameExtensions(names, true),
      notBefore: new Date(fromMs),
      notAfter: new Date(untilMs)
    }
    return {
      conditions: [signerCondition('Issued')],
      certificateChain: signCertificate(content, this.#intermediate.key) + this.#intermediate.pem,
      notBefore: formatTime(fromMs),
      beginRefreshAt: formatTime(fromMs + 600_000),
      notAfter: formatTime(untilMs)
    }
  }
}
