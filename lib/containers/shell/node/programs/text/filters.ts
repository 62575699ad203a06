// Programs that transform text line by line or byte by byte: cut, tr, uniq, rev, tac, paste and envsubst.

import { getOwn } from '../../../../../runtime/std/index.js'
import { expandEscapes, joinLines, lowerCase } from '../../system/byte-strings.js'
import { ProgramError, withErrorContext } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import { characterClasses } from '../../system/glob-patterns.js'
import { forEachInput, iterateChunks, iterateLines, readLine, readLines } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'

/** Prints the result of `transform` for each line. The line is omitted if the result is undefined. */
const mapLines = (
  process: Process,
  names: readonly string[],
  transform: (line: string) => string | undefined
): Promise<number> =>
  forEachInput(process, names, async stream => {
    for await (const line of iterateLines(process, stream)) {
      process.checkMemory(line.length * 16) // Splitting the line into characters or fields needs extra memory.
      const changed = transform(line)
      if (changed !== undefined) await process.print(`${changed}\n`)
    }
  })

const cut: Program = (process, args) => {
  const options = parseOptions(
    args,
    'b|bytes|c|characters= f|fields= d|delimiter= s|only-delimited complement output-delimiter='
  )
  const list = options.value('f') ?? options.value('b')
  if (list === undefined) throw new ProgramError('you must specify a list of bytes, characters, or fields')
  const ranges = list.split(',').map(range => {
    const [, from = '', dash, to] = /^(\d*)(-?)(\d*)$/.exec(range) ?? []
    if (to === undefined || from + to === '' || Number(from || 1) === 0)
      throw new ProgramError(`invalid list '${list}'`)
    return [Number(from || 1), dash === '' ? Number(from) : Number(to || Number.POSITIVE_INFINITY)] as const
  })
  const isSelected = (_: string, at: number): boolean =>
    ranges.some(([from, to]) => at + 1 >= from && at + 1 <= to) !== options.has('complement')
  const delimiter = (options.value('d') ?? '\t') || '\0'
  if (delimiter.length > 1 && !process.isBusyBox) throw new ProgramError('the delimiter must be a single character')
  return mapLines(process, options.operands, line => {
    if (!options.has('f')) return [...line].filter(isSelected).join('')
    const fields = line.split(delimiter.charAt(0))
    if (fields.length === 1) return options.has('s') ? undefined : line
    return fields.filter(isSelected).join(options.value('output-delimiter') ?? delimiter.charAt(0))
  })
}

const allBytes = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code))

function parseCharSet(text: string): string[] {
  const charPattern = '\\\\[0-7]{1,3}|\\\\.|.'
  const unescapeChar = (char: string): string => expandEscapes(char, 'format').slice(-1)
  return [
    ...text.matchAll(
      new RegExp(`\\[:(\\w+):\\]|\\[(${charPattern})\\*\\]|(${charPattern})(?:-(${charPattern}))?`, 'gs')
    )
  ].flatMap(([, name, filler, from = '', to]) => {
    if (filler !== undefined) return [unescapeChar(filler)]
    if (name !== undefined)
      return allBytes.filter(char =>
        (getOwn(characterClasses, name) ?? fail(`invalid character class '${name}'`)).test(char)
      )
    if (to !== undefined && unescapeChar(to) < unescapeChar(from))
      fail(`range-endpoints of '${from}-${to}' are in reverse collating sequence order`)
    return allBytes.filter(char => char >= unescapeChar(from) && char <= unescapeChar(to ?? from))
  })
}

function fail(message: string): never {
  throw new ProgramError(message)
}

