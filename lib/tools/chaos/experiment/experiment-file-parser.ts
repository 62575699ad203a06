// Parses an experiment file.
//
// No field is silently ignored. Everything that needs no cluster is validated here, and each error has a line and a
// path.

import { ConfigReader, isMap } from '../../../kubernetes/object/index.js'
import { lineNumbersByPath, readSettings } from '../../../kubernetes/yaml/index.js'
import { describeSyntaxError } from '../../manifests/index.js'
import { readCluster } from './cluster-field-parser.js'
import { type ControllerLoader, readControllers } from './controller-parser.js'
import { readCondition } from './expected-condition.js'
import {
  assertionsMax,
  type Experiment,
  type ExperimentAssertion,
  ExperimentError,
  objectsMax,
  probesMax,
  withinMsDefault
} from './experiment.js'
import { podCountOf, podsMax } from './experiment-size.js'
import { type ExportLoader, readExportField } from './export-parser.js'
import { validateMeasures } from './measure-parser.js'
import { readProbeWithBounds } from './probe-parser.js'
import { readSeries } from './series/series-parser.js'
import { type FileLoader, StepReader } from './step-parser.js'
import { validateBackups } from './store-step-parser.js'
import { readDuration, readMapList } from './value-parsers.js'
import { readWorkload, type TextLoader } from './workload/workload-parser.js'

const problemsShownMax = 10

/**
 * Parses and validates an experiment. Throws an `ExperimentError` if it is invalid. Without `loadController`, it must
 * have no controllers.
 */
export function readExperiment(
  file: string,
  text: string,
  load: FileLoader,
  loadText?: TextLoader,
  loadController?: ControllerLoader,
  loadExport?: ExportLoader
): Experiment {
  return readExperimentDocument(
    { file, text, document: parseDocument(file, text) },
    load,
    loadText,
    loadController,
    loadExport
  )
}

/** Validates a document that may differ from the file's text, which only provides the line numbers. */
export function readExperimentDocument(
  { file, text, document }: { readonly file: string; readonly text: string; readonly document: object },
  load: FileLoader,
  loadText?: TextLoader,
  loadController?: ControllerLoader,
  loadExport?: ExportLoader
): Experiment {
  const fields = new ConfigReader(document)
  const lines = lineNumbersByPath(text)
  const lineOf = (path: string): number => nearestLine(lines, path)
  // An error lists the known fields in the order in which they were read.
  const question = fields.text('question').trim()
  const answer = fields.text('answer').trim()
  const ownSeed = fields.has('seed') ? fields.whole('seed', 0, { min: 0, max: 2 ** 32 - 1 }) : undefined
  const written = fields.has('cluster') ? readCluster(fields.map('cluster')) : undefined
  const { cluster, export: exported } = readExportField(fields, written, loadExport)
  const reader = new StepReader(load, fields.names, cluster?.kubernetesVersion)
  const experiment: Experiment = {
    file,
    question,
    answer,
    seed: ownSeed,
    cluster,
    ...(exported && { export: exported }),
    simulator:
      fields.has('simulator') || fields.flag('losses', false) ? readSimulator(fields.map('simulator')) : undefined,
    manifests: reader.manifests(fields, 'manifests'),
    controllers: readControllers(fields, loadController),
    readyWithinMs: readDuration(fields, 'readyWithin') ?? withinMsDefault,
    ready: readMapList(fields, 'ready', objectsMax).map(readAssertion),
    diagnose: fields.flag('diagnose', false),
    reportsLosses: fields.flag('losses', false),
    ignoresGaps: fields.flag('ignoreGaps', false),
    probes: readMapList(fields, 'probes', probesMax).map(readProbeWithBounds),
    workload:
      fields.has('workload') || fields.names.includes('workload')
        ? readWorkload(fields.map('workload'), loadText)
        : undefined,
    series: readSeries(fields),
    always: readMapList(fields, 'always', assertionsMax).map(readAssertion),
    steps: reader.steps(fields, 'steps'),
    eventually: readMapList(fields, 'eventually', assertionsMax).map(assertion => ({
      withinMs: readDuration(assertion, 'within') ?? withinMsDefault,
      ...readAssertion(assertion)
    })),
    lineOf
  }
  fields.text('$schema') // Editors read this field of a JSON file.
  if (fields.has('vary')) fields.fault('vary', 'makes this file a study: run it with `kabuki study`')
  if (experiment.ignoresGaps === true && experiment.export === undefined)
    fields.fault('ignoreGaps', 'applies only to an export: add `cluster.from`, or remove it')
  fields.endWithChoices()
  if (fields.faults.length === 0) validateMeasures(fields, experiment)
  if (fields.faults.length === 0) validateBackups(fields, experiment)
  const podCount = podCountOf(experiment)
  if (podCount > podsMax)
    fields.fault(
      'manifests',
      `an experiment can run at most ${podsMax} pods, and this one has ${podCount}: lower the replicas`
    )
  const { seed = experiment.cluster?.seed } = experiment
  if (seed !== (experiment.cluster?.seed ?? seed))
    fields.fault('seed', 'differs from the seed in `cluster`: remove one')
  if (fields.faults.length === 0) return { ...experiment, seed }
  throw invalidFields(file, fields, lineOf)
}

