// Keeps other users out of files. On Windows drives, modes mean nothing and an access control list (ACL) decides. That
// includes the drives that WSL mounts, such as `/mnt/c`.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { isWindows } from './operating-system.js'
import { findExecutable, windowsTool } from './program-lookup.js'

const hasFileModes = !isWindows

const toolTimeoutMs = 120_000
const systemAccount = '*S-1-5-18'
/** The filesystem types of Windows drives in WSL: 9P, virtiofs and DrvFs. */
const wslDriveTypes = [0x01021997, 0x65735546, 0x53464846]

/** Whether the file needs `restrictToOwner`. Windows already keeps each user's local application data private. */
export function needsAccessList(file: string): boolean {
  if (!isWindows) return process.env.WSL_DISTRO_NAME !== undefined && wslDriveTypes.includes(fs.statfsSync(file).type)
  try {
    return !fs.realpathSync.native(file).toLowerCase().startsWith(`${process.env.LOCALAPPDATA?.toLowerCase()}\\`)
  } catch {
    return true // Some RAM disks have no real paths.
  }
}

const isReadableByAll = (file: string): boolean => hasFileModes && (fs.statSync(file).mode & fs.constants.S_IROTH) !== 0

/**
 * Replaces the inherited permissions of a file or folder with access for this user and the system. Returns the reason
 * if that fails. Where modes decide, it only checks that the drive has not ignored a private mode.
 */
export function restrictToOwner(file: string): string | undefined {
  if (!needsAccessList(file)) return isReadableByAll(file) ? 'its drive ignores permissions' : undefined
  // WSL translates a Windows program's working directory, but not its arguments.
  const isFolder = fs.statSync(file).isDirectory()
  const [cwd, name, rights] = isFolder
    ? [file, '.', '(OI)(CI)(F)']
    : [path.dirname(file), `.\\${path.basename(file)}`, '(F)']
  try {
    const identity = runTool('whoami.exe', ['/user', '/fo', 'csv', '/nh'], cwd)
    const user = /S-1-[\d-]+(?="$)/.exec(identity)?.[0].replace(/^/, '*') ?? identity
    const restriction = [name, '/inheritance:r', '/grant:r', `${user}:${rights}`, `${systemAccount}:${rights}`]
    runTool('icacls.exe', restriction, cwd)
    // On FAT, the change succeeds without an effect. Wine prints nothing.
    const list = runTool('icacls.exe', [name], cwd)
    // Only `/reset` removes what was granted explicitly to other accounts.
    if ((list.match(/:\(/g) ?? []).length > 2)
      for (const args of [[name, '/reset'], restriction]) runTool('icacls.exe', args, cwd)
    return list === '' || list.includes(rights) ? undefined : 'its drive has no permissions'
  } catch (error) {
    return (error as Error).message
  }
}

function runTool(name: string, args: readonly string[], cwd: string): string {
  const tool = isWindows ? windowsTool(name) : findExecutable(name, `/mnt/c/Windows/System32:${process.env.PATH}`, '/')
  if (tool === undefined) throw new Error(`${name} was not found`)
  const { status, stdout, stderr, error } = spawnSync(tool, args, {
    cwd,
    encoding: 'utf8',
    timeout: toolTimeoutMs,
    windowsHide: true
  })
  if (status !== 0) throw new Error(`${name} failed: ${error?.message ?? stderr.trim()}`)
  return stdout.trim()
}

/**
 * Empties and opens a file that the user has named, and makes it private even if it existed. The name may also be that
 * of a link, a pipe or a device such as /dev/stdout.
 */
export function openPrivateOutput(file: string): number {
  const descriptor = fs.openSync(file, 'w', 0o600)
  const reason = fs.fstatSync(descriptor).isFile() ? (restrictMode(descriptor) ?? restrictToOwner(file)) : undefined
  if (reason !== undefined) process.emitWarning(`other users may be able to read ${file}: ${reason}`)
  return descriptor
}

export function writePrivateOutput(file: string, content: string): void {
  const descriptor = openPrivateOutput(file)
  try {
    fs.writeFileSync(descriptor, content)
  } finally {
    fs.closeSync(descriptor)
  }
}

/** Returns the reason if the file belongs to another user, or its drive has no modes. */
function restrictMode(descriptor: number): string | undefined {
  try {
    return void fs.fchmodSync(descriptor, 0o600)
  } catch (error) {
    return (error as Error).message
  }
}

/** Creates a temporary folder that only this user can open. */
export function makePrivateTempFolder(prefix: string): string {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), prefix))
  const reason = restrictToOwner(folder)
  if (reason === undefined) return folder
  fs.rmdirSync(folder)
  throw new Error(
    `other users could read keys in ${os.tmpdir()} (${reason}): set ${isWindows ? 'TEMP' : 'TMPDIR'} to another folder`
  )
}
