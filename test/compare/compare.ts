// Sends the same requests to a real control plane and to kabuki, and compares the results.
//
// - `npm run compare` starts both sides and runs everything. The real programs must be on the PATH.
// - `npm run compare -- --only drawn,job` selects scenarios by name, or the groups "drawn" (random objects), "fields",
//   "rollouts", "requests" and "controllers".
// - `npm run compare -- REAL_KUBECONFIG OUR_KUBECONFIG` sends only the random objects, to running servers.
//
// `--count 3000`, `--seed 1`, `--kind Pod` and `--field REGEXP` control the generated input. Each difference is printed
// once, with the real value first. The exit code is 1 if a difference is not in `known.ts`, and 2 if nothing could be
// compared. To add a scenario, add an entry to a list in test/compare/stories.

import { parseArgs } from 'node:util'
import { ClusterStage, prepareCluster } from './cluster-stage.js'
import { compareDrawn, type Drawing } from './drawn-objects.js'
import { compareFields } from './fields/fields.js'
import { fieldTrials, rolloutTrials } from './fields/plan.js'
import type { Trial } from './fields/trial.js'
import { Planes, requirePrograms } from './planes.js'
import { Report } from './report.js'
import { onBoth, Server } from './server.js'
import { Stage, type Story } from './stage.js'
import { controllerStories, requestStories } from './stories/index.js'

const options = {
  count: { type: 'string', default: '3000' },
  seed: { type: 'string', default: '1' },
  kind: { type: 'string' },
  exhaustive: { type: 'boolean', default: false },
  field: { type: 'string' },
  only: { type: 'string' }
} as const

async function run(): Promise<boolean> {
  const { values, positionals } = parseArgs({ allowPositionals: true, options })
  const drawing: Drawing = { count: Number(values.count), seed: Number(values.seed), kind: values.kind }
  if (!(drawing.count > 0) || !Number.isInteger(drawing.seed)) throw new Error('--count and --seed take whole numbers')
  const report = new Report()
  if (positionals.length > 0) {
    const [real, own, ...more] = positionals
    if (real === undefined || own === undefined || more.length > 0 || values.only !== undefined) {
      throw new Error('name no kubeconfig, or two and no --only: that of a real kube-apiserver, and that of kabuki')
    }
    await compareDrawn(await onBoth([real, own], Server.of), report, drawing)
    return report.finish(false)
  }
  const only = values.only?.split(',')
  const chosen = <S>(group: string, stories: readonly Story<S>[]) =>
    stories.filter(({ name }) => only === undefined || only.some(word => word === group || name.startsWith(word)))
  const [requests, controllers] = [chosen('requests', requestStories), chosen('controllers', controllerStories)]
  const draws = only === undefined || only.includes('drawn')
  const selection = {
    ...drawing,
    isExhaustive: values.exhaustive,
    field: values.field === undefined ? undefined : new RegExp(values.field)
  }
  const fields = only?.includes('fields') === false ? [] : fieldTrials(selection)
  const rollouts = only?.includes('rollouts') === false ? [] : rolloutTrials(selection)
  if (!draws && [requests, controllers, fields, rollouts].flat().length === 0) throw new Error('--only, --kind and --field select nothing')
  requirePrograms(controllers.length + rollouts.length > 0)
  if (draws || requests.length > 0) await compareApiServers(report, requests, draws ? drawing : undefined)
  if (controllers.length > 0) await compareClusters(report, controllers)
  if (fields.length > 0) await compareTrials(report, fields, 'startApiServers')
  if (rollouts.length > 0) await compareTrials(report, rollouts, 'startClusters')
  return report.finish(only === undefined)
}

async function compareTrials(report: Report, trials: readonly Trial[], start: 'startApiServers' | 'startClusters'): Promise<void> {
  const planes = new Planes()
  await compareFields(await planes[start](), report, trials)
  planes.stop()
}

/** Runs the scenarios in sequence, because the first ones inspect the complete state of a fresh server. */
async function compareApiServers(report: Report, stories: readonly Story[], drawing: Drawing | undefined): Promise<void> {
  const planes = new Planes()
  const servers = await planes.startApiServers()
  for (const story of stories) await play(report, story, new Stage(servers, report, story.name))
  if (drawing !== undefined) await compareDrawn(servers, report, drawing)
  planes.stop()
}

/** Runs all scenarios concurrently, because they spend most of their time waiting. */
async function compareClusters(report: Report, stories: readonly Story<ClusterStage>[]): Promise<void> {
  const planes = new Planes()
  const servers = await planes.startClusters()
  const mirrors = await onBoth(servers, prepareCluster)
  await new Stage(servers, report, 'default').until('nodes', ({ items }) => items.every((node: any) => node.spec.taints === undefined))
  await Promise.all(stories.map(story => play(report, story, new ClusterStage(mirrors, report, story.name))))
  planes.stop()
}

async function play<S extends Stage>(report: Report, story: Story<S>, stage: S): Promise<void> {
  try {
    await stage.begin()
    await story.play(stage)
  } catch (error) {
    report.fail(story.name, (error as Error).message)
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
