// Implements grep(1). Each matching line is printed immediately, so grep works on the output of `tail -f`.

import { baseName } from '../../system/bytes.js'
import { Failure, reasonOf, unsupported } from '../../system/failures.js'
import { type Options, parseOptions } from '../../system/options.js'
import { Pattern } from '../../system/patterns.js'
import type { Process, Program } from '../../system/process.js'
import { lines, readLines } from '../../system/readers.js'
import { type Match, Regex, type RegexSyntax } from '../../system/regex.js'
import type { Stream } from '../../system/streams.js'
import { walk } from '../files/walk.js'

const declared =
  'E|extended-regexp F|fixed-strings G|basic-regexp P|perl-regexp e|regexp= f|file= i|ignore-case v|invert-match w|word-regexp ' +
  'x|line-regexp c|count l|files-with-matches L|files-without-match m|max-count= o|only-matching q|quiet|silent s|no-messages ' +
  'n|line-number h|no-filename H|with-filename r|recursive R|dereference-recursive A|after-context= B|before-context= C|context= ' +
  'a|text I z|null-data line-buffered color|colour? include= exclude= exclude-dir='
const syntaxes: Readonly<Record<string, RegexSyntax>> = { E: 'extended', F: 'fixed', G: 'basic', P: 'perl' }

const grep: Program = async (process, args) => {
  const options = parseOptions(args, declared)
  if (options.value('color') === 'always') throw unsupported('option --color=always')
  const names = [...options.operands]
  const given = options.has('e', 'f') ? options.values('e') : names.splice(0, 1)
  if (given.length === 0 && !options.has('f')) throw new Failure('usage: grep [OPTION]... PATTERN [FILE]...', 2)
  let sources = given.flatMap(source => source.split('\n'))
  for (const file of options.values('f')) sources = sources.concat(await readLines(process, file, '\n', 2))
  const finders = sources.map(source => finderOf(source, options))
  const isDeep = options.has('r', 'R')
  let [isFound, hasFailed] = [false, false]
  const searchFile = async (path: string, isNamed: boolean): Promise<void> => {
    const shown = path === '-' ? '(standard input)' : names.length === 0 ? path.slice(2) : path
    const label = options.last('h', 'H') === 'H' || (isNamed && !options.has('h')) ? shown : undefined
    try {
      if (!(isFound && options.has('q')))
        isFound = (await process.using(path, 'read', stream => search(process, options, finders, stream, shown, label))) || isFound
    } catch (error) {
      const reason = reasonOf(error)
      if (!options.has('s')) await process.complain(`${path}: ${reason}`)
      hasFailed = true
    }
  }
  const isListed = (option: string, path: string): boolean => options.values(option).some(glob => new Pattern(glob).matches(baseName(path)))
  for (const name of names.length > 0 ? names : [isDeep ? '.' : '-']) {
    if (!isDeep || !(await process.stat(name))?.isDirectory) await searchFile(name, names.length > 1)
    else {
      const code = await walk(process, name, {
        follows: options.has('R') ? 'all' : 'named',
        before: async ({ path, stat }) => {
          if (stat.isFile && !isListed('exclude', path) && (!options.has('include') || isListed('include', path)))
            await searchFile(path, true)
          return !isListed('exclude-dir', path)
        }
      })
      hasFailed ||= code !== 0
    }
  }
  return isFound && (options.has('q') || !hasFailed) ? 0 : hasFailed ? 2 : 1
}

interface Finder {
  test(line: string): boolean
  all(line: string): readonly Pick<Match, 'start' | 'end'>[]
}

function finderOf(source: string, options: Options): Finder {
  const syntax = syntaxes[options.last('E', 'F', 'G', 'P') ?? 'G'] ?? 'basic'
  // Lookbehind and \K are the two Perl extensions that scripts use to drop the text before a value.
  const [, behind, kept = '', rest = ''] = (syntax === 'perl' && /^(?:\(\?<=([^()]*)\)|([^()]*)\\K)(.*)$/s.exec(source)) || []
  const lead = behind ?? kept
  const regex = new Regex(lead === '' ? source : `(${lead})${rest}`, syntax, options.has('i'), inner =>
    options.has('x') ? `^(?:${inner})$` : inner
  )
  const isWord = (line: string, { start, end }: Match): boolean => !/\w/.test(line.charAt(start - 1) + line.charAt(end))
  const all = (line: string) =>
    [...regex.all(line)]
      .filter(match => !options.has('w') || isWord(line, match))
      .map(({ start, end, groups }) => ({ start: start + (lead === '' ? 0 : (groups[1]?.length ?? 0)), end }))
  return { all, test: options.has('w') ? line => all(line).length > 0 : line => regex.test(line) }
}

/** Searches one input and prints the results. Returns whether any line was selected. */
async function search(
  process: Process,
  options: Options,
  finders: readonly Finder[],
  stream: Stream,
  name: string,
  label: string | undefined
) {
  const [before = 0, after = 0] = ['B', 'A'].map(side => options.number(side) ?? options.number('C'))
  const [end, most, isInverted] = [options.has('z') ? '\0' : '\n', options.number('m') ?? Number.POSITIVE_INFINITY, options.has('v')]
  const held: string[] = []
  let [number, count, printed, afterLeft] = [0, 0, 0, 0]
  const print = async (text: string, at: number, mark: string): Promise<void> => {
    if (printed > 0 && at > printed + 1 && options.has('A', 'B', 'C')) await process.print('--\n')
    printed = at
    await process.print(`${label === undefined ? '' : label + mark}${options.has('n') ? at + mark : ''}${text}${end}`)
  }
  for await (const line of most === 0 ? [] : lines(process, stream, end)) {
    number++
    if (count < most && finders.some(finder => finder.test(line)) !== isInverted) {
      count++
      if (options.has('q', 'l', 'L')) break
      if (!options.has('c')) {
        for (const [at, text] of held.entries()) await print(text, number - held.length + at, '-')
        const found = options.has('o')
          ? finders.flatMap(finder => finder.all(line)).sort((one, other) => one.start - other.start)
          : undefined
        for (const text of found?.map(({ start, end }) => line.slice(start, end)).filter(Boolean) ?? [line]) await print(text, number, ':')
        afterLeft = after
      }
      held.length = 0
    } else if (afterLeft > 0) {
      afterLeft--
      await print(line, number, '-')
    } else if (before > 0 && held.push(line) > before) held.shift()
    if (count >= most && afterLeft === 0) break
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
