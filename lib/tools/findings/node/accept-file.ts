// Reads the file of `--accept`, and adds to the file of `--write-accept`.

import * as fs from 'node:fs'
import { decodeTextFile } from '../../../runtime/std/index.js'
import { type Finding, formatAcceptLines, parseAcceptFile } from '../index.js'

const bytesMax = 1 << 20

function readText(file: string): string {
  const stats = fs.statSync(file, { throwIfNoEntry: false })
  if (stats?.isFile() !== true)
    throw new Error(`file ${file} not found: create it with --write-accept, or write one finding id per line`)
  if (stats.size > bytesMax) throw new Error(`${file} is larger than ${bytesMax >> 20} MiB`)
  try {
    return decodeTextFile(fs.readFileSync(file))
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`)
  }
}

export const readAcceptFile = (file: string | undefined): string[] =>
  file === undefined ? [] : parseAcceptFile(file, readText(file))

/**
 * Creates the file if needed, keeps its ids and comments, and returns the number of new ids. It rejects any other kind
 * of file.
 */
export function addToAcceptFile(file: string, findings: readonly Finding[]): number {
  fs.appendFileSync(file, '')
  const text = readText(file)
  const known = parseAcceptFile(file, text)
  const added = findings.filter(({ id }) => !known.includes(id))
  const entries = [...(text === '' ? [] : [`${text.trimEnd()}\n`]), ...added.map(formatAcceptLines)].join('\n')
  if (added.length > 0) fs.writeFileSync(file, text.includes('\r\n') ? entries.replace(/\r?\n/g, '\r\n') : entries)
  return added.length
}
