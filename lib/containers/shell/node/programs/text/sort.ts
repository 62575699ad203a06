// Implements sort(1) for the C locale, including sort keys.

import { compareBytes, upperCase } from '../../system/byte-strings.js'
import { ProgramError, unsupported, withErrorContext } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import { readLines } from '../../system/input-readers.js'
import type { Program } from '../../system/process.js'

interface SortKey {
  readonly flags: string
  extract(line: string): string
}

const orderFlags = [...'bfghnrV']

export const sort: Program = async (process, args) => {
  const options = parseOptions(
    args,
    'b|ignore-leading-blanks f|ignore-case g|general-numeric-sort h|human-numeric-sort n|numeric-sort r|reverse V|version-sort ' +
      'u|unique s|stable z|zero-terminated k|key= t|field-separator= o|output='
  )
  const flags = orderFlags.filter(letter => options.has(letter)).join('')
  const keys = options.has('k')
    ? options.values('k').map(text => parseKey(text, options.value('t'), flags))
    : [{ flags, extract: String }]
  const end = options.has('z') ? '\0' : '\n'
  let inputLines: string[] = []
  for (const name of options.operands.length > 0 ? options.operands : ['-'])
    inputLines = inputLines.concat(await readLines(process, name, end, 2))
  const rows: { readonly line: string; readonly values: readonly (string | number)[] }[] = []
  for (const line of inputLines) {
    if (rows.length % 1024 === 0) await process.yieldCpu()
    process.chargeMemory(64 + 32 * keys.length)
    rows.push({ line, values: keys.map(key => sortValueOf(key.extract(line), key.flags)) })
  }
  const byKeys = (a: (typeof rows)[number], b: (typeof rows)[number]): number => {
    for (const [at, { flags }] of keys.entries()) {
      const [left = '', right = ''] = [a.values[at], b.values[at]]
      if (left !== right) return (left < right ? -1 : 1) * (flags.includes('r') ? -1 : 1)
    }
    return 0
  }
  const tieOrder = options.has('s', 'u') ? 0 : options.has('r') ? -1 : 1
  rows.sort((a, b) => byKeys(a, b) || tieOrder * compareBytes(a.line, b.line))
  const outputRows = rows.filter((row, at) => !options.has('u') || at === 0 || byKeys(rows[at - 1] ?? row, row) !== 0)
  const text = outputRows.map(({ line }) => line + end).join('')
  const output = options.value('o')
  if (output === undefined) return process.print(text)
  await process.write(process.adoptStream(await withErrorContext(output, process.open(output, 'write'), 2)), text)
}

function parseKey(text: string, separator: string | undefined, inherited: string): SortKey {
  const [, first, firstChar = 1, startFlags = '', last, lastChar = 0, endFlags = ''] =
    /^([1-9]\d*)(?:\.(\d+))?([a-zA-Z]*)(?:,(\d+)(?:\.(\d+))?([a-zA-Z]*))?$/.exec(text) ?? []
  if (first === undefined) throw new ProgramError(`invalid key '${text}'`, 2)
  const unknownFlag = [...(startFlags + endFlags)].find(letter => !orderFlags.includes(letter))
  if (unknownFlag !== undefined) throw unsupported(`the order ${unknownFlag}`)
  const extract = (line: string): string => {
    const fields = separator === undefined ? (line.match(/[ \t]*[^ \t]+/g) ?? []) : line.split(separator)
    const chosen = fields.slice(Number(first) - 1, last === undefined ? undefined : Number(last))
    if (Number(lastChar) > 0 && chosen.length > 0) chosen.push((chosen.pop() as string).slice(0, Number(lastChar)))
    return chosen.join(separator ?? '').slice(Number(firstChar) - 1)
  }
  return { flags: startFlags + endFlags || inherited, extract }
}

/** Returns the value by which a key's text is compared. */
function sortValueOf(text: string, flags: string): string | number {
  if (flags.includes('g'))
    return Number.isNaN(Number.parseFloat(text)) ? Number.NEGATIVE_INFINITY : Number.parseFloat(text)
  if (/[nh]/.test(flags)) {
    const [, digits = '0', unit = ''] = /^\s*(-?(?:\d+\.?\d*|\.\d+))([kKMGT]?)/.exec(text) ?? []
    return Number(digits) * (flags.includes('h') && unit !== '' ? 1024 ** ' KMGT'.indexOf(unit.toUpperCase()) : 1)
  }
  const plain = flags.includes('b') ? text.trimStart() : text
  // In version order, numbers compare by value, letters sort before other characters, and a tilde sorts before the end
  // of the string.
  if (flags.includes('V'))
    return `${plain.replace(/\d+|[^A-Za-z]/g, part => (/\d/.test(part) ? `2${part.padStart(24, '0')}` : part === '~' ? '0' : `~${part}`))}1`
  return flags.includes('f') ? upperCase(plain) : plain
}
