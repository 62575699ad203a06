// The `explore` benchmark measures the CPU time and memory that kabuki itself uses to run the fault plans of
// `kabuki explore`. It covers the clusters and the process that runs and checks the plans, but not the operator.
//
// The example has only a few dozen plans, so they run repeatedly on the same clusters.

import * as fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Plan } from '../lib/testing/explore/analysis/index.js'
import {
  ClusterPool,
  type ExploreProgress,
  readWorkload,
  runExploration,
  Search,
  type SearchOptions
} from '../lib/testing/explore/runner/index.js'
import { median } from './measurement-rounds.js'
import { processCpuMs, residentBytes } from './process-usage.js'
import type { Scenario } from './scenario.js'

const jobs = 4
const timeoutMs = 5_000
const example = (path: string): string => fileURLToPath(new URL(`../../examples/explore/${path}`, import.meta.url))

interface Sample {
  readonly clustersMs: number
  readonly runnerMs: number
  readonly megabytes: number
}

export const explore: Scenario = {
  name: 'explore',
  description: `the mended operator of examples/explore on ${jobs} clusters: 200 plans, or 1,000 with --long`,
  targets: [
    { measurement: 'a plan', at: 'most', value: 500 },
    { measurement: 'memory, last quarter to third', at: 'most', value: 1.05 }
  ],
  async run({ long }) {
    const samples = await runPlans(long ? 1_000 : 200)
    const quarter = (quarterNumber: number): Sample[] =>
      samples.slice((samples.length * (quarterNumber - 1)) / 4, (samples.length * quarterNumber) / 4)
    const megabytes = (quarterNumber: number): number => median(quarter(quarterNumber).map(sample => sample.megabytes))
    const costOf = (name: string, plans: number) => {
      const { clustersMs, runnerMs } = samples[plans - 1] as Sample
      const also = { clustersMs: clustersMs / plans, runnerMs: runnerMs / plans }
      return { name, unit: 'ms of processor', value: (clustersMs + runnerMs) / plans, also }
    }
    return [
      costOf('a plan', samples.length),
      costOf('a plan of the first 50, with the start of the clusters', 50),
      {
        name: 'memory',
        unit: 'MB resident',
        value: megabytes(4),
        also: { first: megabytes(1), second: megabytes(2), third: megabytes(3) }
      },
      { name: 'memory, last quarter to third', unit: 'times', value: megabytes(4) / megabytes(3) }
    ]
  }
}

/** Runs `count` plans, and samples CPU time and memory after each one. */
async function runPlans(count: number): Promise<Sample[]> {
  const options: SearchOptions = {
    steps: readWorkload(example('steps')).steps,
    command: [process.execPath, example('operator.mjs'), '--mended'],
    program: { crds: example('crd.yaml') },
    usesMainThread: true,
    jobs
  }
  const { reference, plans } = await runExploration({ ...options, isListOnly: true })
  if (reference === undefined) throw new Error('nothing was learnt')
  const samples: Sample[] = []
  const beforeMs = processCpuMs(process.pid)
  const onProgress = (progress: ExploreProgress): void => {
    if (progress.type === 'found') throw new Error(`the mended operator has a finding: ${progress.finding.title}`)
    if (progress.type === 'played' && progress.done > samples.length) samples.push(sample(beforeMs))
  }
  const pool = new ClusterPool(options, jobs)
  const setting = {
    pool,
    options: { ...options, onProgress },
    signal: new AbortController().signal,
    patienceMs: timeoutMs,
    deadlineMs: Infinity,
    notice: console.log
  }
  const repeated = Array.from({ length: Math.ceil(count / plans.length) }, () =>
    plans.flatMap(({ plan }) => ('kind' in plan ? { ...(plan as Plan) } : []))
  )
  try {
    await new Search(
      setting,
      { reference, runs: reference.runs, quietMs: 0 },
      { updates: [], faults: repeated.flat().slice(0, count) }
    ).runAll(false)
  } finally {
    await pool.stop()
  }
  return samples
}

function sample(beforeMs: number): Sample {
  const children = fs.readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').match(/\d+/g) ?? []
  const clusters = children.map(Number).filter(isCluster)
  return {
    clustersMs: clusters.reduce((sum, pid) => sum + processCpuMs(pid), 0),
    runnerMs: processCpuMs(process.pid) - beforeMs,
    megabytes: [process.pid, ...clusters].reduce((sum, pid) => sum + residentBytes(pid), 0) / 1e6
  }
}

/**
 * This read cannot race with an exit. A child stays in /proc until this process reaps it, which cannot happen during
 * synchronous code.
 */
const isCluster = (pid: number): boolean => fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('cluster-process')
