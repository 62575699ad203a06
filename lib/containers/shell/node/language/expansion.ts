// Expands words by performing substitutions, field splitting and pathname expansion, in that order (POSIX, Shell
// Command Language, 2.6).

import { escapePattern, hasWildcards, Pattern, unescapePattern } from '../system/patterns.js'
import { type Process, stringBytes } from '../system/process.js'
import { expandBraces } from './braces.js'
import type { Interpreter } from './interpreter.js'
import { ScriptError } from './jumps.js'
import { expandParameter } from './parameters.js'
import { substituteCommand, substituteProcess } from './substitutions.js'
import type { Part, Word } from './syntax.js'

/**
 * A fragment of an expanded word. `expanded` text is subject to field splitting, and `quoted` text is never treated as
 * a pattern. A `gap` separates the words of `$@`, and its text is the separator to use if they are joined.
 */
export interface Piece {
  readonly kind: 'literal' | 'quoted' | 'expanded' | 'gap'
  readonly text: string
}

interface Field {
  text: string
  pattern: string
}

/** Expands words into the arguments of a command. */
export async function expandWords(shell: Interpreter, words: readonly Word[]): Promise<string[]> {
  const { process } = shell
  const all: string[] = []
  let bytes = 0
  for (const written of words) {
    for (const word of shell.dialect === 'bash' ? expandBraces(written) : [written]) {
      for (const { text, pattern } of fieldsOf(process, await piecesOf(shell, word), shell.separators)) {
        const names = shell.options.has('noglob') || !hasWildcards(pattern) ? undefined : await expandPattern(shell, pattern)
        if (names?.length === 0 && shell.options.has('failglob')) throw new ScriptError(`no match: ${text}`, true)
        for (const name of names === undefined || (names.length === 0 && !shell.options.has('nullglob')) ? [text] : names) {
          all.push(name)
          bytes += name.length + stringBytes
        }
      }
      process.afford(bytes)
    }
  }
  return all
}

/** Expands a word to a single string, without field splitting. `protect` is applied to the quoted parts. */
export async function expandText(shell: Interpreter, word: Word, protect = (text: string): string => text): Promise<string> {
  return (await piecesOf(shell, word)).map(({ kind, text }) => (kind === 'quoted' ? protect(text) : text)).join('')
}

export const expandToPattern = async (shell: Interpreter, word: Word, ignoresCase = false): Promise<Pattern> =>
  new Pattern(await expandText(shell, word, escapePattern), ignoresCase)

export const expandNumber = async (shell: Interpreter, word: Word): Promise<bigint> => shell.calculate(await expandText(shell, word))

export async function piecesOf(shell: Interpreter, word: Word): Promise<Piece[]> {
  const pieces: Piece[] = []
  let bytes = 0
  for (const [at, part] of word.entries()) {
    const home = at === 0 && part.kind === 'text' && !part.isQuoted ? tilde(shell, part.text, word.length === 1) : undefined
    for (const piece of home ?? (await expandPart(shell, part))) {
      pieces.push(piece)
      bytes += piece.text.length + stringBytes
    }
    shell.process.afford(bytes)
  }
  return pieces
}

function tilde(shell: Interpreter, text: string, isWhole: boolean): readonly Piece[] | undefined {
  const [found, user] = (isWhole ? /^~(root)?(?=\/|$)/ : /^~(root)?(?=\/)/).exec(text) ?? []
  const home = found === undefined ? undefined : user === undefined ? shell.variables.get('HOME') : '/root'
  if (found === undefined || home === undefined) return undefined
  return [
    { kind: 'quoted', text: home },
    { kind: 'literal', text: text.slice(found.length) }
  ]
}

async function expandPart(shell: Interpreter, part: Part): Promise<readonly Piece[]> {
  switch (part.kind) {
    case 'text':
      return [{ kind: part.isQuoted ? 'quoted' : 'literal', text: part.text }]
    case 'parameter':
      return expandParameter(shell, part)
    case 'command':
      return [{ kind: part.isQuoted ? 'quoted' : 'expanded', text: await substituteCommand(shell, part.body) }]
    case 'arithmetic':
      return [{ kind: part.isQuoted ? 'quoted' : 'expanded', text: String(await expandNumber(shell, part.expression)) }]
    case 'process':
      return [{ kind: 'quoted', text: substituteProcess(shell, part.body, part.isInput) }]
    case 'array':
      throw new ScriptError('syntax error: unexpected "("')
    case 'bad':
      throw new ScriptError(`${part.source}: bad substitution`, true)
  }
}

/**
 * Splits text into fields. Whitespace in IFS only separates fields. Every other IFS character terminates a field, even
 * an empty one.
 */
function fieldsOf(process: Process, pieces: readonly Piece[], separators: string): Field[] {
  const fields: Field[] = []
  const mayMatch = pieces.some(({ kind, text }) => kind !== 'quoted' && /[*?[]/.test(text))
  let open: Field | undefined
  let endedByBlank = false
  const add = (text: string, isQuoted: boolean): void => {
    if (open === undefined) {
      open = { text: '', pattern: '' }
      if (fields.push(open) % 4096 === 0) process.afford(fields.length * 3 * stringBytes)
    }
    open.text += text
    if (mayMatch) open.pattern += isQuoted ? escapePattern(text) : text
    endedByBlank = false
  }
  for (const { kind, text } of pieces) {
    if (kind === 'gap') open = undefined
    else if (kind !== 'expanded') add(text, kind === 'quoted')
    else {
      let from = 0
      for (let at = 0; at < text.length; at++) {
        const char = text[at] as string
        if (!separators.includes(char)) continue
        if (at > from) add(text.slice(from, at), false)
        from = at + 1
        const isBlank = ' \t\n'.includes(char)
        if (!isBlank && open === undefined && !endedByBlank) add('', false)
        endedByBlank = isBlank && (endedByBlank || open !== undefined)
        open = undefined
      }
      if (from < text.length) add(text.slice(from), false)
    }
  }
  return fields
}

/** Returns the sorted paths that match a pattern. */
async function expandPattern({ process, options }: Interpreter, pattern: string): Promise<string[]> {
  const steps = pattern.split('/')
  let paths = ['']
  for (const [at, step] of steps.entries()) {
    const slash = at < steps.length - 1 ? '/' : ''
    if (!hasWildcards(step)) {
      paths = paths.map(path => path + unescapePattern(step) + slash)
      continue
    }
    const wanted = new Pattern(step, options.has('nocaseglob'))
    const showsHidden = step.startsWith('.') || options.has('dotglob')
    const next: string[] = []
    for (const path of paths) {
      for (const name of await process.list(path || '.').catch(() => []))
        if ((showsHidden || !name.startsWith('.')) && wanted.matches(name)) next.push(path + name + slash)
      process.afford(next.length * (path.length + 2 * stringBytes))
    }
    paths = next
  }
  const found: string[] = []
  for (const path of paths) if ((await process.stat(path, false)) !== undefined) found.push(path)
  return found.sort()
}
