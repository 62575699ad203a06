// Implements sort(1) for the C locale, including sort keys.

import { compareBytes, upperCase } from '../../system/bytes.js'
import { Failure, trying, unsupported } from '../../system/failures.js'
import { parseOptions } from '../../system/options.js'
import type { Program } from '../../system/process.js'
import { readLines } from '../../system/readers.js'

interface Key {
  readonly letters: string
  of(line: string): string
}

const orderLetters = [...'bfghnrV']

export const sort: Program = async (process, args) => {
  const options = parseOptions(
    args,
    'b|ignore-leading-blanks f|ignore-case g|general-numeric-sort h|human-numeric-sort n|numeric-sort r|reverse V|version-sort ' +
      'u|unique s|stable z|zero-terminated k|key= t|field-separator= o|output='
  )
  const letters = orderLetters.filter(letter => options.has(letter)).join('')
  const keys = options.has('k') ? options.values('k').map(text => keyOf(text, options.value('t'), letters)) : [{ letters, of: String }]
  const end = options.has('z') ? '\0' : '\n'
  let all: string[] = []
  for (const name of options.operands.length > 0 ? options.operands : ['-']) all = all.concat(await readLines(process, name, end, 2))
  const rows: { readonly line: string; readonly values: readonly (string | number)[] }[] = []
  for (const line of all) {
    if (rows.length % 1024 === 0) await process.breathe()
    process.charge(64 + 32 * keys.length)
    rows.push({ line, values: keys.map(key => weightOf(key.of(line), key.letters)) })
  }
  const byKeys = (one: (typeof rows)[number], other: (typeof rows)[number]): number => {
    for (const [at, { letters }] of keys.entries()) {
      const [left = '', right = ''] = [one.values[at], other.values[at]]
      if (left !== right) return (left < right ? -1 : 1) * (letters.includes('r') ? -1 : 1)
    }
    return 0
  }
  const tieOrder = options.has('s', 'u') ? 0 : options.has('r') ? -1 : 1
  rows.sort((one, other) => byKeys(one, other) || tieOrder * compareBytes(one.line, other.line))
  const kept = rows.filter((row, at) => !options.has('u') || at === 0 || byKeys(rows[at - 1] ?? row, row) !== 0)
  const text = kept.map(({ line }) => line + end).join('')
  const output = options.value('o')
  if (output === undefined) return process.print(text)
  await process.write(process.keep(await trying(output, process.open(output, 'write'), 2)), text)
}

function keyOf(text: string, separator: string | undefined, inherited: string): Key {
  const [, first, firstChar = 1, early = '', last, lastChar = 0, late = ''] =
    /^([1-9]\d*)(?:\.(\d+))?([a-zA-Z]*)(?:,(\d+)(?:\.(\d+))?([a-zA-Z]*))?$/.exec(text) ?? []
  if (first === undefined) throw new Failure(`invalid key '${text}'`, 2)
  const strange = [...(early + late)].find(letter => !orderLetters.includes(letter))
  if (strange !== undefined) throw unsupported(`the order ${strange}`)
  const of = (line: string): string => {
    const fields = separator === undefined ? (line.match(/[ \t]*[^ \t]+/g) ?? []) : line.split(separator)
    const chosen = fields.slice(Number(first) - 1, last === undefined ? undefined : Number(last))
    if (Number(lastChar) > 0 && chosen.length > 0) chosen.push((chosen.pop() as string).slice(0, Number(lastChar)))
    return chosen.join(separator ?? '').slice(Number(firstChar) - 1)
  }
  return { letters: early + late || inherited, of }
}

/** Returns the value by which a key's text is compared. */
function weightOf(text: string, letters: string): string | number {
  if (letters.includes('g')) return Number.isNaN(Number.parseFloat(text)) ? Number.NEGATIVE_INFINITY : Number.parseFloat(text)
  if (/[nh]/.test(letters)) {
    const [, digits = '0', unit = ''] = /^\s*(-?(?:\d+\.?\d*|\.\d+))([kKMGT]?)/.exec(text) ?? []
    return Number(digits) * (letters.includes('h') && unit !== '' ? 1024 ** ' KMGT'.indexOf(unit.toUpperCase()) : 1)
  }
  const plain = letters.includes('b') ? text.trimStart() : text
  // In version order, numbers compare by value, letters sort before other characters, and a tilde sorts before the end of the string.
  if (letters.includes('V'))
    return `${plain.replace(/\d+|[^A-Za-z]/g, part => (/\d/.test(part) ? `2${part.padStart(24, '0')}` : part === '~' ? '0' : `~${part}`))}1`
  return letters.includes('f') ? upperCase(plain) : plain
}
