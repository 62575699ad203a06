// Programs that dump bytes in a readable form: hexdump, od and xxd.

import { getOwn } from '../../../../../runtime/std/index.js'
import { fromBuffer, toBuffer } from '../../system/byte-strings.js'
import { ProgramError, unsupported, withErrorContext } from '../../system/errors.js'
import { type ParsedOptions, parseOptions, parseSize } from '../../system/getopt-parser.js'
import { iterateChunks } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import type { Stream } from '../../system/streams.js'

export const dumpPrograms: Readonly<Record<string, Program>> = { hexdump, od, xxd }

const dumpedBytesMax = 1 << 20

/**
 * Reads a file or standard input. `skipOption` and `lengthOption` are the names of the options that give the offset and
 * the length.
 */
async function readInput(
  process: Process,
  options: ParsedOptions,
  skipOption: string,
  lengthOption: string
): Promise<{ bytes: Buffer; skipped: number }> {
  const [name = '-'] = options.expectOperands(0, 1) as readonly string[]
  const skipped = parseSize(options.value(skipOption) ?? '0')
  const end = options.has(lengthOption)
    ? skipped + parseSize(options.value(lengthOption) ?? '')
    : Number.POSITIVE_INFINITY
  let text = ''
  const read = async (stream: Stream): Promise<void> => {
    for await (const chunk of iterateChunks(process, stream)) {
      text += chunk
      if (text.length >= end) return stream.unread(text.slice(end))
      if (text.length > dumpedBytesMax) throw unsupported(`showing more than ${dumpedBytesMax >> 20} MiB`)
    }
  }
  await withErrorContext(name, process.withFile(name, 'read', read))
  return { bytes: toBuffer(text.slice(skipped, end)), skipped }
}

const printableText = (bytes: Buffer): string =>
  [...bytes].map(byte => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '.')).join('')

/** Prints two-byte words by default, the canonical hex and ASCII format with `-C`, or a custom format with `-e`. */
async function hexdump(process: Process, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, 'C v n= s= e=')
  const { bytes } = await readInput(process, options, 's', 'n')
  if (options.has('e')) return process.print(applyHexdumpFormat(bytes, options.values('e').join(' ')))
  const isCanonical = options.has('C')
  const digits = isCanonical ? 8 : 7
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += 16)
    lines.push(`${at.toString(16).padStart(digits, '0')}${row(bytes.subarray(at, at + 16), isCanonical)}\n`)
  return process.print(
    bytes.length === 0 ? '' : `${lines.join('')}${bytes.length.toString(16).padStart(digits, '0')}\n`
  )
}

const hexdumpBases: Readonly<Record<string, number>> = { x: 16, X: 16, o: 8, u: 10, d: 10, i: 10 }

/** Applies the format of `-e`. Its `COUNT/SIZE "FORMAT"` units are repeated until the input is exhausted. */
function applyHexdumpFormat(bytes: Buffer, format: string): string {
  const units = [...format.matchAll(/(\d+)?(?:\/(\d+))?\s*"((?:[^"\\]|\\.)*)"/g)]
  let [output, at] = ['', 0]
  while (at < bytes.length && units.length > 0) {
    const before = at
    for (const [, count = '1', size, text = ''] of units) {
      for (let i = 0; i < Number(count) && (at < bytes.length || !text.includes('%')); i++) {
        output += text
          .replaceAll('\\n', '\n')
          .replace(/%(0?)(\d*)(_[pc]|[xXoudic])/g, (_, zero: string, width: string, kind: string) => {
            const chunk = bytes.subarray(at, at + (Number(size) || (kind in hexdumpBases ? 4 : 1)))
            at += chunk.length
            const rendered =
              chunk.length === 0
                ? ''
                : kind in hexdumpBases
                  ? chunk.readUIntLE(0, chunk.length).toString(hexdumpBases[kind])
                  : printableText(chunk)
            return (kind === 'X' ? rendered.toUpperCase() : rendered).padStart(Number(width), zero || ' ')
          })
      }
    }
    if (at === before) break
  }
  return output
}

function row(bytes: Buffer, isCanonical: boolean): string {
  const hex = [...bytes].map(byte => byte.toString(16).padStart(2, '0'))
  if (isCanonical) {
    return `  ${hex.slice(0, 8).join(' ').padEnd(23)}  ${hex.slice(8).join(' ').padEnd(23)}  |${printableText(bytes)}|`
  }
  const words: string[] = []
  for (let at = 0; at < hex.length; at += 2) words.push(`${hex[at + 1] ?? '00'}${hex[at]}`)
  return ` ${words.join(' ')}`
}

