// Turns: one thread at a time does what a key names, in all processes that share the cache. Those who wait see its progress.
//
// A turn is a folder with one file, named after its owner. rename(2) puts it in place only if no such folder is there, or an empty one;
// and who removes the file of a dead owner cannot hit another's. An owner who has given no sign for long, as a process that was
// stopped, loses the turn: so what is done in a turn must also be right if two do it.

import * as fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { PullProgress } from '../index.js'
import { ageMs, isAbandoned, namesIn, newOwnedName } from './owner.js'
import type { Watch } from './unpacking.js'

const lookEveryMs = 20
const signEveryMs = 500
/** Each sign covers the one before: the file is never made anew, since the turn may be lost. */
const signBytes = 100
const silenceMsMax = 30_000

/** `work` tells its progress to the watch that it is given. */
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

/** Ends the turn of one who is dead or silent. */
export function ownerOf(turn: string): string | undefined {
  const [name] = namesIn(turn)
  if (name === undefined || (!isAbandoned(turn, name) && ageMs(`${turn}/${name}`) < silenceMsMax)) return name
  fs.rmSync(`${turn}/${name}`, { force: true })
  quietly(() => fs.rmdirSync(turn))
  return undefined
}

/** For what may fail because another was quicker. */
export function quietly(act: () => void): void {
  try {
    act()
  } catch {}
}
