// Lets the browser download the playground's run as an experiment file. It is loaded on first use.

import { toExperimentFile } from '../experiment-file/index.js'
import type { DashboardState, Notice } from './dashboard-state.js'

/** The file has a comment for every omission. */
const shownOmissionsMax = 3

/** Returns the notice for the user. */
export function saveExperiment({ source, history }: DashboardState): Notice {
  const { controlPlane, runs } = source
  if (controlPlane === undefined || runs?.shown.hasArrived !== true)
    return { text: 'This run is still loading. Save it when it has been replayed.', isError: true }
  const { deeds, pendingIndexes } = runs.shown
  const run = { seed: controlPlane.seed, replicas: controlPlane.replicas, deeds, pendingIndexes }
  if (run.deeds.length === 0)
    return { text: 'There is nothing to save yet. Apply objects or inject a fault first.', isError: false }
  const { name, text, omissions } = toExperimentFile(run, history)
  const link = document.createElement('a')
  link.href = `data:application/yaml;charset=utf-8,${encodeURIComponent(text)}`
  link.download = name
  link.click()
  const more = omissions.length > shownOmissionsMax ? ['The file’s comments list more.'] : []
  const saved = `Saved ${name}. Run it with \`kabuki chaos run ${name} --sim\`.`
  return { text: [saved, ...omissions.slice(0, shownOmissionsMax), ...more].join(' '), isError: omissions.length > 0 }
}
