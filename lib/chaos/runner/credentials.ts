// Reads a running cluster's API address and administrator certificates. It avoids the kubeconfig, because kubectl rewrites that.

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
