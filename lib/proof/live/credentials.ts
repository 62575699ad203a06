// Credentials: where the API of a running cluster is, and the certificates of its administrator. Not from its kubeconfig, which kubectl rewrites.

import { readFileSync } from 'node:fs'
import * as path from 'node:path'

export interface Credentials {
  readonly server: URL
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export function credentialsOf({ api, dataDir }: { readonly api: string; readonly dataDir: string }): Credentials {
  const pem = (name: string): string => readFileSync(path.join(dataDir, 'pki', name), 'utf8')
  return { server: new URL(api), ca: pem('ca.crt'), cert: pem('admin.crt'), key: pem('admin.key') }
}

/** Of a kubeconfig as kabuki wrote it. */
export function readCredentials(kubeconfig: string): Credentials {
  const config = JSON.parse(readFileSync(kubeconfig, 'utf8'))
  const pem = (base64: string): string => Buffer.from(base64, 'base64').toString()
  const { cluster } = config.clusters[0]
  const { user } = config.users[0]
  return {
    server: new URL(cluster.server),
    ca: pem(cluster['certificate-authority-data']),
    cert: pem(user['client-certificate-data']),
    key: pem(user['client-key-data'])
  }
}
