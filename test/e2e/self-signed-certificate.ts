// Writes a self-signed RSA certificate, as `openssl req -x509` does, which not every machine has.

import { writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import { issueCertificate } from '../../lib/io/crypto/node/x509/issuing.js'

export async function writeSelfSigned(
  files: { key: string; certificate: string },
  subject: object,
  hosts: readonly string[]
) {
  const { keyPem, certPem } = await promisify(issueCertificate)({
    subject,
    names: hosts.map(value => ({ kind: isIP(value) ? 'ip' : 'dns', value })),
    isAuthority: true,
    usages: ['digital signature', 'cert sign'],
    key: { algorithm: 'RSA', sizeBits: 2048, encoding: 'PKCS8' },
    fromMs: Date.now() - 60_000,
    untilMs: Date.now() + 86_400_000
  })
  writeFileSync(files.key, keyPem)
  writeFileSync(files.certificate, certPem)
}