/**
 * Validates a file that holds a workload's fields, or an experiment that has a `workload`. Returns those fields, with
 * the text of its files.
 */
export function readWorkloadFile(file: string, text: string, loadText?: TextLoader): object {
  const document = parseDocument(
    file,
    text,
    'a workload must be a map with `image`, `check`, and `client` or `write` and `read`'
  )
  const root = new ConfigReader(document)
  const { files } = readWorkload('workload' in document ? root.map('workload') : root, loadText)
  if (root.faults.length > 0) throw invalidFields(file, root, path => nearestLine(lineNumbersByPath(text), path))
  return {
    ...('workload' in document ? (document.workload as object) : document),
    ...(Object.keys(files).length > 0 && { files })
  }
}

function invalidFields(file: string, fields: ConfigReader, lineOf: Experiment['lineOf']): ExperimentError {
  const problems = fields.faults
    .map(message => ({ fault: message, line: lineOf(message) }))
    .sort((a, b) => a.line - b.line)
  const listed = problems.slice(0, problemsShownMax).map(({ fault: message, line }) => `${file}:${line}: ${message}`)
  return new ExperimentError(
    [...listed, ...(problems.length > listed.length ? [`and ${problems.length - listed.length} more`] : [])].join('\n')
  )
}

export function parseDocument(
  file: string,
  text: string,
  expectation = 'an experiment must be a map with at least `steps`'
): object {
  let document: unknown
  try {
    document = readSettings(text)
  } catch (error) {
    throw new ExperimentError(describeSyntaxError(file, text, error))
  }
  if (!isMap(document)) throw new ExperimentError(`${file}:1: ${expectation}`)
  if (document.kind === undefined) return document
  throw new ExperimentError(`${file}:1: this is a Kubernetes object: name it under \`manifests\` in an experiment`)
}

/**
 * Returns the line of the field whose path `text` starts with. For a missing field, it returns the line of the
 * enclosing map.
 */
export function nearestLine(lines: ReadonlyMap<string, number>, text: string): number {
  for (let end = text.length; end > 0; end--) {
    const line = end === text.length || '.[:'.includes(text.charAt(end)) ? lines.get(text.slice(0, end)) : undefined
    if (line !== undefined) return line
  }
  return 1
}

function readSimulator(fields: ConfigReader): Experiment['simulator'] {
  const options = {
    listenAfterMs: readDuration(fields, 'listenAfter'),
    hasCloudDisks: fields.flag('cloudDisks', false),
    assumesPorts: fields.flag('assumePorts', false)
  }
  fields.endWithChoices()
  return options
}

function readAssertion(fields: ConfigReader): ExperimentAssertion {
  const condition = readCondition(fields)
  const name = fields.text('name') || condition.text
  fields.endWithChoices()
  return { path: fields.path, name, condition }
}
