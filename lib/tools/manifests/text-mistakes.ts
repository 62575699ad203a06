// Names the mistakes in a YAML file that a parser or the API reports only by their symptom.

import { errorAt, type Manifest } from './manifest.js'

export interface TextMistake {
  readonly line: number
  /** The key on that line, or an empty string. */
  readonly key: string
  readonly found: string
  readonly text: string
}

const placeholder =
  /\{\{[^{}]{1,200}\}\}|\{%[^%]{1,200}%\}|\$\{[^{}]{1,200}\}|\$[A-Z_][A-Z\d_]{1,200}|<[A-Za-z][\w -]{1,60}>/
const mistakes: readonly (readonly [RegExp, (found: string) => string])[] = [
  [/^ *\t/, () => 'this line is indented with a tab: YAML allows only spaces'],
  [/^```/, () => 'this line is a Markdown code fence: remove it'],
  [/^(<{7}|>{7}) /, () => 'this line marks a merge conflict: resolve it'],
  [/^ {0,2}\/\//, () => 'this line is a // comment: JSON has no comments, and YAML starts them with #'],
  [/[\u00a0\u202f]/, () => 'this line has a non-breaking space, perhaps copied from a web page: use a normal space'],
  [/[\u200b\u2060]/, () => 'this line has a zero-width space, perhaps copied from a web page: remove it'],
  [/: [\u2018\u201c]/, () => 'this line has typographic quotes: use straight ones'],
  [
    placeholder,
    found => `${found} is an unrendered placeholder: render the template first, or pass the folder of its Helm chart`
  ]
]
const suspectsMax = 50

export const splitLines = (text: string): string[] => text.split(/\r\n?|\n/)

/** Searches the lines from `first` to `last`, which count from 1. */
export function findMistakes(lines: readonly string[], first: number, last: number): TextMistake[] {
  const all: TextMistake[] = []
  for (let line = first; line <= last && all.length < suspectsMax; line++) {
    const source = lines[line - 1] ?? ''
    const [pattern, describe] =
      (/^ *#/.test(source) ? undefined : mistakes.find(([candidate]) => candidate.test(source))) ?? []
    const found = pattern?.exec(source)?.[0]
    if (found !== undefined && describe !== undefined)
      all.push({ line, key: /^[\s-]*(\w+):/.exec(source)?.[1] ?? '', found, text: describe(found) })
  }
  return all
}

/** Explains an error of the YAML parser, which may notice a mistake only on the next line. */
export function describeSyntaxError(file: string, text: string, error: unknown): string {
  const [, digits, reason = ''] = /^(?:yaml: )?(?:line (\d+): )?([\s\S]*)$/.exec((error as Error).message) ?? []
  if (digits === undefined) return errorAt({ file }, reason).message
  const line = Number(digits)
  // Only the braces of a template can break the syntax. `$NAME` is usually part of a script.
  const [cause] = findMistakes(splitLines(text), line - 1, line).filter(
    ({ found, line: at }) => !/^[$<]\w/.test(found) && (at === line || found[0] !== '$')
  )
  return errorAt({ file, line: cause?.line ?? line }, cause?.text ?? reason).message
}

/** The API accepts such an image, but no pod can start with it. */
export function rejectPlaceholderImage({ file, suspects = [] }: Manifest, images: readonly string[]): void {
  const cause = suspects.find(({ found }) => images.some(image => String(image).includes(found)))
  if (cause !== undefined) throw errorAt({ file, line: cause.line }, cause.text)
}
