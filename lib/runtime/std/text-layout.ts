// Truncates and wraps text to fit a terminal.

import wrap from 'word-wrap'

/** Truncates a line to `width` characters, ending it with `…` if anything was removed. */
export const truncateToWidth = (text: string, width: number): string =>
  text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1))}…`

/** This private-use character stands for a space at which a line must not break. */
const fixedSpace = '\ue000'
const fixSpaces = (text: string): string => text.replace(/\s/g, fixedSpace)

const wrapLine = (line: string, width: number, newline = '\n'): string =>
  wrap(line, {
    width: Math.max(1, Math.min(Math.floor(width), line.length)),
    indent: '',
    newline,
    trim: true
  }).replaceAll(fixedSpace, ' ')

/** Wraps text between words. Commands in backticks are never split, so that they can be pasted. */
export function wrapText(text: string, width: number): string {
  const lines = text.replace(/`[^`\n]*`/g, fixSpaces).split('\n')
  return lines.map(line => wrapLine(line.trim().replace(/\s+/g, ' '), width)).join('\n')
}

/** Formats a heading followed by a comma-separated list. Wrapped lines are indented to align with the first item. */
export function formatWrappedList(heading: string, items: readonly string[], width: number): string {
  const list = wrapLine(items.map(fixSpaces).join(', '), width - heading.length, `\n${' '.repeat(heading.length)}`)
  return (heading + list).trimEnd()
}

/** Formats a count with its noun, such as `1 fault` or `2 faults`. */
export const formatCount = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

/** Returns the first `max` lines. If there are more, it adds a line such as `and 3 more`, followed by `hint`. */
export const firstLines = (lines: readonly string[], max: number, hint = ''): readonly string[] =>
  lines.length <= max ? lines : [...lines.slice(0, max), `and ${lines.length - max} more${hint}`]

/** Joins the first `max` names and counts the rest, as in `a, b, c and 3 more`. */
export const firstNames = (names: readonly string[], max: number): string =>
  `${names.slice(0, max).join(', ')}${names.length > max ? ` and ${names.length - max} more` : ''}`
