// Runs the comparisons of the tests in the simulator, in this thread.

import { readFileSync } from 'node:fs'
import { runSeed } from '../../../../../lib/hosts/simulator/node/study-seed.js'
import { joinSides, readStudy, StudyResults } from '../../../../../lib/tools/study/index.js'

export const readText = (text: string) => readStudy('x.yaml', text, {} as never)
export const readIncident = (name: string) => readText(readFileSync(`examples/incidents/${name}.yaml`, 'utf8'))
export const seedsFrom = (first: number, length: number) => Array.from({ length }, (_, index) => first + index)

/** `runsOf` returns the summaries of one side's runs. */
export function reportOf(study, runsOf) {
  const results = new StudyResults(study)
  for (const variant of study.variants) for (const run of runsOf(variant)) results.add(variant, run)
  return results.report({ host: 'simulator', seeds: results.runCount / 2 }, (_, seed) => `open ${seed}`)
}

export const compare = (a, b, without: string[], seeds: number) =>
  reportOf(joinSides(a, b, without), variant => seedsFrom(1, seeds).map(seed => runSeed(seed, variant)))
