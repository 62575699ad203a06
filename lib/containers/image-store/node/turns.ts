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
import { ageMs, isAbandoned, namesIn, newOwnedName } from './owner.js'
import type { Watch } from './unpacking.js'

const lookEveryMs = 20
const signEveryMs = 500
/**
 * Heartbeats are padded to this size and overwrite the file in place. The file is never recreated, because the lock may
 * have been lost.
 */
const signBytes = 100
const silenceMsMax = 30_000

/** Runs `work` while holding the lock for `key`. Progress that `work` reports through its argument also reaches the waiters. */
export async function inTurn<T>(cache: string, key: string, watch: Watch, work: (watch: Watch) => Promise<T> | T): Promise<T> {
  const [turn, name] = [`${cache}/turns/${key}`, newOwnedName()]
  await take(turn, `${cache}/work/${name}`, name, watch)
  let latest: PullProgress | undefined
  const sign = (): void =>
    quietly(() => fs.writeFileSync(`${turn}/${name}`, (JSON.stringify(latest) ?? '').padEnd(signBytes), { flag: 'r+' }))
  const timer = setInterval(sign, signEveryMs)
  const onProgress = (progress: PullProgress): void => {
    latest = progress
    watch.onProgress?.(progress)
  }
  try {
    return await work({ signal: watch.signal, onProgress })
  } finally {
    clearInterval(timer)
    fs.rmSync(`${turn}/${name}`, { force: true })
    quietly(() => fs.rmdirSync(turn))
  }
}

async function take(turn: string, made: string, name: string, { signal, onProgress }: Watch): Promise<void> {
  for (; ; await sleep(lookEveryMs)) {
    signal?.throwIfAborted()
    const other = ownerOf(turn)
    if (other !== undefined) {
      quietly(() => onProgress?.(JSON.parse(fs.readFileSync(`${turn}/${other}`, 'utf8'))))
      continue
    }
    fs.mkdirSync(made)
    fs.writeFileSync(`${made}/${name}`, '')
    try {
      return fs.renameSync(made, turn)
    } catch (error) {
      fs.rmSync(made, { recursive: true })
      if (!['ENOTEMPTY', 'EEXIST'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
  }
}

/** Returns the owner of a lock. If the owner is dead or has stopped sending heartbeats, this releases the lock instead. */
export function ownerOf(turn: string): string | undefined {
  const [name] = namesIn(turn)
  if (name === undefined || (!isAbandoned(turn, name) && ageMs(`${turn}/${name}`) < silenceMsMax)) return name
  fs.rmSync(`${turn}/${name}`, { force: true })
  quietly(() => fs.rmdirSync(turn))
  return undefined
}

/** Ignores any error. Use this for operations that may lose a race with another thread. */
export function quietly(act: () => void): void {
  try {
    act()
  } catch {}
}
