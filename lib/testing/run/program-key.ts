// Programs get an RSA key, as kubeadm's users do, because version 6 of fabric8's Java client cannot read an EC key by
// itself.
//
// Such a key is slow to generate, so the programs of one process share it. Each has its own certificate.

import { generateKeyPair } from 'node:crypto'
import { promisify } from 'node:util'

let keyPem: Promise<string> | undefined

export function programKeyPem(): Promise<string> {
  keyPem ??= promisify(generateKeyPair)('rsa', { modulusLength: 2_048 }).then(({ privateKey }) =>
    privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  )
  return keyPem
}
