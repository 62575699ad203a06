// Keeps what upstream did in each case, and the calibration. The files are compressed, so that no diff or search shows
// the result of a sealed case.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { LoadCase } from './cases.js'
import type { MachineLoad } from './machine-load.js'
import type { Sample } from './timeline.js'

export interface Recording {
  readonly loadCase: LoadCase
  readonly machine: MachineLoad
  readonly timeline: readonly Sample[]
}

export const calibrationName = 'calibration'

const folder = new URL('../../../../test/compare/load/upstream/', import.meta.url)
const fileOf = (name: string): URL => new URL(`${name}.json.zst`, folder)

export const readRecording = (name: string): any =>
  JSON.parse(zstdDecompressSync(readFileSync(fileOf(name))).toString())

export function writeRecording(name: string, recording: object): void {
  mkdirSync(folder, { recursive: true })
  writeFileSync(fileOf(name), zstdCompressSync(JSON.stringify(recording)))
}

export function readTimeline(loadCase: LoadCase): readonly Sample[] {
  const recording: Recording = readRecording(loadCase.name)
  if (!isDeepStrictEqual(recording.loadCase, loadCase))
    throw new Error(`case ${loadCase.name} has changed since its recording: run it with --record`)
  return recording.timeline
}
