// Reads the memory use of each thread of a cluster from the probe in `heap-probe.ts`.

import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClusterProcess } from './cluster-process.js'
import type { HeapSizes } from './heap-probe.js'

const pollMs = 50
const timeoutMs = 300_000
const heapsFile = path.join(os.tmpdir(), `kabuki-bench-heaps-${process.pid}`)

/** The environment that loads the probe into a cluster. */
export const heapProbeEnv = {
  NODE_OPTIONS: `--import=${new URL('heap-probe.js', import.meta.url)}`,
  KABUKI_BENCH_HEAPS: heapsFile
}

export async function measureHeaps(cluster: ClusterProcess): Promise<HeapSizes> {
  cluster.signal('SIGUSR2')
  for (const untilMs = performance.now() + timeoutMs; !fs.existsSync(heapsFile); await sleep(pollMs))
    if (performance.now() > untilMs) throw new Error(`the heaps were not measured within ${timeoutMs / 1000} s`)
  const heaps = JSON.parse(fs.readFileSync(heapsFile, 'utf8'))
  fs.rmSync(heapsFile)
  return heaps
}
