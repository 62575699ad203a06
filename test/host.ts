// Helpers that work alike on Linux, macOS and Windows.

import { spawnSync } from 'node:child_process'
import { readdirSync, statSync } from 'node:fs'
import { dirname, join, sep } from 'node:path'
import type { Test } from 'tap'
import { skipUnlessFileModes } from './prerequisites.js'

/** Lists everything below a folder, as relative paths with forward slashes. */
export const listRecursively = (folder: string | URL): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => name.replaceAll(sep, '/'))

/** The variables that give a process its temporary folder. */
export const tempFolderEnv = (folder: string): Record<string, string> => ({ TMPDIR: folder, TEMP: folder })

export function assertMode(t: Test, file: string, mode: number, message = `${file} has mode ${mode.toString(8)}`): void {
  t.equal(statSync(file).mode & 0o777, mode, message, { skip: skipUnlessFileModes })
}

/** On Windows, `npm` is a batch file, which only a shell can run. */
export const npmCommand: readonly [string, ...string[]] =
  process.platform === 'win32' ? [process.execPath, join(dirname(process.execPath), 'node_modules/npm/bin/npm-cli.js')] : ['npm']

/** Treats a zombie process as dead, because in a container there may be no init process to reap it. */
export function isAlive(pid: number | string): boolean {
  try {
    process.kill(Number(pid), 0)
  } catch {
    return false
  }
  return process.platform === 'win32' || /^\s*[^Z\s]/.test(spawnSync('ps', ['-o', 'stat=', '-p', String(pid)], { encoding: 'utf8' }).stdout)
}

/** Whether this process may listen on ports below 1024. Windows does not restrict them. */
export const canBindLowPorts = process.platform === 'win32' || process.getuid?.() === 0
