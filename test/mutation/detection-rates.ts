// Measures how many seeds detect each mutation. Use the output to set a mutation's `caught`, `seedsMax` and `caughtBy`.
//
// node dist/test/mutation/detection-rates.js [seeds, default 40] [part of a mutation name, or a workload] [workload to
// run instead]

import { mkdtempSync, rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { mutations } from './index.js'
import { bundleRunner } from './mutated-bundle.js'
import type { Mutation } from './mutation.js'
import { searchSeeds } from './seed-search.js'
import { type MutationWorkloadName, mutationWorkloads } from './workloads.js'

const [seedCount = '40', filter = '', workloadOverride] = process.argv.slice(2)
const directory = mkdtempSync(fileURLToPath(new URL('../../mutation-', import.meta.url)))

async function printDetectionRate(mutation: Mutation): Promise<void> {
  const workload = mutationWorkloads[(workloadOverride ?? mutation.workload) as MutationWorkloadName]
  const module = await bundleRunner(workload.runner, `${directory}/${mutations.indexOf(mutation)}.mjs`, mutation)
  const seeds = Array.from({ length: Number(seedCount) }, (_, seed) => seed)
  const before = process.cpuUsage()
  const { failures, runs, crashes } = await searchSeeds(module, workload, seeds, false)
  const { user, system } = process.cpuUsage(before)
  const countsByGuarantee = new Map<string, number>()
  for (const { guarantees } of failures)
    for (const guarantee of guarantees) countsByGuarantee.set(guarantee, (countsByGuarantee.get(guarantee) ?? 0) + 1)
  console.log(
    `${mutation.name} (${workloadOverride ?? mutation.workload}): ${failures.length} of ${runs}, first ${failures[0]?.seed}, ${((user + system) / 1e6 / runs).toFixed(2)} s each`
  )
  for (const [guarantee, times] of [...countsByGuarantee].sort(([, a], [, b]) => b - a))
    console.log(`  ${times} ${guarantee}`)
  for (const { seed, error } of crashes.slice(0, 2)) console.log(`  seed ${seed} crashed: ${error}`)
}

try {
  for (const mutation of mutations)
    if (mutation.name.includes(filter) || mutation.workload === filter) await printDetectionRate(mutation)
} finally {
  rmSync(directory, { recursive: true })
}
