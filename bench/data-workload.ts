// The `workload` benchmark measures how fast an experiment's clients write to a real Redis, and the cost of checking a
// large set.

import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { assert } from '../lib/runtime/std/index.js'
import {
  checkHistory,
  type ExperimentReport,
  type Operation,
  readExperiment
} from '../lib/tools/chaos/experiment/index.js'
import { kabukiCommand } from './cluster-process.js'
import { withRuncCluster } from './runc-cluster.js'
import type { Measurement, Scenario } from './scenario.js'

const example = fileURLToPath(new URL('../../examples/databases', import.meta.url))
const run = promisify(execFile)
const [writeCount, lostEvery, readEvery, finalReads] = [500_000, 1_000, 12_500, 21]
const names = { rate: 'three long-lived clients', time: 'check of 500,000 writes', memory: 'peak memory of that check' }
const image = 'example/databases:1'
const program = { image, check: 'set', client: 'python3 client.py', every: 0 }

export const dataWorkload: Scenario = {
  name: 'workload',
  description:
    'clients in Python write 50,000 values to Redis, or 500,000 with --long; the peer is shell commands at their fastest',
  targets: [
    { measurement: names.rate, at: 'least', value: 1_000 },
    { measurement: names.time, at: 'most', value: 30 },
    { measurement: names.memory, at: 'most', value: 1_000 }
  ],
  run: async ({ long }) => [...measureCheck(), await measureRate(long ? writeCount : writeCount / 10)]
}

/** The history has as many reads of the whole set as a run makes at most. */
function measureCheck(): Measurement[] {
  const { workload } = readExperiment('bench', JSON.stringify({ workload: program, steps: [{ wait: '1s' }] }), String)
  const [history, stored]: [Operation[], number[]] = [[], []]
  for (let index = 1, nowMs = 0; index <= writeCount + finalReads; index++) {
    const [value, isFinal] = [100_000_000 + index, index > writeCount]
    nowMs += isFinal ? 500 : 1
    const write: Operation = {
      kind: 'write',
      client: 0,
      node: 'worker-1',
      invokedMs: nowMs,
      returnedMs: nowMs + 0.5,
      outcome: 'ok',
      value: `${value}`,
      failure: '',
      isFinal
    }
    if (index % lostEvery !== 0) stored.push(value)
    history.push(write)
    if (isFinal || index % readEvery === 0)
      history.push({ ...write, kind: 'read', value: null, found: { written: Int32Array.from(stored), other: [] } })
  }
  const startedMs = performance.now()
  const lost = workload && checkHistory({ workload, history, faults: [], initialReadFailure: '' }).report.writes.lost
  assert(lost === writeCount / lostEvery, 'the check finds the writes that were lost')
  return [
    { name: names.time, unit: 's', value: (performance.now() - startedMs) / 1_000 },
    { name: names.memory, unit: 'MB', value: process.resourceUsage().maxRSS * 1_024e-6 }
  ]
}

const measureRate = (writes: number): Promise<Measurement> =>
  withRuncCluster(['--nodes', '1', '--stores', '1'], async (cluster, _registry, env) => {
    await run('sh', ['-c', 'sh "$0" | "$@" image load', `${example}/image.sh`, process.execPath, kabukiCommand], {
      env
    })
    const [folder, metadata] = [
      mkdtempSync(path.join(tmpdir(), 'kabuki-bench-workload-')),
      { name: 'redis', labels: { app: 'redis' } }
    ]
    const manifests = [
      { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: metadata.labels, ports: [{ port: 6379 }] } },
      {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata,
        spec: { containers: [{ name: 'redis', image, command: ['redis-server', '--protected-mode', 'no'] }] }
      }
    ]
    const rateOf = async (workload: object, count: number): Promise<number> => {
      const file = path.join(folder, 'experiment.json')
      writeFileSync(file, JSON.stringify({ manifests, workload, steps: [{ wait: { writes: count }, within: '30m' }] }))
      const args = [kabukiCommand, 'chaos', 'run', file, '--data-dir', path.dirname(cluster.kubeconfig), '-o', 'json']
      const { checks } = JSON.parse((await run(process.execPath, args, { env })).stdout) as ExperimentReport
      return (1_000 * count) / (checks[0]?.tookMs as number)
    }
    try {
      const commands = {
        write: 'redis-cli -e -h redis sadd other $VALUE',
        read: 'redis-cli -e -h redis smembers other'
      }
      const peer = await rateOf({ image, check: 'set', every: '20ms', ...commands }, 500)
      return {
        name: names.rate,
        unit: 'writes/s',
        value: await rateOf({ ...program, files: [`${example}/clients/client.py`] }, writes),
        peer
      }
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
