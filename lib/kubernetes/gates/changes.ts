// Changes: behaviour that upstream changed without a feature gate, and the first version that has it. Code asks for a change by its
// name, as it asks for a gate. Users cannot switch these.

import type { KubernetesVersion } from './versions.js'

export const changes = {
  MutatingAdmissionPolicyV1: '1.36'
} as const satisfies Readonly<Record<string, KubernetesVersion>>
