// Programs that stream or count their input: cat, tee, head, tail and wc.

import { strerror } from '../../system/errors.js'
import { type ParsedOptions, parseOptions, parseSize } from '../../system/getopt-parser.js'
import {
  copyStream,
  forEachInput,
  forEachOperand,
  iterateChunks,
  readAll,
  readLine
} from '../../system/input-readers.js'
import { FileStream } from '../../system/open-files.js'
import type { Process, Program } from '../../system/process.js'
import type { Stream } from '../../system/streams.js'

const followIntervalMs = 250

const cat: Program = (process, args) => {
  const options = parseOptions(args, 'n|number A|show-all E|show-ends e T|show-tabs v|show-nonprinting u')
  const output = process.files.get(1)
  let number = 0
  return forEachInput(process, options.operands, async (stream, name) => {
    if (
      stream instanceof FileStream &&
      output instanceof FileStream &&
      stream.node.id === output.node.id &&
      stream.size > 0
    )
      return process.printError(`${name}: input file is output file`).then(() => 1)
    if (!options.has('n', 'A', 'E', 'e', 'T', 'v')) return copyStream(process, stream, process.file(1))
    for (let line = await readLine(process, stream); line !== undefined; line = await readLine(process, stream)) {
      let rendered = options.has('A', 'e', 'v') ? line.replace(/[^\t\n -~]/g, toCaretNotation) : line
      if (options.has('A', 'T')) rendered = rendered.replaceAll('\t', '^I')
      if (options.has('A', 'E', 'e')) rendered = rendered.replace('\n', '$$\n')
      await process.print(options.has('n') ? `${String(++number).padStart(6)}\t${rendered}` : rendered)
    }
  })
}

function toCaretNotation(char: string): string {
  const code = char.charCodeAt(0) & 127
  return (
    (char > '\x7f' ? 'M-' : '') +
    (code < 32 || code === 127 ? `^${String.fromCharCode(code ^ 64)}` : String.fromCharCode(code))
  )
}

const tee: Program = async (process, args) => {
  const options = parseOptions(args, 'a|append i|ignore-interrupts')
  if (options.has('i')) process.handlers.set('INT', 'ignore')
  const outputs = [process.file(1)]
  let code = await forEachOperand(process, options.operands, async name =>
    outputs.push(process.adoptStream(await process.open(name, options.has('a') ? 'append' : 'write')))
  )
  for await (const chunk of iterateChunks(process, process.file(0))) {
    for (const output of [...outputs]) {
      await process.write(output, chunk).catch(async error => {
        code = await process.reportError(error)
        outputs.splice(outputs.indexOf(output), 1)
      })
    }
  }
  return code
}

/** Rewrites the shorthand `-5` as `-n5`. */
const normalizeCountOption = (args: readonly string[]): readonly string[] =>
  args.flatMap((arg, at) => {
    const [, count, follows] = (!/^-[ncs]$/.test(args[at - 1] ?? '') && /^-(\d+)(f?)$/.exec(arg)) || []
    return count === undefined ? [arg] : [`-n${count}`, ...(follows ? ['-f'] : [])]
  })

function amountOf(options: ParsedOptions): {
  readonly sign: string
  readonly count: number
  readonly isBytes: boolean
} {
  const unit = options.last('n', 'c') ?? 'n'
  const [, sign = '', size = ''] = /^([-+]?)(.*)$/s.exec(options.value(unit) ?? '10') ?? []
  return { sign, count: parseSize(size), isBytes: unit === 'c' }
}

/**
 * Returns a function that prints a `==> name <==` header before a file's output. Headers are printed for several files
 * or with `-v`, and never with `-q`.
 */
function createHeaderPrinter(
  process: Process,
  options: ParsedOptions
): (name: string, isNew?: boolean) => Promise<void> {
  let last: string | undefined
  return async (name, isNew = false) => {
    if ((name === last && !isNew) || options.has('q') || (options.operands.length < 2 && !options.has('v'))) return
    await process.print(`${last === undefined ? '' : '\n'}==> ${name === '-' ? 'standard input' : name} <==\n`)
    last = name
  }
}

/** Consumes the first `count` lines or bytes, and writes them to `to` if it is given. The rest stays in the stream. */
async function takeFirst(
  process: Process,
  stream: Stream,
  count: number,
  isBytes: boolean,
  to?: Stream
): Promise<void> {
  for (let remaining = count; remaining > 0;) {
    const chunk = await process.read(stream)
    if (chunk === undefined) return
    let end = isBytes ? Math.min(remaining, chunk.length) : 0
    remaining -= end
    while (remaining > 0 && end < chunk.length) {
      const next = chunk.indexOf('\n', end) + 1
      end = next || chunk.length
      if (next > 0) remaining--
    }
    stream.unread(chunk.slice(end))
    if (to !== undefined) await process.write(to, chunk.slice(0, end))
  }
}

/** Returns the offset at which the last `count` lines or bytes start. */
function startOfLast(text: string, count: number, isBytes: boolean): number {
  if (isBytes || count === 0) return Math.max(0, text.length - count)
  let at = text.length - 1
  for (let remaining = count; remaining > 0 && at >= 0; remaining--) at = at === 0 ? -1 : text.lastIndexOf('\n', at - 1)
  return at + 1
}

const head: Program = (process, args) => {
  const options = parseOptions(normalizeCountOption(args), 'n|lines= c|bytes= q|quiet|silent v|verbose')
  const { sign, count, isBytes } = amountOf(options)
  const printHeader = createHeaderPrinter(process, options)
  return forEachInput(process, options.operands, async (stream, name) => {
    await printHeader(name, true)
    if (sign !== '-') return takeFirst(process, stream, count, isBytes, process.file(1))
    const all = await readAll(process, stream)
    await process.print(all.slice(0, startOfLast(all, count, isBytes)))
  })
}

