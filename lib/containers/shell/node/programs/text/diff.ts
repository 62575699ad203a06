// Implements diff(1) for two files. GNU diff prints the normal format unless `-u` is given. BusyBox diff always prints
// the unified format.

import { lowerCase } from '../../system/byte-strings.js'
import { unsupported } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import { readFile } from '../../system/input-readers.js'
import { type Process, type Program, stringOverheadBytes } from '../../system/process.js'

/** A range of lines in the old file, and the range in the new file that replaces it. Both ranges exclude their end. */
interface Change {
  readonly old: [number, number]
  readonly new: [number, number]
}

type Side = keyof Change
type Files = Readonly<Record<Side, readonly string[]>>

export const diff: Program = async (process, args) => {
  const options = parseOptions(args, 'u U|unified= q|brief s|report-identical-files i|ignore-case w|ignore-all-space')
  const [oldName, newName = ''] = options.expectOperands(2, 2)
  const linesOf = async (name: string): Promise<string[]> => {
    if ((await process.stat(name))?.isDirectory) throw unsupported('comparing directories')
    const text = await readFile(process, name, 2)
    process.chargeMemory(text.length)
    process.checkMemory(text.length * stringOverheadBytes)
    return text.match(/[^\n]*\n|[^\n]+/g) ?? []
  }
  const files = { old: await linesOf(oldName), new: await linesOf(newName) }
  const keyOf = (line: string): string =>
    (options.has('i') ? lowerCase(line) : line).replace(options.has('w') ? /[ \t-\r]/g : /^/, '')
  const changes = await computeChanges(process, files.old.map(keyOf), files.new.map(keyOf))
  if (changes.length === 0)
    return process.print(options.has('s') ? `Files ${oldName} and ${newName} are identical\n` : '')
  if (options.has('q')) await process.print(`Files ${oldName} and ${newName} differ\n`)
  else if (!process.isBusyBox && !options.has('u', 'U'))
    await process.print(changes.map(change => formatNormal(files, change)).join(''))
  else await process.print(`--- ${oldName}\n+++ ${newName}\n${formatUnified(files, changes, options.number('U') ?? 3)}`)
  return 1
}

/** Computes the changes from the longest common subsequence of lines. */
async function computeChanges(process: Process, old: readonly string[], next: readonly string[]): Promise<Change[]> {
  let [start, oldEnd, nextEnd] = [0, old.length, next.length]
  while (start < oldEnd && old[start] === next[start]) start++
  while (oldEnd > start && nextEnd > start && old[oldEnd - 1] === next[nextEnd - 1])
    [oldEnd, nextEnd] = [oldEnd - 1, nextEnd - 1]
  const width = nextEnd - start + 1
  process.chargeMemory(2 * width * (oldEnd - start + 1))
  const table = new Uint16Array(width * (oldEnd - start + 1))
  const lcsLength = (i: number, j: number): number => table[(i - start) * width + j - start] ?? 0
  for (let i = oldEnd - 1; i >= start; i--) {
    await process.yieldCpu()
    for (let j = nextEnd - 1; j >= start; j--)
      table[(i - start) * width + j - start] =
        old[i] === next[j] ? lcsLength(i + 1, j + 1) + 1 : Math.max(lcsLength(i + 1, j), lcsLength(i, j + 1))
  }
  const changes: Change[] = []
  for (let [i, j] = [start, start]; i < oldEnd || j < nextEnd; ) {
    if (i < oldEnd && j < nextEnd && old[i] === next[j]) {
      i++
      j++
      continue
    }
    if (changes.at(-1)?.old[1] !== i || changes.at(-1)?.new[1] !== j) changes.push({ old: [i, i], new: [j, j] })
    const change = changes.at(-1) as Change
    if (j === nextEnd || (i < oldEnd && lcsLength(i + 1, j) >= lcsLength(i, j + 1))) change.old[1] = ++i
    else change.new[1] = ++j
  }
  return changes
}

const prefixLines = (prefix: string, lines: readonly string[], [from, to]: readonly [number, number]): string =>
  lines
    .slice(from, to)
    .map(line => prefix + (line.endsWith('\n') ? line : `${line}\n\\ No newline at end of file\n`))
    .join('')

function formatNormal(files: Files, change: Change): string {
  const range = ([from, to]: readonly [number, number]): string => (to - from > 1 ? `${from + 1},${to}` : String(to))
  const [removed, added] = [prefixLines('< ', files.old, change.old), prefixLines('> ', files.new, change.new)]
  const letter = removed === '' ? 'a' : added === '' ? 'd' : 'c'
  return `${range(change.old)}${letter}${range(change.new)}\n${removed}${letter === 'c' ? '---\n' : ''}${added}`
}

function formatUnified(files: Files, changes: readonly Change[], context: number): string {
  const hunks: Change[][] = []
  for (const [at, change] of changes.entries()) {
    if (at === 0 || change.old[0] - (changes[at - 1] as Change).old[1] > 2 * context) hunks.push([])
    hunks.at(-1)?.push(change)
  }
  const formatHunk = (hunk: readonly Change[]): string => {
    const startOf = (side: Side): number => Math.max(0, (hunk[0] as Change)[side][0] - context)
    const endOf = (side: Side): number => Math.min(files[side].length, (hunk.at(-1) as Change)[side][1] + context)
    const range = (side: Side): string => {
      const count = endOf(side) - startOf(side)
      return count === 1 ? String(endOf(side)) : `${startOf(side) + Math.min(1, count)},${count}`
    }
    const body = hunk.map(
      (change, at) =>
        prefixLines('-', files.old, change.old) +
        prefixLines('+', files.new, change.new) +
        prefixLines(' ', files.old, [change.old[1], hunk[at + 1]?.old[0] ?? endOf('old')])
    )
    return `@@ -${range('old')} +${range('new')} @@\n${prefixLines(' ', files.old, [startOf('old'), (hunk[0] as Change).old[0]])}${body.join('')}`
  }
  return hunks.map(formatHunk).join('')
}
