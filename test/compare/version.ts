// The Kubernetes version to compare, which KABUKI_KUBERNETES_VERSION selects, and the kinds that it serves.

import { buildModels } from '../../build/schemas/openapi-models.js'
import { servedKinds } from '../../build/schemas/served-kinds.js'
import { readApiTable } from '../../build/schemas/table-of-go-structs.js'
import { defaultVersion, parseVersion, versionVariable } from '../../lib/kubernetes/feature-gates/index.js'

export const version = parseVersion(process.env[versionVariable] || defaultVersion)
export const kinds = servedKinds(version)

/** Unlike the server's schemas, these include enum values. */
export const models = Object.fromEntries(
  [...buildModels(version, readApiTable(version), new Map()).byName].map(([name, { schema }]) => [name, schema])
)