const tail: Program = async (process, args) => {
  const normalizedArgs = normalizeCountOption(args).map((arg, at) =>
    at === 0 && /^\+\d+$/.test(arg) ? `-n${arg}` : arg
  )
  const options = parseOptions(
    normalizedArgs,
    'n|lines= c|bytes= q|quiet|silent v|verbose f follow? F retry s|sleep-interval= pid='
  )
  const { sign, count, isBytes } = amountOf(options)
  const printHeader = createHeaderPrinter(process, options)
  const followed = new Map<string, FileStream | undefined>()
  let canFollow = options.has('F', 'retry')
  const code = await forEachInput(process, options.operands, async (stream, name) => {
    await printHeader(name, true)
    let buffered = ''
    if (sign === '+') await takeFirst(process, stream, count - 1, isBytes)
    else if (isBytes && stream instanceof FileStream) stream.position = Math.max(stream.position, stream.size - count)
    for await (const chunk of iterateChunks(process, stream)) {
      buffered += chunk
      process.checkMemory(buffered.length)
      if (sign === '+') await process.print(buffered)
      buffered = sign === '+' ? '' : buffered.slice(startOfLast(buffered, count, isBytes))
    }
    await process.print(buffered)
    if (stream instanceof FileStream) followed.set(name, stream)
    canFollow ||= name !== '-' || stream instanceof FileStream
  })
  if (!options.has('f', 'F', 'follow') || !canFollow) return code
  const isByName = options.has('F') || options.value('follow') === 'name'
  if (isByName) for (const name of options.operands) followed.set(name, followed.get(name))
  const pid = options.number('pid')
  const delayMs =
    followed.size === 0 && pid === undefined
      ? Number.POSITIVE_INFINITY
      : (options.number('s') ?? 0) * 1000 || followIntervalMs
  for (let hasPidExited = false; !hasPidExited;) {
    hasPidExited = pid !== undefined && process.table.get(pid) === undefined
    if (!hasPidExited) await process.sleep(delayMs)
    for (const [name, stream] of followed)
      followed.set(name, await follow(process, name, stream, isByName, printHeader))
  }
  return code
}

/** Prints a file's new content, and returns the stream to use for the next poll. */
async function follow(
  process: Process,
  name: string,
  current: FileStream | undefined,
  isByName: boolean,
  printHeader: (name: string) => Promise<void>
) {
  const drain = async (stream: FileStream): Promise<FileStream> => {
    if (stream.size < stream.position) stream.position = 0
    for await (const chunk of iterateChunks(process, stream)) await printHeader(name).then(() => process.print(chunk))
    return stream
  }
  // A file that was removed from a volume on disk cannot be read any more.
  if (current !== undefined) await drain(current).catch(strerror)
  const found = isByName ? await process.stat(name) : undefined
  if (found?.isFile !== true || found.inode === current?.node.id) return current
  return process.withFile(name, 'read', async stream => (stream instanceof FileStream ? drain(stream) : undefined))
}

const wc: Program = async (process, args) => {
  const options = parseOptions(args, 'l|lines w|words c|bytes m|chars L|max-line-length')
  const columns =
    options.entries.length === 0
      ? (['l', 'w', 'c'] as const)
      : (['l', 'w', 'm', 'c', 'L'] as const).filter(column => options.has(column))
  const { operands } = options
  const rows: (readonly [counts: Counts, name: string])[] = []
  let areAllFiles = true
  const code = await forEachInput(process, operands, async (stream, name) => {
    areAllFiles &&= stream instanceof FileStream
    rows.push([
      await countsOf(process, stream, options.has('c') && columns.length === 1),
      operands.length === 0 ? '' : ` ${name}`
    ])
  })
  const sum = (key: keyof Counts): number =>
    rows.reduce((all, [counts]) => (key === 'L' ? Math.max(all, counts.L) : all + counts[key]), 0)
  const total = { l: sum('l'), w: sum('w'), m: sum('m'), c: sum('c'), L: sum('L') }
  const isSingle = columns.length === 1 && operands.length < 2
  const width = isSingle ? 0 : process.isBusyBox ? 9 : areAllFiles ? String(total.c).length : 7
  for (const [counts, name] of operands.length > 1 ? [...rows, [total, ' total'] as const] : rows)
    await process.print(`${columns.map(key => String(counts[key]).padStart(width)).join(' ')}${name}\n`)
  return code
}

type Counts = Record<'l' | 'w' | 'm' | 'c' | 'L', number>

async function countsOf(process: Process, stream: Stream, isSizeOnly: boolean): Promise<Counts> {
  const counts = { l: 0, w: 0, m: 0, c: 0, L: 0 }
  let [isInWord, length] = [false, 0]
  for await (const chunk of iterateChunks(process, stream)) {
    counts.c += chunk.length
    for (let at = 0; at < chunk.length && !isSizeOnly; at++) {
      const code = chunk.charCodeAt(at)
      const isBlank = code === 32 || (code >= 9 && code <= 13)
      if (!isBlank && !isInWord) counts.w++
      isInWord = !isBlank
      length = code === 10 ? 0 : length + 1
      counts.L = Math.max(counts.L, length)
      if (code === 10) counts.l++
    }
  }
  return { ...counts, m: counts.c }
}

export const streamingPrograms: Readonly<Record<string, Program>> = { cat, tee, head, tail, wc }
