// An event class groups similar events, such as "a server grants a vote". The name of a class has three lines:
// - the kind of event
// - the actor's role and the event's name
// - the turn and an outline of the content
//
// A search rule can therefore match more events by giving only the first lines.

import type { ActorEvent, Fields } from '../fault-steps/index.js'
import { isWord } from './summarize-states-for-coverage.js'

const outlineKeysMax = 12
const afterChangeMarker = ' after a change'
const lateSaveMarker = 'after a send'

export function classifyEvent({ kind, name, value, turn, hasSent, hasChanged }: ActorEvent, role: string): string {
  if (kind === 'start') return `${kind}\n${role}\n\n`
  if (kind === 'send')
    return `${kind}\n${role} ${name}\n${turn} ${outlineOf(value, 1)}${hasChanged ? afterChangeMarker : ''}\n`
  if (kind !== 'saving' && kind !== 'saved') return `${kind}\n${role} ${name}\n${turn} ${outlineOf(value, 1)}\n`
  const changed = Object.keys(value as Fields).slice(0, outlineKeysMax)
  return `${kind}\n${role} ${kind === 'saving' && hasSent ? lateSaveMarker : ''}\n${turn} ${changed.join()}\n`
}

export const anySendPrefix = 'send\n'

export const classTypePrefix = (name: string): string => name.slice(0, name.indexOf('\n', name.indexOf('\n') + 1) + 1)

export const followsChange = (name: string): boolean => name.endsWith(`${afterChangeMarker}\n`)

export const isLateSave = (name: string): boolean =>
  name.startsWith('saving\n') && classTypePrefix(name).endsWith(`${lateSaveMarker}\n`)

/**
 * Reduces a value to the parts that distinguish the variants of a message: booleans, short words, and whether lists are
 * empty.
 */
function outlineOf(value: unknown, depth: number): string {
  if (typeof value === 'boolean' || value === null || isWord(value)) return String(value)
  if (typeof value !== 'object') return ''
  if (Array.isArray(value)) return value.length === 0 ? '[]' : '[…]'
  if (depth === 0) return '{}'
  let text = ''
  let keys = 0
  for (const key in value) if (keys++ < outlineKeysMax) text += outlineOf((value as Fields)[key], depth - 1)
  return text
}
