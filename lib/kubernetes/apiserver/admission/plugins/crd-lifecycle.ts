// CRD lifecycle: no custom object is made once its definition goes away. The definition looked at is compared in the transaction that makes
// it, so that nothing is left behind.

import { errors } from '../../../object/index.js'
import type { Plugin } from '../plugin.js'
import { admittedName } from '../refusal.js'

const none: readonly never[] = []

export const objectLifecycle: Plugin = {
  name: 'ObjectLifecycle',
  handles: [{ operations: ['CREATE'], resources: ['*'], custom: true }],
  admit({ definitions }, { call: { resource }, object }) {
    if (definitions.of(resource.kind)?.isTerminating !== true) return
    const name = object === undefined ? '' : admittedName(object)
    throw errors.forbidden(resource.groupResource, name, 'create not allowed while custom resource definition is terminating')
  },
  txnPart({ definitions }, { call: { resource } }) {
    const definition = definitions.of(resource.kind)
    if (definition === undefined) return undefined
    const { key, revision: operand } = definition
    return { compares: [{ key, target: 'mod', result: 'equal', operand }], ops: none, keys: none }
  }
}
