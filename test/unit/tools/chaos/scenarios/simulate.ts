// Runs the standard scenarios in the simulator as `kabuki chaos run` does, but in the calling thread.

import { runSeed } from '../../../../../lib/hosts/simulator/node/scenario-seed.js'
import { runScenarios } from '../../../../../lib/tools/chaos/runner/index.js'
import { scenarios, scenariosReportOf } from '../../../../../lib/tools/chaos/scenarios/index.js'
import { parseManifests } from '../../../../../lib/tools/manifests/index.js'

const host = {
  survey: async task => runSeed(task.setup.settings.seed, task),
  run: async tasks => new Map(tasks.map(task => [task, runSeed(task.seed, task)])),
  stop: async () => undefined
}

const defaultSettings = { runtime: 'stand-in', host: 'simulator', seed: 1, probes: [], hasPlaceholders: true }

/** `names` selects the scenarios, and is empty for all. */
export async function simulate(out, text, names, { triesPatches = true, acceptedIds = [], ...settings } = {}) {
  const outcome = await runScenarios({
    ...{
      out,
      triesPatches,
      manifests: parseManifests(text, 'app.yaml'),
      settings: { ...defaultSettings, ...settings },
      acceptedIds
    },
    selected: scenarios.filter(({ name }) => names.length === 0 || names.includes(name)),
    signal: new AbortController().signal,
    startSimulator: async () => host,
    ...{ replayOf: String, watchOf: (folder, atMs) => `${folder} ${atMs}`, onProgress: String, onFinding: String }
  })
  return scenariosReportOf({ ...outcome, tookMs: 0 }, { acceptedIds, replay: '' })
}
