// Signs PodCertificateRequests like upstream's test signer, with an Ed25519 root and intermediate. No certificate has a
// subject.

import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { contextSpecific, derTrue, sequence } from '../../../../lib/io/crypto/node/x509/der.js'
import { extension, oids, signCertificate } from '../../../../lib/io/crypto/node/x509/generate-keys-and-certificates.js'
import { requestedKey } from '../../../../lib/kubernetes/kinds/certificates/pkcs10.js'
import { formatTime } from '../../../../lib/kubernetes/object/index.js'

const emptyNames = { issuer: sequence(), subject: sequence() }

/**
 * Generates the key as text, because Node 20 can deadlock if it collects garbage while it reads the details of a
 * generated `KeyObject`.
 */
export function generatePrivateKey(type: 'ec' | 'rsa' | 'ed25519' | 'ed448', options: object = {}): KeyObject {
  const { privateKey } = generateKeyPairSync(type as 'ed25519', {
    ...options,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' }
  })
  return createPrivateKey(privateKey)
}

function authority(parent?: KeyObject) {
  const key = generatePrivateKey('ed25519')
  const publicKey = createPublicKey(key)
  const period = { notBefore: new Date(0), notAfter: new Date('2100-01-01') }
  const extensions = [extension(oids.constraints, sequence(derTrue), true)]
  return {
    key,
    pem: signCertificate(
      { ...emptyNames, ...period, extensions, publicKey: publicKey.export({ type: 'spki', format: 'der' }) },
      parent ?? key
    )
  }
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
    const names = Object.entries({ 1: email, 2: dns, 6: 'spiffe://test/pod' }).map(([tag, name]) =>
      contextSpecific(Number(tag), Buffer.from(name), true)
    )
    const content = {
      ...emptyNames,
      publicKey: requestedKey(Buffer.from(stub, 'base64'))?.bytes as Uint8Array,
      extensions: [extension(oids.alternativeNames, sequence(...names), true)],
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
