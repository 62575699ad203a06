// Truncates and wraps text to fit a terminal.

/** Truncates a line to `width` characters, ending it with `…` if anything was removed. */
export const truncateToWidth = (text: string, width: number): string =>
  text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1))}…`

/** Wraps text between words. Commands in backticks are never split, so that they can be pasted. */
export function wrapText(text: string, width: number): string {
  const lines = ['']
  for (const word of text.match(/\n|(?:`[^`\n]*`|\S)+/g) ?? []) {
    const line = lines.at(-1) as string
    if (word === '\n') lines.push('')
    else if (line !== '' && line.length + 1 + word.length > width) lines.push(word)
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`
  }
  return lines.join('\n')
}

/** Formats a heading followed by a comma-separated list. Wrapped lines are indented to align with the first item. */
export function formatWrappedList(heading: string, items: readonly string[], width: number): string {
  const lines: string[] = []
  let line = heading
  for (const [at, item] of items.entries()) {
    const text = at === items.length - 1 ? item : `${item},`
    const isFirst = line.length === heading.length
    if (!isFirst && line.length + 1 + text.length > width) {
      lines.push(line)
      line = ' '.repeat(heading.length) + text
    } else line += isFirst ? text : ` ${text}`
  }
  return [...lines, line].join('\n').trimEnd()
}

/** Formats a count with its noun, such as `1 fault` or `2 faults`. */
export const formatCount = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

/** Returns the first `max` lines. If there are more, it adds a line such as `and 3 more`, followed by `hint`. */
export const firstLines = (lines: readonly string[], max: number, hint = ''): readonly string[] =>
  lines.length <= max ? lines : [...lines.slice(0, max), `and ${lines.length - max} more${hint}`]

/** Joins the first `max` names and counts the rest, as in `a, b, c and 3 more`. */
export const firstNames = (names: readonly string[], max: number): string =>
  `${names.slice(0, max).join(', ')}${names.length > max ? ` and ${names.length - max} more` : ''}`
