// Keeps each generated cluster's export, its fault, and what upstream did in two runs.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { Outcome } from './pod-observer.js'
import type { ClusterFault } from './random-cluster.js'

export interface Recording {
  /** This is what `kubectl get` printed. */
  readonly exported: string
  readonly fault: ClusterFault
  readonly runs: readonly Outcome[]
}

export const clusterNumbers = Array.from({ length: 30 }, (_, index) => index + 1)
/** They were drawn at random before any cluster was generated. Do not tune kabuki on them. */
export const sealedNumbers = [2, 7, 8, 13, 14, 15, 23, 24, 26, 29]

const folder = new URL('../../../../test/compare/exports/upstream/', import.meta.url)
const fileOf = (number: number): URL => new URL(`${number}.json.zst`, folder)

export const readRecording = (number: number): Recording =>
  JSON.parse(zstdDecompressSync(readFileSync(fileOf(number))).toString())

export function writeRecording(number: number, recording: Recording): void {
  const params = { [constants.ZSTD_c_compressionLevel]: 19 }
  mkdirSync(folder, { recursive: true })
  writeFileSync(fileOf(number), zstdCompressSync(JSON.stringify(recording), { params }))
}
