// Misspells one field, value or name at a time in the conditions of the shipped experiments. No such file may pass,
// unless it means the same. `SEED` chooses other misspellings.

import { globSync, readFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { seededRandom } from '../../../../../lib/runtime/std/index.js'
import { ExperimentError, parseDocument, readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { isLong } from '../../../../support/long.js'

const random = seededRandom(Number(process.env.SEED ?? 1))
const pick = list => list[Math.floor(random() * list.length)]
/** A mistake that only the run can reveal costs a whole run, so CI takes only the short experiments. */
const files = globSync(isLong ? 'examples/{chaos,incidents,studies}/*.yaml' : 'examples/chaos/*.yaml').sort()
const misspellingsPerFile = isLong ? 12 : 3
const conditionFields = ['get', 'parts', 'selector', 'namespace', 'condition', 'healthy', 'where', 'unless']

const edits = [
  (word, at) => word.slice(0, at) + word.slice(at + 1),
  (word, at) => word.slice(0, at) + word[at] + word.slice(at),
  (word, at) => word.slice(0, at - 1) + word[at] + word[at - 1] + word.slice(at + 1),
  word => (word === word.toLowerCase() ? word[0].toUpperCase() + word.slice(1) : word.toLowerCase())
]

/** Returns the text with one of its words misspelled. */
function misspell(text) {
  for (;;) {
    const { 0: word, index } = pick([...text.matchAll(/[A-Za-z]{2,}/g)])
    const wrong = pick(edits)(word, 1 + Math.floor(random() * (word.length - 1)))
    if (wrong !== word) return text.slice(0, index) + wrong + text.slice(index + word.length)
  }
}

function findConditions(value) {
  if (typeof value !== 'object' || value === null) return []
  if ('get' in value || 'parts' in value) return [value]
  const fields = Object.entries(value).filter(([key]) => !['manifests', 'apply', 'with', 'series'].includes(key))
  return fields.flatMap(([, inner]) => findConditions(inner))
}

/** Each place is a key or a text of a map. */
function placesOf(condition) {
  const maps = [condition.where, condition.unless].filter(Boolean)
  const entries = [
    ...conditionFields.filter(key => key in condition).map(key => [condition, key]),
    ...maps.flatMap(map => Object.keys(map).map(key => [map, key]))
  ]
  const values = entries.filter(([map, key]) => typeof map[key] === 'string' && /[A-Za-z]{2}/.test(map[key]))
  // A misspelled field of the condition itself is rejected at once, so few of those are needed.
  const keys = entries.filter(([map], index) => map !== condition || index === 0)
  return [...keys.map(([map, key]) => ({ map, key, isKey: true })), ...values.map(([map, key]) => ({ map, key }))]
}

/** kubectl accepts a resource in the singular and in any case, and `po` is short for a pod. */
const normalizeResource = text =>
  text.replace(/^[^/]+/, resource => resource.toLowerCase().replace(/s$/, '').replace(/^po$/, 'pod'))

/** Changes the document, and describes the change. It returns undefined if the file means the same. */
function misspellOne(document) {
  const { map, key, isKey } = pick(findConditions(document).flatMap(placesOf))
  const old = isKey ? key : map[key]
  const wrong = misspell(old)
  if (isKey) {
    map[wrong] = map[key]
    delete map[key]
  } else map[key] = wrong
  return !isKey && key === 'get' && normalizeResource(old) === normalizeResource(wrong)
    ? undefined
    : `${old} as ${wrong}`
}

async function resultOf(file, document) {
  const load = name => readFileSync(path.join(path.dirname(file), name), 'utf8')
  try {
    const experiment = readExperiment(file, JSON.stringify(document), load)
    return (await runInSimulator(experiment, { seed: experiment.seed ?? 1 })).result
  } catch (error) {
    if (error instanceof ExperimentError) return 'rejected'
    throw error
  }
}

for (const file of files) {
  const { vary: _, ...original } = parseDocument(file, readFileSync(file, 'utf8'))
  if (findConditions(original).length === 0 || 'controllers' in original) continue
  t.test(`${file} does not pass with a misspelled condition`, async t => {
    if (isLong) t.not(await resultOf(file, original), 'rejected', 'the file itself is valid')
    for (let count = 0; count < misspellingsPerFile; count++) {
      const document = structuredClone(original)
      const change = misspellOne(document)
      if (change === undefined) continue
      const result = await resultOf(file, document)
      t.not(result, 'passed', `${change}: ${result}`)
    }
  })
}
