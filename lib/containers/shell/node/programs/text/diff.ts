// Implements diff(1) for two files. GNU diff prints the normal format unless `-u` is given. BusyBox diff always prints
// the unified format.

import { type StructuredPatch, type StructuredPatchHunk, structuredPatch } from 'diff'
import { joinLines, lowerCase } from '../../system/byte-strings.js'
import { ProgramError, unsupported } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import { readFile } from '../../system/input-readers.js'
import { type Process, type Program, stringOverheadBytes } from '../../system/process.js'

/** The lines of both files, with their line breaks. */
type Files = Readonly<Record<'old' | 'new', readonly string[]>>

/** The library cannot be interrupted, so this limit also bounds its work for a process that was killed. */
const compareMsMax = 10_000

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
  // Quoting makes a missing line break part of the key.
  const oldKeys = joinLines(files.old.map(line => JSON.stringify(keyOf(line))))
  const newKeys = joinLines(files.new.map(line => JSON.stringify(keyOf(line))))
  if (oldKeys === newKeys)
    return process.print(options.has('s') ? `Files ${oldName} and ${newName} are identical\n` : '')
  if (options.has('q')) await process.print(`Files ${oldName} and ${newName} differ\n`)
  else if (!process.isBusyBox && !options.has('u', 'U')) {
    const hunks = await findHunks(process, oldKeys, newKeys, 0)
    await process.print(hunks.map(hunk => formatNormal(files, hunk)).join(''))
  } else {
    const hunks = await findHunks(process, oldKeys, newKeys, options.number('U') ?? 3)
    await process.print(`--- ${oldName}\n+++ ${newName}\n${hunks.map(hunk => formatUnified(files, hunk)).join('')}`)
  }
  return 1
}

/** With a callback, the library yields the thread while it works. */
async function findHunks(process: Process, old: string, next: string, context: number): Promise<StructuredPatchHunk[]> {
  const comparison = new Promise<StructuredPatch | undefined>(callback =>
    structuredPatch('', '', old, next, '', '', { context, timeout: compareMsMax, callback })
  )
  const patch = await process.wait(comparison)
  if (patch === undefined) throw new ProgramError('the files differ too much to compare them: use -q', 2)
  return patch.hunks
}

const formatLine = (prefix: string, line = ''): string =>
  prefix + (line.endsWith('\n') ? line : `${line}\n\\ No newline at end of file\n`)

function formatNormal(files: Files, { oldStart, oldLines, newStart, newLines }: StructuredPatchHunk): string {
  const range = (start: number, count: number): string => `${count > 1 ? `${start},` : ''}${start + count - 1}`
  const removed = files.old.slice(oldStart - 1, oldStart - 1 + oldLines).map(line => formatLine('< ', line))
  const added = files.new.slice(newStart - 1, newStart - 1 + newLines).map(line => formatLine('> ', line))
  const head = (letter: string): string => `${range(oldStart, oldLines)}${letter}${range(newStart, newLines)}\n`
  if (oldLines === 0) return head('a') + added.join('')
  if (newLines === 0) return head('d') + removed.join('')
  return `${head('c')}${removed.join('')}---\n${added.join('')}`
}

/** A hunk holds the keys that were compared, so the lines are taken from the files. */
function formatUnified(files: Files, { oldStart, oldLines, newStart, newLines, lines }: StructuredPatchHunk): string {
  const range = (start: number, count: number): string =>
    count === 1 ? String(start) : `${count === 0 ? start - 1 : start},${count}`
  let text = `@@ -${range(oldStart, oldLines)} +${range(newStart, newLines)} @@\n`
  let oldIndex = oldStart - 1
  let newIndex = newStart - 1
  for (const [prefix = ''] of lines) {
    text += formatLine(prefix, prefix === '+' ? files.new[newIndex] : files.old[oldIndex])
    if (prefix !== '+') oldIndex++
    if (prefix !== '-') newIndex++
  }
  return text
}
