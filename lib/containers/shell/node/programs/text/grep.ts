// Implements grep(1). Each matching line is printed immediately, so grep works on the output of `tail -f`.

import { baseName } from '../../system/byte-strings.js'
import { ProgramError, strerror, unsupported } from '../../system/errors.js'
import { type ParsedOptions, parseOptions } from '../../system/getopt-parser.js'
import { GlobPattern } from '../../system/glob-patterns.js'
import { iterateLines, readLines } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import { Regex, type RegexMatch, type RegexSyntax } from '../../system/regex.js'
import type { Stream } from '../../system/streams.js'
import { walk } from '../files/walk.js'

const optionSpec =
  'E|extended-regexp F|fixed-strings G|basic-regexp P|perl-regexp e|regexp= f|file= i|ignore-case v|invert-match w|word-regexp ' +
  'x|line-regexp c|count l|files-with-matches L|files-without-match m|max-count= o|only-matching q|quiet|silent s|no-messages ' +
  'n|line-number h|no-filename H|with-filename r|recursive R|dereference-recursive A|after-context= B|before-context= C|context= ' +
  'a|text I z|null-data line-buffered color|colour? include= exclude= exclude-dir='
const syntaxes: Readonly<Record<string, RegexSyntax>> = { E: 'extended', F: 'fixed', G: 'basic', P: 'perl' }

const grep: Program = async (process, args) => {
  const options = parseOptions(args, optionSpec)
  if (options.value('color') === 'always') throw unsupported('option --color=always')
  const names = [...options.operands]
  const patterns = options.has('e', 'f') ? options.values('e') : names.splice(0, 1)
  if (patterns.length === 0 && !options.has('f')) throw new ProgramError('usage: grep [OPTION]... PATTERN [FILE]...', 2)
  let sources = patterns.flatMap(source => source.split('\n'))
  for (const file of options.values('f')) sources = sources.concat(await readLines(process, file, '\n', 2))
  const matchers = sources.map(source => createMatcher(source, options))
  const isRecursive = options.has('r', 'R')
  let [isFound, hasFailed] = [false, false]
  const searchFile = async (path: string, printsName: boolean): Promise<void> => {
    const displayName = path === '-' ? '(standard input)' : names.length === 0 ? path.slice(2) : path
    const label = options.last('h', 'H') === 'H' || (printsName && !options.has('h')) ? displayName : undefined
    try {
      if (!(isFound && options.has('q')))
        isFound =
          (await process.withFile(path, 'read', stream =>
            search(process, options, matchers, stream, displayName, label)
          )) || isFound
    } catch (error) {
      const reason = strerror(error)
      if (!options.has('s')) await process.printError(`${path}: ${reason}`)
      hasFailed = true
    }
  }
  const matchesGlobOption = (option: string, path: string): boolean =>
    options.values(option).some(glob => new GlobPattern(glob).matches(baseName(path)))
  for (const name of names.length > 0 ? names : [isRecursive ? '.' : '-']) {
    if (!isRecursive || !(await process.stat(name))?.isDirectory) await searchFile(name, names.length > 1)
    else {
      const code = await walk(process, name, {
        followLinks: options.has('R') ? 'all' : 'named',
        before: async ({ path, stat }) => {
          if (
            stat.isFile &&
            !matchesGlobOption('exclude', path) &&
            (!options.has('include') || matchesGlobOption('include', path))
          )
            await searchFile(path, true)
          return !matchesGlobOption('exclude-dir', path)
        }
      })
      hasFailed ||= code !== 0
    }
  }
  return isFound && (options.has('q') || !hasFailed) ? 0 : hasFailed ? 2 : 1
}

interface LineMatcher {
  test(line: string): boolean
  all(line: string): readonly Pick<RegexMatch, 'start' | 'end'>[]
}

function createMatcher(source: string, options: ParsedOptions): LineMatcher {
  const syntax = syntaxes[options.last('E', 'F', 'G', 'P') ?? 'G'] ?? 'basic'
  // Lookbehind and \K are the two Perl extensions that scripts use to drop the text before a value.
  const [, lookbehind, beforeReset = '', rest = ''] =
    (syntax === 'perl' && /^(?:\(\?<=([^()]*)\)|([^()]*)\\K)(.*)$/s.exec(source)) || []
  const prefix = lookbehind ?? beforeReset
  const regex = new Regex(prefix === '' ? source : `(${prefix})${rest}`, syntax, options.has('i'), inner =>
    options.has('x') ? `^(?:${inner})$` : inner
  )
  const isWord = (line: string, { start, end }: RegexMatch): boolean =>
    !/\w/.test(line.charAt(start - 1) + line.charAt(end))
  const all = (line: string) =>
    [...regex.findAll(line)]
      .filter(match => !options.has('w') || isWord(line, match))
      .map(({ start, end, groups }) => ({ start: start + (prefix === '' ? 0 : (groups[1]?.length ?? 0)), end }))
  return { all, test: options.has('w') ? line => all(line).length > 0 : line => regex.test(line) }
}

/** Searches one input and prints the results. Returns whether any line was selected. */
async function search(
  process: Process,
  options: ParsedOptions,
  matchers: readonly LineMatcher[],
  stream: Stream,
  name: string,
  label: string | undefined
) {
  const [before = 0, after = 0] = ['B', 'A'].map(side => options.number(side) ?? options.number('C'))
  const [end, matchesMax, isInverted] = [
    options.has('z') ? '\0' : '\n',
    options.number('m') ?? Number.POSITIVE_INFINITY,
    options.has('v')
  ]
  const contextLines: string[] = []
  let [number, count, lastPrinted, afterLeft] = [0, 0, 0, 0]
  const print = async (text: string, at: number, separator: string): Promise<void> => {
    if (lastPrinted > 0 && at > lastPrinted + 1 && options.has('A', 'B', 'C')) await process.print('--\n')
    lastPrinted = at
    await process.print(
      `${label === undefined ? '' : label + separator}${options.has('n') ? at + separator : ''}${text}${end}`
    )
  }
  for await (const line of matchesMax === 0 ? [] : iterateLines(process, stream, end)) {
    number++
    if (count < matchesMax && matchers.some(matcher => matcher.test(line)) !== isInverted) {
      count++
      if (options.has('q', 'l', 'L')) break
      if (!options.has('c')) {
        for (const [at, text] of contextLines.entries()) await print(text, number - contextLines.length + at, '-')
        const found = options.has('o')
          ? matchers.flatMap(matcher => matcher.all(line)).sort((a, b) => a.start - b.start)
          : undefined
        for (const text of found?.map(({ start, end }) => line.slice(start, end)).filter(Boolean) ?? [line])
          await print(text, number, ':')
        afterLeft = after
      }
      contextLines.length = 0
    } else if (afterLeft > 0) {
      afterLeft--
      await print(line, number, '-')
    } else if (before > 0 && contextLines.push(line) > before) contextLines.shift()
    if (count >= matchesMax && afterLeft === 0) break
  }
  if (options.has('q')) return count > 0
  if (options.has('l', 'L')) await process.print(options.has('l') === count > 0 ? `${name}\n` : '')
  else if (options.has('c')) await process.print(`${label === undefined ? '' : `${label}:`}${count}\n`)
  return count > 0
}

export const grepPrograms: Readonly<Record<string, Program>> = {
  grep,
  egrep: (process, args) => grep(process, ['-E', ...args]),
  fgrep: (process, args) => grep(process, ['-F', ...args])
}
