// Expands words by performing substitutions, field splitting and pathname expansion, in that order (POSIX, Shell
// Command Language, 2.6).

import { escapePattern, GlobPattern, hasWildcards, unescapePattern } from '../system/glob-patterns.js'
import { type Process, stringOverheadBytes } from '../system/process.js'
import { expandBraces } from './brace-expansion.js'
import { ScriptError } from './control-flow-exceptions.js'
import type { Interpreter } from './interpreter.js'
import { expandParameter } from './parameter-expansion.js'
import { substituteCommand, substituteProcess } from './substitutions.js'
import type { Word, WordPart } from './syntax-tree.js'

/**
 * A fragment of an expanded word. `expanded` text is subject to field splitting, and `quoted` text is never treated as
 * a pattern. A `gap` separates the words of `$@`, and its text is the separator to use if they are joined.
 */
export interface WordFragment {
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
  const args: string[] = []
  let bytes = 0
  for (const sourceWord of words) {
    for (const word of shell.dialect === 'bash' ? expandBraces(sourceWord) : [sourceWord]) {
      for (const { text, pattern } of splitFields(process, await expandToFragments(shell, word), shell.separators)) {
        const names =
          shell.options.has('noglob') || !hasWildcards(pattern) ? undefined : await expandPathnames(shell, pattern)
        if (names?.length === 0 && shell.options.has('failglob')) throw new ScriptError(`no match: ${text}`, true)
        for (const name of names === undefined || (names.length === 0 && !shell.options.has('nullglob'))
          ? [text]
          : names) {
          args.push(name)
          bytes += name.length + stringOverheadBytes
        }
      }
      process.checkMemory(bytes)
    }
  }
  return args
}

/** Expands a word to a single string, without field splitting. `escapeQuoted` is applied to the quoted parts. */
export async function expandText(
  shell: Interpreter,
  word: Word,
  escapeQuoted = (text: string): string => text
): Promise<string> {
  return (await expandToFragments(shell, word))
    .map(({ kind, text }) => (kind === 'quoted' ? escapeQuoted(text) : text))
    .join('')
}

export const expandToPattern = async (shell: Interpreter, word: Word, ignoresCase = false): Promise<GlobPattern> =>
  new GlobPattern(await expandText(shell, word, escapePattern), ignoresCase)

export const expandNumber = async (shell: Interpreter, word: Word): Promise<bigint> =>
  shell.calculate(await expandText(shell, word))

export async function expandToFragments(shell: Interpreter, word: Word): Promise<WordFragment[]> {
  const fragments: WordFragment[] = []
  let bytes = 0
  for (const [at, part] of word.entries()) {
    const home =
      at === 0 && part.kind === 'text' && !part.isQuoted ? expandTilde(shell, part.text, word.length === 1) : undefined
    for (const fragment of home ?? (await expandPart(shell, part))) {
      fragments.push(fragment)
      bytes += fragment.text.length + stringOverheadBytes
    }
    shell.process.checkMemory(bytes)
  }
  return fragments
}

function expandTilde(shell: Interpreter, text: string, isWholeWord: boolean): readonly WordFragment[] | undefined {
  const [found, user] = (isWholeWord ? /^~(root)?(?=\/|$)/ : /^~(root)?(?=\/)/).exec(text) ?? []
  const home = found === undefined ? undefined : user === undefined ? shell.variables.get('HOME') : '/root'
  if (found === undefined || home === undefined) return undefined
  return [
    { kind: 'quoted', text: home },
    { kind: 'literal', text: text.slice(found.length) }
  ]
}

async function expandPart(shell: Interpreter, part: WordPart): Promise<readonly WordFragment[]> {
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
function splitFields(process: Process, fragments: readonly WordFragment[], separators: string): Field[] {
  const fields: Field[] = []
  const hasGlobChars = fragments.some(({ kind, text }) => kind !== 'quoted' && /[*?[]/.test(text))
  let current: Field | undefined
  let endedByBlank = false
  const add = (text: string, isQuoted: boolean): void => {
    if (current === undefined) {
      current = { text: '', pattern: '' }
      if (fields.push(current) % 4096 === 0) process.checkMemory(fields.length * 3 * stringOverheadBytes)
    }
    current.text += text
    if (hasGlobChars) current.pattern += isQuoted ? escapePattern(text) : text
    endedByBlank = false
  }
  for (const { kind, text } of fragments) {
    if (kind === 'gap') current = undefined
    else if (kind !== 'expanded') add(text, kind === 'quoted')
    else {
      let from = 0
      for (let at = 0; at < text.length; at++) {
        const char = text[at] as string
        if (!separators.includes(char)) continue
        if (at > from) add(text.slice(from, at), false)
        from = at + 1
        const isBlank = ' \t\n'.includes(char)
        if (!isBlank && current === undefined && !endedByBlank) add('', false)
        endedByBlank = isBlank && (endedByBlank || current !== undefined)
        current = undefined
      }
      if (from < text.length) add(text.slice(from), false)
    }
  }
  return fields
}

/** Returns the sorted paths that match a pattern. */
async function expandPathnames({ process, options }: Interpreter, pattern: string): Promise<string[]> {
  const segments = pattern.split('/')
  let paths = ['']
  for (const [at, segment] of segments.entries()) {
    const slash = at < segments.length - 1 ? '/' : ''
    if (!hasWildcards(segment)) {
      paths = paths.map(path => path + unescapePattern(segment) + slash)
      continue
    }
    const glob = new GlobPattern(segment, options.has('nocaseglob'))
    const includesHidden = segment.startsWith('.') || options.has('dotglob')
    const next: string[] = []
    for (const path of paths) {
      for (const name of await process.list(path || '.').catch(() => []))
        if ((includesHidden || !name.startsWith('.')) && glob.matches(name)) next.push(path + name + slash)
      process.checkMemory(next.length * (path.length + 2 * stringOverheadBytes))
    }
    paths = next
  }
  const found: string[] = []
  for (const path of paths) if ((await process.stat(path, false)) !== undefined) found.push(path)
  return found.sort()
}
