// Converts actions to and from their arguments in a link (see `link-format.ts`). The targets come first, followed by
// options that are named like the command's flags (`for=10s`). A few released short forms are also supported:
// `kill:A:power:down`, `slow:A:200:B`, and a bare `heal` for all faults.

import { camelCase, formatOption, kindNamed, kindOf, optionsOf } from '../../faults/index.js'
import { type Action, isActionName, isFault, isRaftAction, readAction } from '../actions/index.js'
import { type PlaygroundLink, parseLink, type SimLink, type Spelling, type Words, writeLink } from './link-format.js'

export const spelling: Spelling = {
  write: wordsOf,
  read: (name, words) => (isActionName(name) ? readAction(fieldsOf(name, words)) : undefined)
}

/** Returns undefined if the run exceeds a link's limits on actions, length or time. */
export const linkText = (link: PlaygroundLink | SimLink): string | undefined => writeLink(link, spelling)

/** Returns the parsed link or an error message. */
export const readLink = (text: string): PlaygroundLink | SimLink | string => parseLink(text, spelling)

function wordsOf(action: Action): Words {
  if (action.action === 'scale') return { words: [action.key, String(action.replicas)], options: [] }
  if (isRaftAction(action)) return { words: action.targets, options: 'message' in action ? [['message', String(action.message)]] : [] }
  if (!isFault(action)) return { words: [action.action === 'apply' ? action.text : action.key], options: [] }
  const words = [...action.targets]
  const fields: Record<string, unknown> = { ...action }
  if (action.action === 'kill') {
    words.push(...(action.power === true ? ['power'] : []), ...(action.stayDown === true ? ['down'] : []))
    Object.assign(fields, { power: undefined, stayDown: undefined })
  } else if (action.action === 'slow') {
    words.splice(1, 0, String(action.delayMs))
    fields.delayMs = undefined
  } else if (action.action === 'heal' && words.length === 0) fields.all = action.all === true ? undefined : false
  const options = Object.entries(optionsOf(kindOf(action))).flatMap(([field, option]) =>
    fields[field] === undefined ? [] : [[option.flag, formatOption(option, fields[field])]]
  )
  return { words, options: action.id === undefined ? options : [...options, ['id', action.id]] }
}

/** Converts a link's arguments to the input of `readAction`. */
function fieldsOf(action: string, { words, options }: Words): object {
  const [first, second, ...rest] = words
  if (action === 'apply') return { action, text: first }
  if (action === 'remove' || action === 'restart') return { action, key: first }
  if (action === 'scale') return { action, key: first, replicas: /^\d+$/.test(second ?? '') ? Number(second) : undefined }
  const kind = kindNamed(action)
  const flags = Object.values(kind === undefined ? {} : optionsOf(kind)).flatMap(({ type, flag }) => (type === 'flag' ? [flag] : []))
  const read = (flag: string, text = ''): unknown => (flags.includes(flag) && /^(true|false)$/.test(text) ? text === 'true' : text)
  const given = Object.fromEntries(options.map(([flag = '', text]) => [camelCase(flag), read(flag, text)]))
  const fault = { ...given, action, targets: words }
  if (action === 'kill') return { ...fault, targets: words.slice(0, 1), ...killFlags(words.slice(1)) }
  if (action === 'slow' && second !== undefined) return { ...fault, targets: [first, ...rest], delayMs: Number(second) }
  return action === 'heal' && first === undefined ? { all: true, ...fault } : fault
}

const killFlags = (words: readonly string[]): object => Object.fromEntries(words.map(word => [word === 'down' ? 'stayDown' : word, true]))