// od ---------------------------------------------------------------------------------------------------------

const widths: Readonly<Record<string, number>> = {
  x1: 2,
  x2: 4,
  x4: 8,
  o1: 3,
  o2: 6,
  o4: 11,
  u1: 3,
  u2: 5,
  u4: 10,
  d1: 4,
  d2: 6,
  d4: 11
}
const bases: Readonly<Record<string, number>> = { x: 16, o: 8, u: 10, d: 10 }
const odShorthands: Readonly<Record<string, string>> = { x: 'x2', o: 'o2', b: 'o1', d: 'u2', s: 'd2', c: 'c' }
const escapes: Readonly<Record<number, string>> = {
  0: '\\0',
  7: '\\a',
  8: '\\b',
  9: '\\t',
  10: '\\n',
  11: '\\v',
  12: '\\f',
  13: '\\r'
}
const radixes: Readonly<Record<string, number>> = { o: 8, d: 10, x: 16 }
const rowBytes = 16

/** `od [-A RADIX] [-t TYPE] [-N BYTES] [-j BYTES] [-v] [-xobdsc] [FILE]` */
async function od(process: Process, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, 'A|address-radix= t|format= N|read-bytes= j|skip-bytes= v x o b d s c')
  const requestedType = options.value('t') ?? odShorthands[options.last(...Object.keys(odShorthands)) ?? 'o'] ?? ''
  const type = /^[xoud]$/.test(requestedType) ? `${requestedType}4` : requestedType
  if (type !== 'c' && getOwn(widths, type) === undefined)
    throw new ProgramError(`invalid type string '${requestedType}'`)
  const { bytes, skipped } = await readInput(process, options, 'j', 'N')
  const radix = getOwn(radixes, options.value('A') ?? 'o')
  const formatOffset = (at: number): string =>
    radix === undefined ? '' : (skipped + at).toString(radix).padStart(radix === 16 ? 6 : 7, '0')
  let output = ''
  for (let at = 0; at < bytes.length; at += rowBytes)
    output += `${formatOffset(at)}${formatOdRow(bytes.subarray(at, at + rowBytes), type)}\n`
  return process.print(output + (radix === undefined ? '' : `${formatOffset(bytes.length)}\n`))
}

function formatOdRow(bytes: Buffer, type: string): string {
  if (type === 'c') return [...bytes].map(byte => ` ${formatOdChar(byte).padStart(3)}`).join('')
  const [kind = '', size] = [type[0], Number(type[1])]
  let row = ''
  for (let at = 0; at < bytes.length; at += size) {
    const word = Buffer.concat([bytes.subarray(at, at + size), Buffer.alloc(size)]).subarray(0, size)
    const number = kind === 'd' ? word.readIntLE(0, size) : word.readUIntLE(0, size)
    const isPadded = kind === 'x' || kind === 'o'
    row += ` ${number.toString(bases[kind]).padStart(widths[type] ?? 0, isPadded ? '0' : ' ')}`
  }
  return row
}

const formatOdChar = (byte: number): string =>
  escapes[byte] ?? (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : byte.toString(8).padStart(3, '0'))

/** Implements `xxd [-p] [-l BYTES] [FILE]`. `-r` converts a dump back to bytes. */
async function xxd(process: Process, args: readonly string[]): Promise<void> {
  const options = parseOptions(
    args.map(arg => (/^-(ps|plain)$/.test(arg) ? '-p' : arg)),
    'p r l= s= c='
  )
  const { bytes } = await readInput(process, options, 's', 'l')
  if (options.has('c') && !options.has('p')) throw unsupported('option -c without -p')
  if (options.has('r')) {
    const digits = options.has('p') ? fromBuffer(bytes) : fromBuffer(bytes).replace(/^\w+: ((?:\w+ )+) .*$/gm, '$1')
    return process.print(fromBuffer(Buffer.from(digits.replace(/\s/g, ''), 'hex')))
  }
  const line = new RegExp(`.{${2 * ((options.number('c') ?? 30) || dumpedBytesMax)}}(?=.)`, 'g')
  if (options.has('p'))
    return process.print(bytes.toString('hex').replace(line, '$&\n') + (bytes.length > 0 ? '\n' : ''))
  let output = ''
  for (let offset = 0; offset < bytes.length; offset += rowBytes) {
    const chunk = bytes.subarray(offset, offset + rowBytes)
    const pairs = chunk.toString('hex').replace(/.{4}(?=.)/g, '$& ')
    output += `${offset.toString(16).padStart(8, '0')}: ${pairs.padEnd(39)}  ${printableText(chunk)}\n`
  }
  return process.print(output)
}
