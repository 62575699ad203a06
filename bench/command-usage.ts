// Runs a command of kabuki as a user does, and measures its process.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { ManifestObject } from '../lib/tools/manifests/index.js'

/** The fields of an experiment's file that benchmarks change. */
export interface StudyFile {
  readonly cluster?: { readonly nodes?: number }
  readonly vary?: object
  readonly manifests?: readonly (ManifestObject | string)[]
  readonly controllers?: readonly string[]
  readonly readyWithin?: string
  readonly steps: readonly { readonly fault?: object }[]
}

export interface CommandUsage {
  readonly code: number | null
  readonly stdout: string
  readonly wallS: number
  readonly cpuS: number
  readonly peakMb: number
}

const marker = 'usage:'
const reportUsage = `process.on('exit', () => console.error('\\n${marker}' + JSON.stringify(process.resourceUsage())))`

export async function runCommand(args: readonly string[], checkout = '.'): Promise<CommandUsage> {
  const startMs = performance.now()
  const preload = `--import=data:text/javascript,${encodeURIComponent(reportUsage)}`
  const child = spawn(process.execPath, [preload, join(checkout, 'dist/bundle/kabuki.js'), ...args])
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  if (!stderr.includes(marker)) throw new Error(`kabuki ${args.join(' ')} has crashed: ${stderr.slice(-1_000)}`)
  const usage: NodeJS.ResourceUsage = JSON.parse(stderr.slice(stderr.lastIndexOf(marker) + marker.length))
  return {
    code,
    stdout,
    wallS: (performance.now() - startMs) / 1000,
    cpuS: (usage.userCPUTime + usage.systemCPUTime) / 1e6,
    peakMb: usage.maxRSS / 1024
  }
}

export async function withFile<R>(document: object, use: (file: string) => Promise<R>): Promise<R> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kabuki-bench-'))
  const file = join(folder.path, 'experiment.yaml')
  writeFileSync(file, JSON.stringify(document))
  return await use(file)
}
