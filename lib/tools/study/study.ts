// Reads a study: an experiment, and the values that its field `vary` gives to other fields.
//
// Every variant is validated before any runs. A source is plain data that includes the files which the experiment
// names, so each thread reads the same variants from it.

import { isMap } from '../../kubernetes/object/index.js'
import { lineNumbersByPath } from '../../kubernetes/yaml/index.js'
import { getOwn, setOwn } from '../../runtime/std/index.js'
import {
  type ControllerLoader,
  type Experiment,
  ExperimentError,
  type ExportLoader,
  type FileLoader,
  manifestsOf,
  nearestLine,
  parseDocument,
  readExperimentDocument,
  seedDefault,
  withoutSteps
} from '../chaos/experiment/index.js'
import { type FieldKeys, findMaps, overlap, setField, startsWithField } from './field-path.js'
import { shownValueOf } from './secret-values.js'

export interface StudySource {
  readonly file: string
  readonly text: string
  /** What each of the experiment's other files has yielded, as JSON. */
  readonly loaded: Readonly<Record<string, string>>
}

export interface Assignment {
  readonly path: string
  readonly value: unknown
}

/** The plain data from which another thread can read a variant. */
export interface VariantSource {
  readonly source: StudySource
  readonly assignments: readonly Assignment[]
  /** This is present if the study compares two sides. */
  readonly side?: 'A' | 'B'
  /** The steps that are left out, as the user named them. */
  readonly without?: readonly string[]
}

export interface Variant extends VariantSource {
  /** The variants are numbered from 1, and the last field of `vary` changes fastest. */
  readonly number: number
  readonly experiment: Experiment
}

export interface Study {
  readonly variants: readonly [Variant, ...Variant[]]
}

interface Loaders {
  readonly load: FileLoader
  readonly loadController: ControllerLoader
  readonly loadExport: ExportLoader
  loadText(name: string): string
}

interface VariedField {
  readonly path: string
  readonly keys: FieldKeys
}

const fieldsMax = 4
const variantsMax = 100

/** A group of steps is too long for a table, so it is shown by its name if it has one. */
export function formatAssigned(value: unknown): string {
  if (isMap(value) && (value.steps ?? value.together) !== undefined && typeof value.name === 'string') return value.name
  return typeof value === 'string' ? value : JSON.stringify(value)
}

export const firstSeedOf = ({ experiment }: Variant): number => experiment.seed ?? seedDefault

/** Makes every variant begin with this seed, instead of that of its file. */
export function withFirstSeed({ variants }: Study, seed: number): Study {
  const seeded = variants.map(variant => ({ ...variant, experiment: { ...variant.experiment, seed } }))
  return { variants: seeded as [Variant, ...Variant[]] }
}

/** Throws an `ExperimentError` if any variant is invalid. */
export function readStudy(file: string, text: string, loaders: Loaders): Study {
  const loaded: Record<string, string> = {}
  const source = { file, text, loaded }
  const load = (key: string, read: (loaders: Loaders) => unknown): string => {
    if (getOwn(loaded, key) === undefined) setOwn(loaded, key, JSON.stringify(read(loaders)))
    return loaded[key] as string
  }
  const variants = combine(readVary(source)).map(
    (assignments, index): Variant => ({
      number: index + 1,
      source,
      assignments,
      experiment: readWith(source, assignments, load)
    })
  )
  return { variants: variants as [Variant, ...Variant[]] }
}

/** Reads a variant that `readStudy` has validated. */
export function readVariant({ source, assignments, side, without = [] }: VariantSource): Experiment {
  const experiment = readWith(source, assignments, key => source.loaded[key] as string)
  return { ...withoutSteps(experiment, without), recordsHistory: side !== undefined }
}

function varyError({ file, text }: StudySource, path: string, message: string): ExperimentError {
  const field = path === '' ? 'vary' : `vary.${path}`
  return new ExperimentError(`${file}:${nearestLine(lineNumbersByPath(text), field)}: ${field}: ${message}`)
}

function readVary(source: StudySource): [string, readonly unknown[]][] {
  const { vary = {} } = parseDocument(source.file, source.text) as { readonly vary?: unknown }
  if (!isMap(vary)) throw varyError(source, '', 'must map fields to their values, such as { cluster.stores: [3, 5] }')
  const fields = Object.entries(vary).map(([path, values]): [string, unknown[]] => {
    if (!Array.isArray(values) || values.length === 0) throw varyError(source, path, 'must be a list of values')
    if (new Set(values.map(formatAssigned)).size < values.length)
      throw varyError(source, path, 'repeats a value, or the name of a group of steps')
    const hasSeed = path === 'cluster' && values.some(value => isMap(value) && value.seed !== undefined)
    if (hasSeed || ['seed', 'cluster.seed'].includes(path)) throw varyError(source, path, 'use --seeds instead')
    return [path, values]
  })
  if (fields.length > fieldsMax) throw varyError(source, '', `has ${fields.length} fields; the limit is ${fieldsMax}`)
  const count = fields.reduce((product, [, values]) => product * values.length, 1)
  if (count > variantsMax) throw varyError(source, '', `makes ${count} variants; the limit is ${variantsMax}`)
  return fields
}

