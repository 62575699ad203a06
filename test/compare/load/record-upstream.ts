// Records cases on upstream in batches, one after another. Each batch has a process and a cluster of its own.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { requireUpstream } from '../faults/record-upstream.js'
import type { LoadCase } from './cases.js'
import { calibrationName } from './recordings.js'

const program = fileURLToPath(new URL('run-on-upstream.js', import.meta.url))
const programs = [
  ...['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'metrics-server'],
  ...['kubelet', 'kube-proxy', 'haproxy', 'iptables', 'gcc', 'tar', 'curl']
]

const peakMillicoresOf = ({ load, server }: LoadCase): number => (load.ramp?.toRate ?? load.rate) * server.callCpuMs

/** Deals the cases out by their demand, back and forth, so that the batches need about the same CPU time. */
function toBatches(cases: readonly LoadCase[], jobs: number): string[][] {
  const batches = Array.from({ length: Math.ceil(cases.length / jobs) }, (): string[] => [])
  const turns = [...batches, ...batches.toReversed()]
  const byDemand = cases.toSorted((a, b) => peakMillicoresOf(b) - peakMillicoresOf(a))
  for (const [index, { name }] of byDemand.entries()) turns[index % turns.length].push(name)
  return batches
}

/** Returns whether every batch was valid. One that was not leaves its old recordings in place. */
export function recordUpstream(cases: readonly LoadCase[], calibrates: boolean, jobs: number): boolean {
  if (!(jobs >= 1)) throw new Error('--jobs takes a positive number')
  requireUpstream(programs)
  const byLoss = [...Map.groupBy(cases, ({ losesNode }) => losesNode).values()]
  const batches = [...(calibrates ? [[calibrationName]] : []), ...byLoss.flatMap(group => toBatches(group, jobs))]
  const rejected = batches.filter(names => !runBatch(names))
  if (rejected.length > 0) console.log(`not recorded: ${rejected.join()}`)
  return rejected.length === 0
}

const runBatch = (names: readonly string[]): boolean =>
  spawnSync('setpriv', ['--pdeathsig', 'KILL', process.execPath, program, ...names], { stdio: 'inherit' }).status === 0
