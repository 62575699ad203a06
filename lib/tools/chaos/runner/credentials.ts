// Reads a running cluster's API address and administrator certificates. It avoids the kubeconfig, because kubectl
// rewrites that.

import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import type { ApiCredentials } from '../../../io/api-transport/node/index.js'

export type AdminCredentials = ApiCredentials

export function readAdminCredentials({
  api,
  dataDir
}: {
  readonly api: string
  readonly dataDir: string
}): AdminCredentials {
  const readPem = (name: string): string => readFileSync(path.join(dataDir, 'pki', name), 'utf8')
  return { server: new URL(api), ca: readPem('ca.crt'), cert: readPem('admin.crt'), key: readPem('admin.key') }
}

/**
 * API fault rules skip this user unless they name it, so inspecting a cluster does not count towards their hit limits.
 */
export const toolHeaders = { 'impersonate-user': 'system:root', 'impersonate-group': 'system:masters' }
