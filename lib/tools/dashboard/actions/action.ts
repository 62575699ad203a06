// An action is a fault, an object change or an intervention in Raft that a user requests, as plain data. The dashboard
// and the playground share this type. The dashboard's route, playground links and trace records call an action a
// `deed`, because those formats are released.

import {
  type Fault,
  FaultError,
  describeFault as faultSentence,
  findFaultKind,
  readFault
} from '../../../faults/index.js'
import { isObjectActionName, type ObjectAction, replicasMax, textLengthMax } from './object-action.js'
import { describeObjectKey } from './object-key.js'
import { describeRaftAction, isRaftAction, isRaftActionName, type RaftAction, readRaftAction } from './raft-action.js'

export type Action = Fault | ObjectAction | RaftAction

/** A key has at most a group, a plural, a namespace and a name. */
const keyLengthMax = 1024

type Fields = Readonly<Record<string, unknown>>

export const isFault = (action: Action): action is Fault => !isObjectActionName(action.action) && !isRaftAction(action)

export const isActionName = (name: unknown): boolean =>
  isObjectActionName(name) || isRaftActionName(name) || findFaultKind(name) !== undefined

/** Validates untrusted input. Returns the action or an error message. */
export function readAction(value: unknown): Action | string {
  if (typeof value !== 'object' || value === null) return 'an action must be an object'
  const fields = value as Fields
  const { action } = fields
  if (!isActionName(action)) return `unknown action ${JSON.stringify(action)}`
  if (isRaftActionName(action)) return readRaftAction(action, fields)
  return isObjectActionName(action) ? parseObjectAction(action, fields) : tryReadFault(fields)
}

function parseObjectAction(
  action: ObjectAction['action'],
  { text, key, replicas, patch }: Fields
): ObjectAction | string {
  if (action !== 'apply') {
    if (typeof key !== 'string' || key === '' || key.length > keyLengthMax)
      return `${action} needs the key of an object`
    if (action === 'edit') return parseEdit(key, patch)
    if (action !== 'scale') return { action, key }
    const isCount =
      typeof replicas === 'number' && Number.isInteger(replicas) && replicas >= 0 && replicas <= replicasMax
    return isCount ? { action, key, replicas } : `replicas must be a whole number from 0 to ${replicasMax}`
  }
  if (typeof text !== 'string' || text.trim() === '') return 'apply needs YAML or JSON text'
  return text.length > textLengthMax
    ? `the text is too large: the limit is ${textLengthMax / 1024} KiB`
    : { action, text }
}

function parseEdit(key: string, patch: unknown): ObjectAction | string {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return 'edit needs a patch as a JSON object'
  return JSON.stringify(patch).length > textLengthMax
    ? `the change is too large: the limit is ${textLengthMax / 1024} KiB`
    : { action: 'edit', key, patch: patch as Fields }
}

function tryReadFault(fields: Fields): Fault | string {
  try {
    return readFault(fields)
  } catch (error) {
    if (error instanceof FaultError) return error.message
    throw error
  }
}

/** Describes the action in a sentence addressed to the user, such as "You apply objects". */
export function describeAction(action: Action): string {
  if (isFault(action)) return faultSentence(action)
  if (isRaftAction(action)) return describeRaftAction(action)
  if (action.action === 'apply') return 'You apply objects'
  const object = describeObjectKey(action.key)
  if (action.action === 'scale') return `You scale ${object} to ${action.replicas}`
  return `You ${action.action === 'remove' ? 'delete' : action.action} ${object}`
}
