// Lines: text that keeps to the width of a terminal.

/** As much of a line as fits; `…` stands for the rest. */
export const fitted = (text: string, width: number): string => (text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1))}…`)

/** Broken between words where it is longer; commands in `backticks` stay whole, to be pasted. */
export function folded(text: string, width: number): string {
  const lines = ['']
  for (const word of text.match(/\n|(?:`[^`\n]*`|\S)+/g) ?? []) {
    const line = lines.at(-1) as string
    if (word === '\n') lines.push('')
    else if (line !== '' && line.length + 1 + word.length > width) lines.push(word)
    else lines[lines.length - 1] = line === '' ? word : `${line} ${word}`
  }
  return lines.join('\n')
}

/** Words with commas between, after a heading, in as many lines as they need; those after the first begin below the words. */
export function listed(heading: string, words: readonly string[], width: number): string {
  const lines: string[] = []
  let line = heading
  for (const [at, word] of words.entries()) {
    const text = at === words.length - 1 ? word : `${word},`
    const isFirst = line.length === heading.length
    if (!isFirst && line.length + 1 + text.length > width) {
      lines.push(line)
      line = ' '.repeat(heading.length) + text
    } else line += isFirst ? text : ` ${text}`
  }
  return [...lines, line].join('\n').trimEnd()
}

/** `1 fault`, `2 faults` */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

/** The first `max` lines, and then a line such as `and 3 more`, followed by `hint`. */
export const firstLines = (lines: readonly string[], max: number, hint = ''): readonly string[] =>
  lines.length <= max ? lines : [...lines.slice(0, max), `and ${lines.length - max} more${hint}`]

/** `a, b, c and 3 more` */
export const firstNames = (names: readonly string[], max: number): string =>
  `${names.slice(0, max).join(', ')}${names.length > max ? ` and ${names.length - max} more` : ''}`
