// Printable: text that a terminal or a browser only shows. Users write names, messages and keys, and other users read them.

/** Control characters but tab and line feed, separators of lines, and what changes the direction of writing. */
const obeyed = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029]/gu

/** What a screen would obey stands as `\u001b`. JSON stays JSON of the same value, since that is its own escape. */
export const printable = (text: string): string => text.replace(obeyed, sign => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`)

/** For a place in a list or a table, where a second line would pass for another entry. */
export const printableLine = (text: string): string => printable(text.trim().replace(/\s+/g, ' '))
