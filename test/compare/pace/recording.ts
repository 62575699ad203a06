// Keeps upstream's time for each operation, and judges kabuki's.

import { readFileSync, writeFileSync } from 'node:fs'

interface Recording {
  readonly programs: string[]
  readonly seconds: Record<string, number>
}

const file = new URL('../../../../test/compare/pace/upstream-times.json', import.meta.url)

export const readTimes = (): Recording => JSON.parse(readFileSync(file, 'utf8'))
export const writeTimes = (recording: Recording): void => writeFileSync(file, `${JSON.stringify(recording, null, 2)}\n`)

/** A time is close if it is within 15% or 2 s of upstream's. */
export const isClose = (seconds: number, upstream: number): boolean =>
  Math.abs(seconds - upstream) <= Math.max(2, 0.15 * upstream)
