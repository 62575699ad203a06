// Provides named locks across all threads and processes that share the image cache. Waiters see the owner's progress.
//
// A lock is a folder with one file, which is named after its owner. rename(2) installs the folder only if it is absent
// or empty, and removing a dead owner's file cannot affect a new owner.
//
// An owner that stops sending heartbeats, such as a suspended process, loses the lock. Work under a lock must therefore
// also be correct if two threads do it at once.

import * as fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { PullProgress } from '../index.js'
import { ageMs, isAbandoned, listFolder, newOwnedName } from './detect-abandoned-cache-files.js'
import type { ProgressOptions } from './unpacking.js'

const pollIntervalMs = 20
const heartbeatIntervalMs = 500
/**
 * Heartbeats are padded to this size and overwrite the file in place. The file is never recreated, because the lock may
 * have been lost.
 */
const heartbeatBytes = 100
const heartbeatTimeoutMs = 30_000

/**
 * Runs `work` while holding the lock for `key`. Progress that `work` reports through its argument also reaches the
 * waiters.
 */
export async function withLock<T>(
  cache: string,
  key: string,
  progressOptions: ProgressOptions,
  work: (progressOptions: ProgressOptions) => Promise<T> | T
): Promise<T> {
  const [lockFolder, name] = [`${cache}/turns/${key}`, newOwnedName()]
  await acquire(lockFolder, `${cache}/work/${name}`, name, progressOptions)
  let latest: PullProgress | undefined
  const heartbeat = (): void =>
    bestEffort(() =>
      fs.writeFileSync(`${lockFolder}/${name}`, (JSON.stringify(latest) ?? '').padEnd(heartbeatBytes), { flag: 'r+' })
    )
  const timer = setInterval(heartbeat, heartbeatIntervalMs)
  const onProgress = (progress: PullProgress): void => {
    latest = progress
    progressOptions.onProgress?.(progress)
  }
  try {
    return await work({ signal: progressOptions.signal, onProgress })
  } finally {
    clearInterval(timer)
    fs.rmSync(`${lockFolder}/${name}`, { force: true })
    bestEffort(() => fs.rmdirSync(lockFolder))
  }
}

async function acquire(
  lockFolder: string,
  staging: string,
  name: string,
  { signal, onProgress }: ProgressOptions
): Promise<void> {
  for (; ; await sleep(pollIntervalMs)) {
    signal?.throwIfAborted()
    const owner = checkLockOwner(lockFolder)
    if (owner !== undefined) {
      bestEffort(() => onProgress?.(JSON.parse(fs.readFileSync(`${lockFolder}/${owner}`, 'utf8'))))
      continue
    }
    fs.mkdirSync(staging)
    fs.writeFileSync(`${staging}/${name}`, '')
    try {
      return fs.renameSync(staging, lockFolder)
    } catch (error) {
      fs.rmSync(staging, { recursive: true })
      if (!['ENOTEMPTY', 'EEXIST'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
  }
}

/**
 * Returns the owner of a lock. If the owner is dead or has stopped sending heartbeats, this releases the lock instead.
 */
export function checkLockOwner(lockFolder: string): string | undefined {
  const [name] = listFolder(lockFolder)
  if (name === undefined || (!isAbandoned(lockFolder, name) && ageMs(`${lockFolder}/${name}`) < heartbeatTimeoutMs))
    return name
  fs.rmSync(`${lockFolder}/${name}`, { force: true })
  bestEffort(() => fs.rmdirSync(lockFolder))
  return undefined
}

/** Ignores any error. Use this for operations that may lose a race with another thread. */
export function bestEffort(action: () => void): void {
  try {
    action()
  } catch {}
}
