// This plugin rejects new custom objects while their CRD is terminating. The creating transaction also compares the
// CRD's revision, so that no object outlives its CRD.

import { admissionForbidden } from '../forbidden-errors.js'
import type { AdmissionPlugin } from '../plugin.js'

const none: readonly never[] = []

export const objectLifecycle: AdmissionPlugin = {
  name: 'ObjectLifecycle',
  handles: [{ operations: ['CREATE'], resources: ['*'], custom: true }],
  admit({ definitions }, admission) {
    if (definitions.forKind(admission.call.resource.kind)?.isTerminating !== true) return
    throw admissionForbidden(admission, 'create not allowed while custom resource definition is terminating')
  },
  txnPart({ definitions }, { call: { resource } }) {
    const definition = definitions.forKind(resource.kind)
    if (definition === undefined) return undefined
    const { key, revision: operand } = definition
    return { compares: [{ key, target: 'mod', result: 'equal', operand }], ops: none, keys: none }
  }
}
