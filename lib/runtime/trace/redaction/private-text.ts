// Tracks text that can hold a Secret, such as the output of a container, through the sentences that quote it.
//
// The code that receives such text marks it. A diagnosis can still read it, and the marks are resolved before the
// result leaves the run. If a sentence is cut within the marks, the rest of the quote stays private.

export const hiddenText = '(not shown)'

/** Turns private text into what a reader gets. */
export type Conceal = (text: string) => string

export const hide: Conceal = () => hiddenText

// Unicode reserves these two characters for use within a program.
const opening = '\ufdd0'
const closing = '\ufdd1'
const markPattern = /[\ufdd0\ufdd1]/g
const quotePattern = /\ufdd0[^\ufdd1]*\ufdd1?(?:\s+\ufdd0[^\ufdd1]*\ufdd1?)*|^[^\ufdd0\ufdd1]*\ufdd1/g

const unmark = (text: string): string => text.replace(markPattern, '')

/** Each line gets its own marks, because messages are often split into lines. */
export const markPrivate: Conceal = text => unmark(text).replace(/.+/g, line => `${opening}${line}${closing}`)

/** Replaces the marked text in all strings of plain data. */
export const hidePrivateText = <V>(value: V, replacement = hiddenText): V =>
  mapMarked(value, text => text.replace(quotePattern, () => replacement)) as V

export const revealPrivateText = <V>(value: V): V => mapMarked(value, unmark) as V

/** Whatever has no marks keeps its identity. */
function mapMarked(value: unknown, resolve: (text: string) => string): unknown {
  if (typeof value === 'string') return value.includes(opening) || value.includes(closing) ? resolve(value) : value
  if (Array.isArray(value)) {
    const items = value.map(item => mapMarked(item, resolve))
    return items.every((item, index) => Object.is(item, value[index])) ? value : items
  }
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value
  const entries = Object.entries(value)
  const mapped = mapMarked(entries, resolve) as typeof entries
  return mapped === entries ? value : Object.fromEntries(mapped)
}
