// Reads a running cluster's API address and administrator certificates. It avoids the kubeconfig, because kubectl rewrites that.

import { readFileSync } from 'node:fs'
import * as path from 'node:path'

export interface AdminCredentials {
  readonly server: URL
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export function readAdminCredentials({ api, dataDir }: { readonly api: string; readonly dataDir: string }): AdminCredentials {
  const readPem = (name: string): string => readFileSync(path.join(dataDir, 'pki', name), 'utf8')
  return { server: new URL(api), ca: readPem('ca.crt'), cert: readPem('admin.crt'), key: readPem('admin.key') }
}
