// Replaces the files of all members or of none, even if the process dies in between.
//
// The new files are written to `restore.part`, which is laid out like a data directory. Renaming it to `restore`
// commits them. They are then moved into place, and the cluster's next start finishes that if necessary.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { replaceFile, syncPathBlocking } from '../../../runtime/platform/index.js'
import { markFileOf } from '../../../runtime/threads/index.js'

export const stagingDirOf = (dataDir: string): string => path.join(dataDir, 'restore.part')
export const backupsDirOf = (dataDir: string): string => path.resolve(dataDir, 'backups')
const committedDirOf = (dataDir: string): string => path.join(dataDir, 'restore')
const unfinishedBackup = /^before-restore-[\dT.]+Z(\.db)?\.part$/

export function commitRestore(dataDir: string): void {
  replaceFile(stagingDirOf(dataDir), committedDirOf(dataDir))
  syncPathBlocking(dataDir)
  finishRestore(dataDir)
}

/** Moves committed files into place, and discards any that were not committed. */
export function finishRestore(dataDir: string): void {
  fs.rmSync(stagingDirOf(dataDir), { recursive: true, force: true })
  removeUnfinishedBackups(dataDir)
  const committed = committedDirOf(dataDir)
  const disks = path.join(committed, 'disks')
  for (const machine of fs.existsSync(disks) ? fs.readdirSync(disks) : []) {
    const member = `${machine}/store`
    moveIfPresent(path.join(disks, member), path.join(dataDir, 'disks', member))
    moveIfPresent(markFileOf(committed, member), markFileOf(dataDir, member))
  }
  fs.rmSync(committed, { recursive: true, force: true })
}

/** A restore saves the present state before it commits, so the members still have what an unfinished copy lacks. */
function removeUnfinishedBackups(dataDir: string): void {
  const folder = backupsDirOf(dataDir)
  if (fs.statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return
  const names = fs.readdirSync(folder).filter(name => unfinishedBackup.test(name))
  for (const name of names) fs.rmSync(path.join(folder, name), { recursive: true, force: true })
}

function moveIfPresent(from: string, to: string): void {
  if (!fs.existsSync(from)) return
  fs.rmSync(to, { recursive: true, force: true })
  fs.mkdirSync(path.dirname(to), { recursive: true, mode: 0o700 })
  replaceFile(from, to)
  syncPathBlocking(path.dirname(to))
}
