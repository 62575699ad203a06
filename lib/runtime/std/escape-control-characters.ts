// Escapes characters that a terminal or browser would interpret instead of displaying. This matters because names,
// messages and keys written by one user are shown to others.

/**
 * Matches control characters other than tab and line feed, Unicode line separators, and bidirectional text controls.
 */
const controlCharacters = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029]/gu

/**
 * Replaces control characters with escapes such as `\u001b`. This is JSON's escape syntax, so JSON input keeps its
 * value.
 */
export const toPrintable = (text: string): string =>
  text.replace(controlCharacters, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)

/**
 * Makes text printable on a single line. Use it in lists and tables, where a second line would look like another entry.
 */
export const toPrintableLine = (text: string): string => toPrintable(text.trim().replace(/\s+/g, ' '))

const entities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;'
}

/** Escapes text for an HTML element or a quoted attribute. */
export const escapeHtml = (text: string): string =>
  toPrintable(text).replace(/[&<>"']/g, character => entities[character] as string)
