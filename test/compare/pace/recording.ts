// Keeps upstream's times for each operation, and judges kabuki's.

import { readFileSync, writeFileSync } from 'node:fs'

interface Recording {
  readonly programs: string[]
  /** The time of every run, by the operation's name. */
  readonly seconds: Record<string, number[]>
}

const file = new URL('../../../../test/compare/pace/upstream-times.json', import.meta.url)

export const readTimes = (): Recording => JSON.parse(readFileSync(file, 'utf8'))
export const writeTimes = (recording: Recording): void => writeFileSync(file, `${JSON.stringify(recording, null, 2)}\n`)

const toleranceSOf = (seconds: number): number => Math.max(2, 0.15 * seconds)

/** A time is close if it is within 15% or 2 s of the range of upstream's. */
export const isClose = (seconds: number, upstream: readonly number[]): boolean =>
  upstream.some(time => seconds >= time - toleranceSOf(time)) &&
  upstream.some(time => seconds <= time + toleranceSOf(time))
