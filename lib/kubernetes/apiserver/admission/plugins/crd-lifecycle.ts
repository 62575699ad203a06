// This plugin rejects new custom objects while their CRD is terminating. The creating transaction also compares the
// CRD's revision, so that no object outlives its CRD.

import type { Plugin } from '../plugin.js'
import { refusal } from '../refusal.js'

const none: readonly never[] = []

export const objectLifecycle: Plugin = {
  name: 'ObjectLifecycle',
  handles: [{ operations: ['CREATE'], resources: ['*'], custom: true }],
  admit({ definitions }, admission) {
    if (definitions.of(admission.call.resource.kind)?.isTerminating !== true) return
    throw refusal(admission, 'create not allowed while custom resource definition is terminating')
  },
  txnPart({ definitions }, { call: { resource } }) {
    const definition = definitions.of(resource.kind)
    if (definition === undefined) return undefined
    const { key, revision: operand } = definition
    return { compares: [{ key, target: 'mod', result: 'equal', operand }], ops: none, keys: none }
  }
}
