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
