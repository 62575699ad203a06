// Converts actions to and from their arguments in a link (see `share-link-format.ts`). The targets come first, followed
// by options that are named like the command's flags (`for=10s`). A few released short forms are also supported:
// `kill:A:power:down`, `slow:A:200:B`, and a bare `heal` for all faults.

import { camelCase, faultKindOf, faultOptionsOf, findFaultKind, formatOption } from '../../../faults/index.js'
import { type Action, isActionName, isFault, isRaftAction, readAction } from '../actions/index.js'
import {
  type ActionArgs,
  type ActionCodec,
  type PlaygroundLink,
  parseLink,
  type SimLink,
  writeLink
} from './share-link-format.js'

export const actionCodec: ActionCodec = {
  write: actionToArgs,
  read: (name, args) => (isActionName(name) ? readAction(argsToFields(name, args)) : undefined)
}

/** Returns undefined if the run exceeds a link's limits on actions, length or time. */
export const formatLink = (link: PlaygroundLink | SimLink): string | undefined => writeLink(link, actionCodec)

/** Returns the parsed link or an error message. */
export const readLink = (text: string): PlaygroundLink | SimLink | string => parseLink(text, actionCodec)

function actionToArgs(action: Action): ActionArgs {
  if (action.action === 'scale') return { args: [action.key, String(action.replicas)], options: [] }
  if (action.action === 'edit') return { args: [action.key, JSON.stringify(action.patch)], options: [] }
  if (isRaftAction(action))
    return { args: action.targets, options: 'message' in action ? [['message', String(action.message)]] : [] }
  if (!isFault(action)) return { args: [action.action === 'apply' ? action.text : action.key], options: [] }
  const args = [...action.targets]
  const fields: Record<string, unknown> = { ...action }
  if (action.action === 'kill') {
    args.push(...(action.power === true ? ['power'] : []), ...(action.stayDown === true ? ['down'] : []))
    Object.assign(fields, { power: undefined, stayDown: undefined })
  } else if (action.action === 'slow') {
    args.splice(1, 0, String(action.delayMs))
    fields.delayMs = undefined
  } else if (action.action === 'heal' && args.length === 0) fields.all = action.all === true ? undefined : false
  const options = Object.entries(faultOptionsOf(faultKindOf(action))).flatMap(([field, option]) =>
    fields[field] === undefined ? [] : [[option.flag, formatOption(option, fields[field])]]
  )
  return { args, options: action.id === undefined ? options : [...options, ['id', action.id]] }
}

/** Converts a link's arguments to the input of `readAction`. */
function argsToFields(action: string, { args, options }: ActionArgs): object {
  const [first, second, ...rest] = args
  if (action === 'apply') return { action, text: first }
  if (action === 'edit') return { action, key: first, patch: parseJson(second) }
  if (action === 'remove' || action === 'restart') return { action, key: first }
  if (action === 'scale')
    return { action, key: first, replicas: /^\d+$/.test(second ?? '') ? Number(second) : undefined }
  const kind = findFaultKind(action)
  const flags = Object.values(kind === undefined ? {} : faultOptionsOf(kind)).flatMap(({ type, flag }) =>
    type === 'flag' ? [flag] : []
  )
  const read = (flag: string, text = ''): unknown =>
    flags.includes(flag) && /^(true|false)$/.test(text) ? text === 'true' : text
  const optionFields = Object.fromEntries(options.map(([flag = '', text]) => [camelCase(flag), read(flag, text)]))
  const fault = { ...optionFields, action, targets: args }
  if (action === 'kill') return { ...fault, targets: args.slice(0, 1), ...killFlags(args.slice(1)) }
  if (action === 'slow' && second !== undefined) return { ...fault, targets: [first, ...rest], delayMs: Number(second) }
  return action === 'heal' && first === undefined ? { all: true, ...fault } : fault
}

const killFlags = (args: readonly string[]): object =>
  Object.fromEntries(args.map(arg => [arg === 'down' ? 'stayDown' : arg, true]))

function parseJson(text = ''): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
