// Helpers that work alike on Linux, macOS and Windows.

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { createServer } from 'node:net'
import { dirname, join, sep } from 'node:path'
import type { Test } from 'tap'
import { skipUnlessFileModes } from './prerequisites.js'

/** Lists everything below a folder, as relative paths with forward slashes. */
export const listRecursively = (folder: string | URL): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => name.replaceAll(sep, '/'))

/** The variables that give a process its temporary folder. */
export const tempFolderEnv = (folder: string): Record<string, string> => ({ TMPDIR: folder, TEMP: folder })

export function assertMode(
  t: Test,
  file: string,
  mode: number,
  message = `${file} has mode ${mode.toString(8)}`
): void {
  t.equal(statSync(file).mode & 0o777, mode, message, { skip: skipUnlessFileModes })
}

/** On Windows, `npm` is a batch file, which only a shell can run. */
export const npmCommand: readonly [string, ...string[]] =
  process.platform === 'win32'
    ? [process.execPath, join(dirname(process.execPath), 'node_modules/npm/bin/npm-cli.js')]
    : ['npm']

/** Treats a zombie process as dead, because in a container there may be no init process to reap it. */
export function isAlive(pid: number | string): boolean {
  try {
    process.kill(Number(pid), 0)
  } catch {
    return false
  }
  return process.platform === 'win32' || processStateOf(pid) !== ''
}

/** Returns the state's letter, as in ps(1), or '' for a process that has exited. A minimal Linux has no `ps`. */
export function processStateOf(pid: number | string): string {
  try {
    const state =
      process.platform === 'linux'
        ? readFileSync(`/proc/${pid}/stat`, 'latin1').replace(/^.*\) /s, '')
        : spawnSync('ps', ['-o', 'state=', '-p', String(pid)], { encoding: 'utf8' }).stdout
    return state.trim().charAt(0).replace(/[XZ]/, '')
  } catch {
    return ''
  }
}

/** Whether this process may listen on ports below 1024. Windows and Docker let every user do that. */
export const mayBindLowPorts = (): Promise<boolean> =>
  new Promise<boolean>(resolve => {
    const server = createServer().on('error', (error: NodeJS.ErrnoException) => resolve(error.code !== 'EACCES'))
    server.listen(4, '127.0.0.1', () => server.close(() => resolve(true))) // Port 4 is unassigned.
  })
export const canBindLowPorts = await mayBindLowPorts()

/** Reads the output of `npm pack --json`, which is a list before npm 12, and a map by package name since. */
export const packResultOf = (output: string) =>
  Object.values(JSON.parse(output))[0] as { filename: string; unpackedSize: number }
