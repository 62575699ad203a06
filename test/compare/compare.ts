// Sends the same requests to a real control plane and to kabuki, and compares the results.
//
// - `npm run compare` starts both sides and runs everything. The real programs must be on the PATH.
// - `npm run compare -- --only drawn,job` selects scenarios by name, or the groups "drawn" (random objects), "fields",
//   "rollouts", "requests" and "controllers".
// - `npm run compare -- faults` compares the two while their components fail. `faults/compare-faults.ts` has its flags.
// - `npm run compare -- matrix` compares every workload under every fault. See `faults/matrix/compare-matrix.ts`.
// - `npm run compare -- pace` compares how long ordinary operations take. See `pace/compare-pace.ts`.
// - `npm run compare -- exports` compares losses and drains in exported clusters. See `exports/compare-exports.ts`.
// - `npm run compare -- load` compares Services under load. See `load/compare-load.ts`.
// - `npm run compare -- REAL_KUBECONFIG OUR_KUBECONFIG` sends only the random objects, to running servers.
//
// `--count 3000`, `--seed 1`, `--kind Pod` and `--field REGEXP` control the generated input. Each difference is printed
// once, with the real value first. The exit code is 1 if a difference is not in `known-differences.ts`, and 2 if
// nothing could be compared. The controllers race, so their scenarios only print a share, and fail if they cannot
// continue. To add a scenario, add an entry to a list in test/compare/scenarios.

import { parseArgs } from 'node:util'
import { onBoth, Server } from './api-server-client.js'
import { ClusterScenarioContext, prepareCluster } from './cluster-scenario-context.js'
import { ControlPlanes, requirePrograms } from './control-planes.js'
import { compareExports } from './exports/compare-exports.js'
import { compareFaults } from './faults/compare-faults.js'
import { compareMatrix } from './faults/matrix/compare-matrix.js'
import { compareFields } from './fields/compare-fields.js'
import type { Trial } from './fields/field-change-trial.js'
import { fieldTrials, rolloutTrials } from './fields/generate-trials.js'
import { compareLoad } from './load/compare-load.js'
import { comparePace } from './pace/compare-pace.js'
import { compareRandomObjects, type RandomObjectOptions } from './random-objects.js'
import { Report } from './report.js'
import { type Scenario, ScenarioContext } from './scenario-context.js'
import { controllerScenarios, requestScenarios } from './scenarios/index.js'

const options = {
  count: { type: 'string', default: '3000' },
  seed: { type: 'string', default: '1' },
  kind: { type: 'string' },
  exhaustive: { type: 'boolean', default: false },
  field: { type: 'string' },
  only: { type: 'string' }
} as const

async function run(): Promise<boolean> {
  if (process.argv[2] === 'faults') return compareFaults(process.argv.slice(3))
  if (process.argv[2] === 'matrix') return compareMatrix(process.argv.slice(3))
  if (process.argv[2] === 'exports') return compareExports(process.argv.slice(3))
  if (process.argv[2] === 'load') return compareLoad(process.argv.slice(3))
  if (process.argv[2] === 'pace') return comparePace(process.argv.slice(3))
  const { values, positionals } = parseArgs({ allowPositionals: true, options })
  const randomOptions: RandomObjectOptions = {
    count: Number(values.count),
    seed: Number(values.seed),
    kind: values.kind
  }
  if (!(randomOptions.count > 0) || !Number.isInteger(randomOptions.seed))
    throw new Error('--count and --seed take whole numbers')
  const report = new Report()
  if (positionals.length > 0) {
    const [real, ours, ...more] = positionals
    if (real === undefined || ours === undefined || more.length > 0 || values.only !== undefined) {
      throw new Error('name no kubeconfig, or two and no --only: that of a real kube-apiserver, and that of kabuki')
    }
    await compareRandomObjects(await onBoth([real, ours], Server.of), report, randomOptions)
    return report.finish(false)
  }
  const only = values.only?.split(',')
  const select = <S>(group: string, scenarios: readonly Scenario<S>[]) =>
    scenarios.filter(({ name }) => only === undefined || only.some(word => word === group || name.startsWith(word)))
  const [requests, controllers] = [select('requests', requestScenarios), select('controllers', controllerScenarios)]
  const includesRandom = only === undefined || only.includes('drawn')
  const selection = {
    ...randomOptions,
    isExhaustive: values.exhaustive,
    field: values.field === undefined ? undefined : new RegExp(values.field)
  }
  const fields = only?.includes('fields') === false ? [] : fieldTrials(selection)
  const rollouts = only?.includes('rollouts') === false ? [] : rolloutTrials(selection)
  if (!includesRandom && [requests, controllers, fields, rollouts].flat().length === 0)
    throw new Error('--only, --kind and --field select nothing')
  requirePrograms(controllers.length + rollouts.length > 0)
  if (includesRandom || requests.length > 0)
    await compareApiServers(report, requests, includesRandom ? randomOptions : undefined)
  const haveControllersRun = controllers.length === 0 || (await compareClusters(new Report(report), controllers))
  if (fields.length > 0) await compareTrials(report, fields, 'startApiServers')
  if (rollouts.length > 0) await compareTrials(report, rollouts, 'startClusters')
  return report.finish(only === undefined) && haveControllersRun
}

async function compareTrials(
  report: Report,
  trials: readonly Trial[],
  start: 'startApiServers' | 'startClusters'
): Promise<void> {
  const planes = new ControlPlanes()
  await compareFields(await planes[start](), report, trials)
  planes.stop()
}

/** Runs the scenarios in sequence, because the first ones inspect the complete state of a fresh server. */
async function compareApiServers(
  report: Report,
  scenarios: readonly Scenario[],
  randomOptions: RandomObjectOptions | undefined
): Promise<void> {
  const planes = new ControlPlanes()
  const servers = await planes.startApiServers()
  for (const scenario of scenarios)
    await runScenario(report, scenario, new ScenarioContext(servers, report, scenario.name))
  if (randomOptions !== undefined) await compareRandomObjects(servers, report, randomOptions)
  planes.stop()
}

/** Runs all scenarios concurrently, because they spend most of their time waiting. Resolves to whether all ran. */
async function compareClusters(
  report: Report,
  scenarios: readonly Scenario<ClusterScenarioContext>[]
): Promise<boolean> {
  const planes = new ControlPlanes()
  const servers = await planes.startClusters()
  const mirrors = await onBoth(servers, prepareCluster)
  await new ScenarioContext(servers, report, 'default').until('nodes', ({ items }) =>
    items.every((node: any) => node.spec.taints === undefined)
  )
  await Promise.all(
    scenarios.map(scenario => runScenario(report, scenario, new ClusterScenarioContext(mirrors, report, scenario.name)))
  )
  planes.stop()
  return report.finishWithShare("steps of the controllers' scenarios")
}

async function runScenario<S extends ScenarioContext>(
  report: Report,
  scenario: Scenario<S>,
  context: S
): Promise<void> {
  try {
    await context.setUp()
    await scenario.play(context)
  } catch (error) {
    report.fail(scenario.name, (error as Error).message)
  }
}

// The servers are stopped by an exit handler.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(2))
try {
  process.exit((await run()) ? 0 : 1)
} catch (error) {
  console.error(`compare: ${(error as Error).message}`)
  process.exit(2)
}
