// Implements agnhost's `mounttest`, which upstream's volume tests run. It writes files with given permissions, and
// prints filesystem types, modes, owners and content. The output and its order match upstream
// (test/images/agnhost/mounttest).

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { ShellFileEntry } from '../../shell/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'

const fileFlags =
  'fs_type file_mode file_perm file_owner new_file_0644 new_file_0666 new_file_0660 new_file_0777 file_content'
const initialContent = 'mount-tester new file\n'
const loopMs = 2_000
const ext4Magic = 61267 // Upstream prints the magic number of a filesystem type that it has no name for.

export function* mounttest(process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> {
  const flags = new GoFlags(args, `${fileFlags} file_content_in_loop retry_time break_on_expected_content`)
  if (flags.unknown !== undefined) {
    process.err(`Error: unknown flag: ${flags.unknown}`)
    process.exit(1)
    return {}
  }
  let ok = true
  const runIfSet = function* (flag: string, action: (path: string) => Flow<boolean>): Flow<void> {
    const path = flags.text(flag)
    if (path !== '' && !(yield* action(path))) ok = false
  }
  yield* runIfSet('fs_type', path => printFsType(process, path))
  for (const mode of [0o644, 0o666, 0o660, 0o777])
    yield* runIfSet(`new_file_0${mode.toString(8)}`, path => writeNew(process, path, mode))
  yield* runIfSet('file_mode', path =>
    printStat(process, path, 'Stat', entry => [`mode of file "${path}": ${formatMode(entry)}`])
  )
  yield* runIfSet('file_perm', path =>
    printStat(process, path, 'Stat', ({ mode }) => [`perms of file "${path}": -${formatPermissions(mode)}`])
  )
  yield* runIfSet('file_owner', path =>
    printStat(process, path, 'stat', ({ uid, gid }) => [
      `owner UID of "${path}": ${uid}`,
      `owner GID of "${path}": ${gid}`
    ])
  )
  yield* runIfSet('file_content', path => printContent(process, path))
  const looped = flags.text('file_content_in_loop')
  if (looped === '') process.exit(ok ? 0 : 1)
  else process.run(pollContent(process, looped, flags, ok))
  return {}
}

/**
 * Rereads the file until the retry time has passed. It stops earlier when the file has the expected content, unless
 * `break_on_expected_content` is false.
 */
function* pollContent(process: ProgramContext, path: string, flags: GoFlags, ok: boolean): Flow<void> {
  const untilMs = process.nowMs + flags.number('retry_time', 180) * 1000
  const stopsOnMatch = flags.text('break_on_expected_content', 'true') !== 'false'
  let found = true
  while (process.nowMs < untilMs) {
    const content = yield* read(process, path)
    found = 'text' in content
    process.out(
      'text' in content
        ? `content of file "${path}": ${content.text}`
        : `Error reading file ${path}: ${content.error}, retrying`
    )
    if (stopsOnMatch && 'text' in content) {
      if (content.text === initialContent) break
      process.out(`Unexpected content. Expected: ${initialContent}. Retrying`)
    }
    yield* sleep('cluster', loopMs)
  }
  process.exit(ok && found ? 0 : 1)
}

function* read(process: ProgramContext, path: string): Flow<{ readonly text: string } | { readonly error: string }> {
  const entry = yield* process.open(path)
  if (typeof entry === 'string') return { error: entry }
  return entry.kind === 'file' ? { text: decodeUtf8(entry.bytes) } : { error: `read ${path}: is a directory` }
}

function* printContent(process: ProgramContext, path: string): Flow<boolean> {
  const content = yield* read(process, path)
  process.out(
    'text' in content
      ? `content of file "${path}": ${content.text}`
      : `error reading file content for "${path}": ${content.error}`
  )
  return 'text' in content
}

function* writeNew(process: ProgramContext, path: string, mode: number): Flow<boolean> {
  const error = yield* process.write(path, new TextEncoder().encode(initialContent), mode)
  if (error === undefined) return yield* printContent(process, path)
  process.out(`error writing new file "${path}": ${error}`)
  return false
}

/** Prints the filesystem type of the innermost mount that contains the path. */
function* printFsType(process: ProgramContext, path: string): Flow<boolean> {
  const table = yield* read(process, '/proc/mounts')
  const mounts = ('text' in table ? table.text : '').split('\n').map(line => line.split(' '))
  const enclosing = mounts.filter(([, at = '-']) => at === '/' || `${path}/`.startsWith(`${at}/`))
  const [, , type] = enclosing.reduce(
    (best, mount) => ((mount[1] ?? '').length >= (best[1] ?? '').length ? mount : best),
    []
  )
  process.out(`mount type of "${path}": ${type === 'tmpfs' ? type : ext4Magic}`)
  return true
}

function* printStat(
  process: ProgramContext,
  path: string,
  call: string,
  lines: (entry: ShellFileEntry) => readonly string[]
): Flow<boolean> {
  const entry = yield* process.open(path)
  if (typeof entry === 'string') process.out(`error from ${call}("${path}"): ${entry.replace('open', 'stat')}`)
  else for (const line of lines(entry)) process.out(line)
  return typeof entry !== 'string'
}

const formatPermissions = (mode: number): string =>
  [...'rwxrwxrwx'].map((letter, at) => ((mode >> (8 - at)) & 1 ? letter : '-')).join('')

/** Formats a mode as Go does, with the type and special bits before the permissions. */
function formatMode({ kind, mode }: ShellFileEntry): string {
  const special = [
    kind === 'directory' ? 'd' : '',
    mode & 0o4000 ? 'u' : '',
    mode & 0o2000 ? 'g' : '',
    mode & 0o1000 ? 't' : ''
  ].join('')
  return (special === '' ? '-' : special) + formatPermissions(mode)
}
