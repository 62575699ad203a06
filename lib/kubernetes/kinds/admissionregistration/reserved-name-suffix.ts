// Upstream reserves a name suffix for webhooks and policies that it loads from static manifests. kabuki loads no such
// manifests, but reserves the same names.

import type { Gates } from '../../feature-gates/index.js'
import { type ApiObject, type FieldError, field } from '../../object/index.js'

const suffix = '.static.k8s.io'
const reservedMessage = `names ending with "${suffix}" are reserved for static manifest-based configurations and cannot be managed via the API`

export const staticNameChecks = {
  validateNew: ({ metadata: { name } }: ApiObject, gates?: Gates): readonly FieldError[] =>
    gates?.has('ManifestBasedAdmissionControlConfig') && name?.endsWith(suffix)
      ? [field.invalid('metadata.name', name, reservedMessage)]
      : [],
  warnings: ({ metadata: { name } }: ApiObject, _old: unknown, gates?: Gates): readonly string[] =>
    gates?.has('StaticNameWarnings') && name?.endsWith(suffix) ? [`metadata.name: ${reservedMessage}`] : []
}