const tr: Program = async (process, args) => {
  const options = parseOptions(args, '+ c|C|complement d|delete s|squeeze-repeats')
  const [deletes, squeezes] = [options.has('d'), options.has('s')]
  const [first = [], second] = options
    .expectOperands(deletes === squeezes ? 2 : 1, deletes && !squeezes ? 1 : 2)
    .map(parseCharSet)
  const selected = options.has('c') ? allBytes.filter(char => !first.includes(char)) : first
  if (second?.length === 0 && !deletes) fail('when not truncating set1, string2 must be non-empty')
  const changes = new Map(selected.map((char, at) => [char, deletes ? '' : (second?.[at] ?? second?.at(-1) ?? char)]))
  const squeezed = new Set(squeezes ? (second ?? selected) : [])
  let last = ''
  for await (const chunk of iterateChunks(process, process.file(0))) {
    const output: string[] = []
    for (const char of chunk) {
      const changed = changes.get(char) ?? char
      if (changed === '' || (changed === last && squeezed.has(last))) continue
      output.push(changed)
      last = changed
    }
    await process.print(output.join(''))
  }
}

const uniq: Program = (process, args) => {
  const options = parseOptions(args, 'c|count d|repeated u|unique i|ignore-case')
  const keyOf = (line: string): string => (options.has('i') ? lowerCase(line) : line)
  return forEachInput(process, options.expectOperands(0, 1), async stream => {
    let [first, count] = ['', 0]
    const flush = async (): Promise<void> => {
      if (count > 0 && !options.has(count > 1 ? 'u' : 'd'))
        await process.print(`${options.has('c') ? `${String(count).padStart(7)} ` : ''}${first}\n`)
    }
    for await (const line of iterateLines(process, stream)) {
      if (count === 0 || keyOf(line) !== keyOf(first)) {
        await flush()
        ;[first, count] = [line, 0]
      }
      count++
    }
    await flush()
  })
}

const paste: Program = async (process, args) => {
  const options = parseOptions(args, 's|serial d|delimiters=')
  const names = options.operands.length > 0 ? options.operands : ['-']
  const delimiters = [...expandEscapes(options.value('d') ?? '\t', 'format')].map(char => char.replace('\0', ''))
  const joinCells = (cells: readonly (string | undefined)[]): string =>
    `${cells.map((cell, at) => (at === 0 ? '' : (delimiters[(at - 1) % delimiters.length] ?? '')) + (cell?.replace('\n', '') ?? '')).join('')}\n`
  if (options.has('s')) {
    for (const name of names) await process.print(joinCells(await readLines(process, name)))
    return
  }
  const streams = []
  for (const name of names)
    streams.push(
      name === '-' ? process.file(0) : process.adoptStream(await withErrorContext(name, process.open(name, 'read')))
    )
  for (;;) {
    const cells: (string | undefined)[] = []
    for (const stream of streams) cells.push(await readLine(process, stream))
    if (cells.every(cell => cell === undefined)) return
    await process.print(joinCells(cells))
  }
}

const envsubst: Program = async (process, args) => {
  const options = parseOptions(args, 'v|variables')
  const [format] = options.expectOperands(options.has('v') ? 1 : 0, 1) as readonly string[]
  const variablePattern = /\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})/g
  const selected =
    format === undefined
      ? undefined
      : [...format.matchAll(variablePattern)].map(([, bare, braced]) => bare ?? braced ?? '')
  if (options.has('v')) return process.print(joinLines(selected ?? []))
  for (
    let line = await readLine(process, process.file(0));
    line !== undefined;
    line = await readLine(process, process.file(0))
  ) {
    const replace = (all: string, bare?: string, braced = ''): string =>
      selected?.includes(bare ?? braced) === false ? all : (process.env.get(bare ?? braced) ?? '')
    await process.print(line.replace(variablePattern, replace))
  }
}

export const filterPrograms: Readonly<Record<string, Program>> = {
  ...{ cut, tr, uniq, paste, envsubst },
  rev: (process, args) => mapLines(process, parseOptions(args, '').operands, line => [...line].reverse().join('')),
  tac: async (process, args) => {
    const { operands } = parseOptions(args, '')
    for (const name of operands.length > 0 ? operands : ['-'])
      await process.print(joinLines((await readLines(process, name)).reverse()))
  }
}
