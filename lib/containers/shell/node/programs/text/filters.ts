// Programs that transform text line by line or byte by byte: cut, tr, uniq, rev, tac, paste and envsubst.

import { getOwn } from '../../../../../runtime/std/index.js'
import { asLines, lowerCase, unescaped } from '../../system/bytes.js'
import { Failure, trying } from '../../system/failures.js'
import { parseOptions } from '../../system/options.js'
import { characterClasses } from '../../system/patterns.js'
import type { Process, Program } from '../../system/process.js'
import { eachInput, lines, pieces, readLine, readLines } from '../../system/readers.js'

/** Prints the result of `change` for each line. The line is omitted if the result is undefined. */
const mapLines = (process: Process, names: readonly string[], change: (line: string) => string | undefined): Promise<number> =>
  eachInput(process, names, async stream => {
    for await (const line of lines(process, stream)) {
      process.afford(line.length * 16) // Splitting the line into characters or fields needs extra memory.
      const changed = change(line)
      if (changed !== undefined) await process.print(`${changed}\n`)
    }
  })

const cut: Program = (process, args) => {
  const options = parseOptions(args, 'b|bytes|c|characters= f|fields= d|delimiter= s|only-delimited complement output-delimiter=')
  const list = options.value('f') ?? options.value('b')
  if (list === undefined) throw new Failure('you must specify a list of bytes, characters, or fields')
  const ranges = list.split(',').map(range => {
    const [, from = '', dash, to] = /^(\d*)(-?)(\d*)$/.exec(range) ?? []
    if (to === undefined || from + to === '' || Number(from || 1) === 0) throw new Failure(`invalid list '${list}'`)
    return [Number(from || 1), dash === '' ? Number(from) : Number(to || Number.POSITIVE_INFINITY)] as const
  })
  const isChosen = (_: string, at: number): boolean =>
    ranges.some(([from, to]) => at + 1 >= from && at + 1 <= to) !== options.has('complement')
  const delimiter = (options.value('d') ?? '\t') || '\0'
  if (delimiter.length > 1 && !process.isBusyBox) throw new Failure('the delimiter must be a single character')
  return mapLines(process, options.operands, line => {
    if (!options.has('f')) return [...line].filter(isChosen).join('')
    const fields = line.split(delimiter.charAt(0))
    if (fields.length === 1) return options.has('s') ? undefined : line
    return fields.filter(isChosen).join(options.value('output-delimiter') ?? delimiter.charAt(0))
  })
}

const allBytes = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code))

function setOf(text: string): string[] {
  const one = '\\\\[0-7]{1,3}|\\\\.|.'
  const plain = (char: string): string => unescaped(char, 'format').slice(-1)
  return [...text.matchAll(new RegExp(`\\[:(\\w+):\\]|\\[(${one})\\*\\]|(${one})(?:-(${one}))?`, 'gs'))].flatMap(
    ([, name, filler, from = '', to]) => {
      if (filler !== undefined) return [plain(filler)]
      if (name !== undefined)
        return allBytes.filter(char => (getOwn(characterClasses, name) ?? fail(`invalid character class '${name}'`)).test(char))
      if (to !== undefined && plain(to) < plain(from)) fail(`range-endpoints of '${from}-${to}' are in reverse collating sequence order`)
      return allBytes.filter(char => char >= plain(from) && char <= plain(to ?? from))
    }
  )
}

function fail(message: string): never {
  throw new Failure(message)
}

const tr: Program = async (process, args) => {
  const options = parseOptions(args, '+ c|C|complement d|delete s|squeeze-repeats')
  const [deletes, squeezes] = [options.has('d'), options.has('s')]
  const [first = [], second] = options.expect(deletes === squeezes ? 2 : 1, deletes && !squeezes ? 1 : 2).map(setOf)
  const chosen = options.has('c') ? allBytes.filter(char => !first.includes(char)) : first
  if (second?.length === 0 && !deletes) fail('when not truncating set1, string2 must be non-empty')
  const changes = new Map(chosen.map((char, at) => [char, deletes ? '' : (second?.[at] ?? second?.at(-1) ?? char)]))
  const squeezed = new Set(squeezes ? (second ?? chosen) : [])
  let last = ''
  for await (const piece of pieces(process, process.file(0))) {
    const kept: string[] = []
    for (const char of piece) {
      const changed = changes.get(char) ?? char
      if (changed === '' || (changed === last && squeezed.has(last))) continue
      kept.push(changed)
      last = changed
    }
    await process.print(kept.join(''))
  }
}

const uniq: Program = (process, args) => {
  const options = parseOptions(args, 'c|count d|repeated u|unique i|ignore-case')
  const keyOf = (line: string): string => (options.has('i') ? lowerCase(line) : line)
  return eachInput(process, options.expect(0, 1), async stream => {
    let [first, count] = ['', 0]
    const flush = async (): Promise<void> => {
      if (count > 0 && !options.has(count > 1 ? 'u' : 'd'))
        await process.print(`${options.has('c') ? `${String(count).padStart(7)} ` : ''}${first}\n`)
    }
    for await (const line of lines(process, stream)) {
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
  const delimiters = [...unescaped(options.value('d') ?? '\t', 'format')].map(char => char.replace('\0', ''))
  const joined = (cells: readonly (string | undefined)[]): string =>
    `${cells.map((cell, at) => (at === 0 ? '' : (delimiters[(at - 1) % delimiters.length] ?? '')) + (cell?.replace('\n', '') ?? '')).join('')}\n`
  if (options.has('s')) {
    for (const name of names) await process.print(joined(await readLines(process, name)))
    return
  }
  const streams = []
  for (const name of names) streams.push(name === '-' ? process.file(0) : process.keep(await trying(name, process.open(name, 'read'))))
  for (;;) {
    const cells: (string | undefined)[] = []
    for (const stream of streams) cells.push(await readLine(process, stream))
    if (cells.every(cell => cell === undefined)) return
    await process.print(joined(cells))
  }
}

const envsubst: Program = async (process, args) => {
  const options = parseOptions(args, 'v|variables')
  const [format] = options.expect(options.has('v') ? 1 : 0, 1) as readonly string[]
  const form = /\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})/g
  const chosen = format === undefined ? undefined : [...format.matchAll(form)].map(([, bare, braced]) => bare ?? braced ?? '')
  if (options.has('v')) return process.print(asLines(chosen ?? []))
  for (let line = await readLine(process, process.file(0)); line !== undefined; line = await readLine(process, process.file(0))) {
    const replace = (all: string, bare?: string, braced = ''): string =>
      chosen?.includes(bare ?? braced) === false ? all : (process.env.get(bare ?? braced) ?? '')
    await process.print(line.replace(form, replace))
  }
}

export const filterPrograms: Readonly<Record<string, Program>> = {
  ...{ cut, tr, uniq, paste, envsubst },
  rev: (process, args) => mapLines(process, parseOptions(args, '').operands, line => [...line].reverse().join('')),
  tac: async (process, args) => {
    const { operands } = parseOptions(args, '')
    for (const name of operands.length > 0 ? operands : ['-']) await process.print(asLines((await readLines(process, name)).reverse()))
  }
}
