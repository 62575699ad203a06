// The keys that all members of a cluster share, as `kabuki member keys` exports them. They give full control of the
// cluster. Each member stores a copy and signs its own certificates with these CAs.

import { createHash, createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import type { ApiserverSettings } from '../../../kubernetes/apiserver/index.js'
import { type SharedKeys, sharedKeysFile } from '../pki/credentials.js'
import { writeFileAtomically } from '../pki/pki.js'
import { recordFormat } from './membership-record-and-join-rules.js'

export interface MemberKeys extends SharedKeys {
  readonly format: number
  readonly cluster: string
  /** The encryption configuration for a member that is started without --encryption-provider-config. */
  readonly encryption?: ApiserverSettings['encryption']
}

/** Reads and validates a keys file. Throws an error with advice for the user. */
export function readKeys(file: string): MemberKeys {
  let keys: MemberKeys
  let validFromMs: number
  try {
    keys = JSON.parse(fs.readFileSync(file, 'utf8'))
    if (keys.format > recordFormat) throw Object.assign(new Error(), { isNewer: true })
    const pairs = [keys.authority, keys.frontProxyAuthority]
    const keysMatch = pairs.every(({ certPem, keyPem }) =>
      new X509Certificate(certPem).checkPrivateKey(createPrivateKey(keyPem))
    )
    if (!keysMatch || keys.format !== recordFormat || typeof keys.cluster !== 'string') throw new Error()
    createPrivateKey(keys.signingKeyPem)
    validFromMs = Date.parse(new X509Certificate(keys.authority.certPem).validFrom)
  } catch (error) {
    const { code, syscall, isNewer } = error as NodeJS.ErrnoException & { isNewer?: true }
    if (isNewer)
      throw new Error(`${file} was written by a later kabuki: install the version that the other members run`)
    throw new Error(
      `${file} ${syscall === undefined ? 'does not hold the keys of a cluster' : `cannot be read (${code})`}: \`kabuki member keys FILE\` on a member writes them`
    )
  }
  if (validFromMs > Date.now())
    throw new Error(
      `the CA in ${file} is valid from ${new Date(validFromMs).toISOString()}, which this machine's clock has not reached: set the clock`
    )
  return keys
}

export const loadStoredKeys = (dataDir: string): MemberKeys | undefined =>
  fs.existsSync(sharedKeysFile(dataDir)) ? readKeys(sharedKeysFile(dataDir)) : undefined

export function storeKeys(dataDir: string, keys: MemberKeys): void {
  fs.mkdirSync(path.dirname(sharedKeysFile(dataDir)), { recursive: true, mode: 0o700 })
  writeFileAtomically(sharedKeysFile(dataDir), `${JSON.stringify(keys)}\n`)
}

/** The digest of the directory's CA key, or '' if it has none. */
export function readCaDigest(dataDir: string): string {
  try {
    return keyDigest(fs.readFileSync(path.join(dataDir, 'pki', 'ca.crt'), 'utf8'))
  } catch {
    return ''
  }
}

/** Accepts a certificate or a private key, and hashes the public key. */
export const keyDigest = (pem: string): string => digestOf(createPublicKey(pem).export({ type: 'spki', format: 'der' }))

export const digestOf = (data: string | Uint8Array): string => createHash('sha256').update(data).digest('hex')