const combine = (fields: readonly [string, readonly unknown[]][]): Assignment[][] =>
  fields.reduce<Assignment[][]>(
    (heads, [path, values]) => heads.flatMap(head => values.map(value => [...head, { path, value }])),
    [[]]
  )

/** A path that begins with `KIND/NAME` is within a manifest. */
const isOfObject = ({ path }: Assignment): boolean => /^[^.[]+\//.test(path)
const copyOf = (value: unknown): unknown => JSON.parse(JSON.stringify(value))

/** An export can be large and does not change, so the variants share it. */
let lastExport: { readonly json: string; readonly value: ReturnType<ExportLoader> } | undefined

function parseExport(json: string): ReturnType<ExportLoader> {
  if (lastExport?.json !== json) lastExport = { json, value: JSON.parse(json) }
  return lastExport.value
}

function readWith(
  source: StudySource,
  assignments: readonly Assignment[],
  load: (key: string, read: (loaders: Loaders) => unknown) => string
): Experiment {
  // YAML's aliases share their values, and a path must change only one of them.
  const { vary: _, ...document } = copyOf(parseDocument(source.file, source.text)) as Record<string, unknown>
  const varied: VariedField[] = []
  for (const { path, value } of assignments.filter(assignment => !isOfObject(assignment))) {
    if (path.startsWith('cluster.')) document.cluster ??= {}
    const keys = setField(document, path, copyOf(value), !/^manifests\b|\.(apply|with|where|unless)\b/.test(path))
    if (typeof keys === 'string') throw varyError(source, path, `matches nothing: ${keys}`)
    claimField(source, varied, { path, keys })
  }
  const experiment = withVariantInErrors(source, assignments, () =>
    readExperimentDocument(
      { ...source, document },
      (name, options) =>
        JSON.parse(load(`${options.kubernetesVersion} ${name}`, loaders => loaders.load(name, options))),
      name => JSON.parse(load(`text ${name}`, loaders => loaders.loadText(name))),
      name => JSON.parse(load(`controller ${name}`, loaders => loaders.loadController(name))),
      names => parseExport(load(`export ${names}`, loaders => loaders.loadExport(names)))
    )
  )
  for (const assignment of assignments.filter(isOfObject))
    for (const keys of setInManifests(source, experiment, document, assignment))
      claimField(source, varied, { path: assignment.path, keys })
  return { ...experiment, isStudy: true }
}

/** If two paths set one field, a row would be labelled with a value that its runs did not have. */
function claimField(source: StudySource, varied: VariedField[], field: VariedField): void {
  const other = varied.find(({ path, keys }) => path !== field.path && overlap(keys, field.keys))
  if (other !== undefined)
    throw varyError(source, field.path, `overlaps ${other.path}, so one would replace the other's value: remove one`)
  varied.push(field)
}

function withVariantInErrors(
  source: StudySource,
  assignments: readonly Assignment[],
  read: () => Experiment
): Experiment {
  try {
    return read()
  } catch (error) {
    if (!(error instanceof ExperimentError) || assignments.length === 0) throw error
    const variant = assignments.map(each => `${each.path}: ${formatAssigned(shownValueOf(source, each))}`).join(', ')
    throw new ExperimentError(`${error.message}\nThis is the variant with ${variant}`)
  }
}

function manifestNameOf({ kind, metadata }: { readonly kind?: unknown; readonly metadata?: unknown }): string {
  return `${String(kind).toLowerCase()}/${isMap(metadata) ? metadata.name : ''}`
}

/** Returns the fields that it has set: by the manifest's position, and by its place in the document if it is inline. */
function setInManifests(
  source: StudySource,
  experiment: Experiment,
  document: object,
  { path, value }: Assignment
): FieldKeys[] {
  const named = manifestsOf(experiment).map(({ object }, index) => ({ object, index, name: manifestNameOf(object) }))
  const lowerPath = path.replace(/^[^/]+/, kind => kind.toLowerCase())
  const matches = named.filter(({ name }) => startsWithField(lowerPath, name))
  const length = Math.max(...matches.map(({ name }) => name.length))
  if (matches.length === 0) throw varyError(source, path, 'matches nothing: no manifest has this kind and name')
  const inline = findMaps(document, map => manifestNameOf(map) === lowerPath.slice(0, length))
  return matches
    .filter(({ name }) => name.length === length)
    .flatMap(({ object, index }) => {
      const keys = setField(object, path.slice(length + 1), copyOf(value), false)
      if (typeof keys === 'string') throw varyError(source, path, `matches nothing: ${keys}`)
      return [[`manifest ${index}`], ...inline].map(place => [...place, ...keys])
    })
}
