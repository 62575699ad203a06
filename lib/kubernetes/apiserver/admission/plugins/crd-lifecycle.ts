// CRD lifecycle: no custom object is made once its definition goes away. The definition looked at is compared in the transaction that makes
// it, so that nothing is left behind.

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
