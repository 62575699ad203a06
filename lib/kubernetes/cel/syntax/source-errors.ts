// Formats errors in the source of an expression as cel-go does, with the position, the source line and a caret below it
// (common/error.go).

export interface SourceError {
  /** The offset in the source, in UTF-16 code units. */
  readonly at: number
  readonly text: string
}

/** Aborts parsing, because the text after a syntax error cannot be parsed reliably. */
export class CelSyntaxError extends Error {
  readonly sourceError: SourceError

  constructor(at: number, text: string) {
    super(text)
    this.sourceError = { at, text }
  }
}

const errorsMax = 100

export function formatSourceErrors(source: string, errors: readonly SourceError[]): string {
  const sorted = errors.toSorted((a, b) => a.at - b.at)
  const lines = sorted.slice(0, errorsMax).map(error => format(source, error))
  if (sorted.length > errorsMax) lines.push(`${sorted.length - errorsMax} more errors were truncated`)
  return lines.join('\n')
}

function format(source: string, { at, text }: SourceError): string {
  const before = source.slice(0, at).split('\n')
  const line = (source.split('\n')[before.length - 1] ?? '').replaceAll('\t', ' ')
  const column = [...(before.at(-1) as string)].length
  const characters = [...line]
  const marks = characters.slice(0, column).map(character => (isWide(character) ? '\uff0e' : '.'))
  const mark = isWide(characters[column] ?? '') ? '\uff3e' : '^'
  return `ERROR: <input>:${before.length}:${column + 1}: ${text}\n | ${line}\n | ${marks.join('')}${mark}`
}

const isWide = (character: string): boolean => (character.codePointAt(0) ?? 0) > 0x7f
