// Escapes characters that a terminal or browser would interpret instead of displaying. This matters because names,
// messages and keys written by one user are shown to others.

/** Matches control characters other than tab and line feed, Unicode line separators, and bidirectional text controls. */
const obeyed = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029]/gu

/** Replaces control characters with escapes such as `\u001b`. This is JSON's escape syntax, so JSON input keeps its value. */
export const printable = (text: string): string => text.replace(obeyed, sign => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`)

/** Makes text printable on a single line. Use it in lists and tables, where a second line would look like another entry. */
export const printableLine = (text: string): string => printable(text.trim().replace(/\s+/g, ' '))
