// What the commands that report findings share: the accept flags, and the command line that repeats a finding.

import { Option } from 'commander'
import { quoteShellArg } from '../../lib/hosts/threads/index.js'
import { formatCount } from '../../lib/runtime/std/index.js'
import type { Judgement } from '../../lib/tools/findings/index.js'
import { addToAcceptFile, readAcceptFile } from '../../lib/tools/findings/node/index.js'
import { parseFilePath } from '../arguments.js'
import { withNpxPrefix } from '../npx-prefix.js'
import { writeError } from '../output.js'

export interface AcceptFlags {
  readonly accept?: string
  readonly writeAccept?: string
}

export const acceptOption = (): Option =>
  new Option('--accept <file>', 'a file of finding ids, one per line, that do not fail the run').argParser(
    parseFilePath
  )
export const writeAcceptOption = (): Option =>
  new Option('--write-accept <file>', 'add this run’s findings to a file for --accept').argParser(parseFilePath)

/** Call this before the run, so that a file that cannot be written is reported at once. */
export function readAcceptedIds({ accept, writeAccept }: AcceptFlags): string[] {
  if (writeAccept !== undefined) addToAcceptFile(writeAccept, [])
  return readAcceptFile(accept)
}

export function writeAcceptedIds({ writeAccept }: AcceptFlags, { findings, accepted }: Judgement): void {
  if (writeAccept === undefined || findings.length + accepted.length === 0) return
  const count = addToAcceptFile(writeAccept, [...accepted, ...findings])
  writeError(`added ${formatCount(count, 'finding')} to ${writeAccept}: pass it to --accept\n`)
}

const reportFlags = ['--accept', '--write-accept', '--junit', '--html', '--trace', '--save', '--output', '-o']

/**
 * Returns this command line without the flags of its report. `replaced` sets or removes other flags that take a value.
 */
export function replayCommand(replaced: Readonly<Record<string, string | undefined>> = {}): string {
  const all = process.argv.slice(2)
  const end = all.includes('--') ? all.indexOf('--') : all.length
  const dropped = [...reportFlags, ...Object.keys(replaced)]
  const isDropped = (arg: string, index: number): boolean =>
    dropped.includes(arg.replace(/=.*|(?<=^-o).+/s, '')) ||
    dropped.includes(all[index - 1] ?? '') ||
    arg === '--list' ||
    arg === '--keep'
  const added = Object.entries(replaced).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]))
  const [command, ...args] = [
    ...all.slice(0, end).filter((arg, index) => !isDropped(arg, index)),
    ...added,
    ...all.slice(end)
  ]
  return [withNpxPrefix(`kabuki ${command}`), ...args.map(quoteShellArg)].join(' ')
}
