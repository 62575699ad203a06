// Reads the files that `kabuki study -o json` has printed.

import { readFileSync, readSync, statSync } from 'node:fs'
import { openFile } from '../../../lib/runtime/platform/index.js'
import { decodeTextFile, encodingOf } from '../../../lib/runtime/std/index.js'
import { joinResults, looksLikeResults, parseResults } from '../../../lib/tools/study/index.js'
import type { StudyReport } from '../../../lib/tools/study/report/index.js'

const filesMax = 1_000
/** This holds a million runs, and stays below the longest string of V8. */
const totalBytesMax = 500 << 20
const headBytes = 1_024

/** One such file is enough, so that a damaged one beside it is not taken for an experiment. */
export const areSavedResults = (files: readonly string[]): boolean => files.some(beginsLikeResults)

function beginsLikeResults(file: string): boolean {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return false
  using opened = openFile(file, 'r')
  const buffer = Buffer.alloc(headBytes)
  const head = buffer.subarray(0, readSync(opened.fd, buffer))
  return looksLikeResults(new TextDecoder(encodingOf(head)).decode(head))
}

export function joinFiles(files: readonly string[]): StudyReport {
  if (files.length > filesMax) throw new Error(`at most ${filesMax} files can be joined at once: join them in groups`)
  let bytes = 0
  for (const file of files) {
    const stats = statSync(file)
    if (!stats.isFile()) throw new Error(`${file} is not a regular file: name the saved results themselves`)
    bytes += stats.size
  }
  if (bytes > totalBytesMax)
    throw new Error(`the files have more than ${totalBytesMax >> 20} MiB together: join them in groups`)
  return joinResults(files.map(file => parseResults(file, readText(file))))
}

function readText(file: string): string {
  const bytes = readFileSync(file)
  try {
    return decodeTextFile(bytes)
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`)
  }
}
