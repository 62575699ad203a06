// Encodes the thread that created a cache file in the prefix of the file's name, so that other threads can detect
// abandoned files.
//
// The owner is a thread, because killing a node ends only its thread. File locks are not an option, because Node has no
// flock.

import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'

/**
 * How long a file is kept if its owner cannot be checked because it is in another PID namespace, as when containers
 * share a cache.
 */
const unknownOwnerMsMax = 7 * 86_400_000

let cachedFields: readonly string[] | undefined

/** Returns this thread's boot ID, PID namespace, thread ID and start time. */
function ownFields(): readonly string[] {
  if (cachedFields !== undefined) return cachedFields
  const thread = fs.readlinkSync('/proc/thread-self').replace(/.*\//, '')
  const boot = fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').slice(0, 8)
  cachedFields = [boot, fs.readlinkSync('/proc/self/ns/pid').replace(/\D/g, ''), thread, threadStartTime(thread) ?? '']
  return cachedFields
}

function threadStartTime(thread: string): string | undefined {
  try {
    const fields = fs.readFileSync(`/proc/${thread}/stat`, 'utf8').replace(/.*\) /s, '').split(' ')
    return fields[0] === 'Z' ? undefined : fields[19]
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

export const newOwnedName = (): string => [...ownFields(), randomBytes(6).toString('hex')].join('-')

/** Returns an owner name that stays valid until this process exits. */
export const processOwnerName = (): string =>
  [...ownFields().slice(0, 2), process.pid, threadStartTime(String(process.pid)), 'process'].join('-')

export function isAbandoned(folder: string, name: string): boolean {
  const [[boot, pidNamespace, thread = '', start], [ownBoot, ownPidNamespace]] = [name.split('-'), ownFields()]
  if (boot !== ownBoot) return true
  return pidNamespace === ownPidNamespace
    ? threadStartTime(thread) !== start
    : ageMs(`${folder}/${name}`) > unknownOwnerMsMax
}

/** Returns the time since a file was last written or linked, or 0 if it does not exist. */
export function ageMs(file: string): number {
  const stats = fs.lstatSync(file, { throwIfNoEntry: false })
  // A file's time has fractions of a millisecond, so it can be later than `Date.now()`.
  return stats === undefined ? 0 : Math.max(0, Date.now() - stats.ctimeMs)
}

/** Returns an empty list if the folder does not exist. */
export function listFolder(folder: string): string[] {
  try {
    return fs.readdirSync(folder)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
    throw error
  }
}
