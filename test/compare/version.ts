// Version: the Kubernetes that is compared, which KABUKI_KUBERNETES_VERSION chooses, and what it serves.

import { readApiTable } from '../../build/schemas/api-table.js'
import { buildModels } from '../../build/schemas/models.js'
import { servedKinds } from '../../build/schemas/served.js'
import { defaultVersion, parseVersion, versionVariable } from '../../lib/kubernetes/gates/index.js'

export const version = parseVersion(process.env[versionVariable] || defaultVersion)
export const kinds = servedKinds(version)

/** Unlike those of the server, these schemas have the values of enums. */
export const models = Object.fromEntries(
  [...buildModels(version, readApiTable(version), new Map()).byName].map(([name, { schema }]) => [name, schema])
)
