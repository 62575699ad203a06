// Reads the user's steps from manifest files or values. Invalid steps are rejected, with their file name, before a
// cluster starts.

import * as fs from 'node:fs'
import * as path from 'node:path'
import {
  groupByFile,
  type Manifest,
  ObjectLimit,
  parseManifests,
  requireName,
  requireObjects,
  toManifests,
  withoutServerFields
} from '../../../tools/manifests/index.js'
import {
  describeSource,
  findKustomization,
  isChart,
  ManifestReader,
  manifestPathsIn,
  onlyListsResources
} from '../../../tools/manifests/node/index.js'
import type { KubernetesObject } from '../../index.js'
import type { ExploreStep, WorkloadStep } from './options-progress-and-result.js'

export interface Workload {
  readonly steps: readonly WorkloadStep[]
  /** CRDs and webhooks found in the steps are installed before the operator starts. */
  readonly crds: readonly KubernetesObject[]
  readonly webhooks: readonly KubernetesObject[]
  /** The namespaces that objects use but no step creates. */
  readonly namespaces: readonly string[]
}

const stepsMax = 50
const objectsMax = 1_000
const nameLengthMax = 60
/** The runner adds steps with these names. */
const addedNames = ['start', 'delete', 'delete-rest', 'again']

export const isModule = (file: string): boolean => /\.[cm]?[jt]s$/i.test(file)

const isCrd = ({ kind }: KubernetesObject): boolean => kind === 'CustomResourceDefinition'
const isWebhook = ({ kind }: KubernetesObject): boolean => /^(Mutating|Validating)WebhookConfiguration$/.test(kind)

export function readWorkload(input: ExploreStep | readonly ExploreStep[], reader = new ManifestReader()): Workload {
  const limit = new ObjectLimit(objectsMax, `the steps have more than ${objectsMax} objects, which is the limit`)
  const parsedSteps = [input].flat().flatMap((step, at) => stepsOf(step, at, reader, limit))
  const objects = parsedSteps.flatMap(step => ('objects' in step ? step.objects : []))
  const steps = assignUniqueNames(parsedSteps.flatMap(splitAtRepeats))
  const paths = [input].flat().filter(step => typeof step === 'string')
  if (parsedSteps.length === 0 && paths.length > 0) requireObjects([], paths.map(describeSource).join(', '))
  if (steps.length === 0) throw new Error('the steps have nothing to apply: add an object for the operator to work on')
  if (steps.length > stepsMax) throw new Error(`there are ${steps.length} steps; at most ${stepsMax} are supported`)
  const created = new Set(objects.filter(({ kind }) => kind === 'Namespace').map(({ metadata }) => metadata.name))
  const namespaces = [...new Set(objects.flatMap(({ metadata }) => metadata.namespace || []))].filter(
    name => !created.has(name)
  )
  return { steps, crds: objects.filter(isCrd), webhooks: objects.filter(isWebhook), namespaces }
}

function stepsOf(step: ExploreStep, at: number, reader: ManifestReader, limit: ObjectLimit): WorkloadStep[] {
  if (typeof step === 'string') return stepsAt(step, reader, limit)
  const { name, apply, run, ...rest } = { ...step } as Record<string, unknown>
  const isWellFormed =
    (apply === undefined ? typeof run === 'function' : run === undefined) && Object.keys(rest).length === 0
  if (typeof name !== 'string' || !isWellFormed)
    throw new Error(`step ${at + 1} must be a path, { name, apply } or { name, run(cluster) }`)
  if ('run' in step && apply === undefined) return [{ name, run: cluster => step.run(cluster) }]
  const file = `step ${name}`
  const manifests = typeof apply === 'string' ? parseManifests(apply, file, limit) : toManifests(apply, { file })
  limit.add(manifests)
  return [{ name, objects: manifests.map(manifest => withoutServerFields(requireName(manifest)).object) }]
}

// Files -----------------------------------------------------------------------------------------------

/** The sort is numeric, so `10-a` comes after `9-b`. */
export const stepPathsIn = (folder: string): string[] => manifestPathsIn(folder).sort(byName)

/** Each file is a step, and so is a whole chart. */
function stepsAt(source: string, reader: ManifestReader, limit: ObjectLimit): WorkloadStep[] {
  const manifests = manifestsAt(source, reader, limit).map(requireName)
  const files = isChart(source)
    ? [{ path: path.resolve(source), objects: manifests.map(({ object }) => object) }]
    : groupByFile(manifests)
  return files.map(file => ({ name: path.parse(file.path).name, objects: file.objects }))
}

/**
 * A kustomization that only lists resources adds those from other folders to the folder's own files. Any other defines
 * all the steps.
 */
function manifestsAt(source: string, reader: ManifestReader, limit: ObjectLimit): Manifest[] {
  const isFolder = fs.statSync(source, { throwIfNoEntry: false })?.isDirectory() === true
  if (!isFolder && isModule(source))
    throw new Error(
      `${source}: a module defines all the steps: pass it to the command on its own, or import it in a test`
    )
  const own = stepPathsIn(source)
  const kustomization = findKustomization(source)
  if (
    !isFolder ||
    isChart(source) ||
    (kustomization !== undefined && (own.length === 0 || !onlyListsResources(kustomization)))
  )
    return reader.read(source, { limit, isProjectPart: true })
  const module = fs.readdirSync(source).find(isModule)
  const advice =
    module === undefined ? 'put a sample object there' : `to use a module, pass its file: ${path.join(source, module)}`
  if (own.length === 0) throw new Error(`${source} has no .yaml, .yml or .json file: ${advice}`)
  const ownManifests = own.flatMap(file => reader.read(file, { limit }))
  // The folder's own files are enough for a run, so a problem with the others is not an error.
  const listed = kustomization === undefined ? [] : reader.tryRead(kustomization)
  return [...ownManifests, ...limit.add(listed.filter(({ file }) => !own.includes(file)))]
}

const collator = new Intl.Collator('en', { numeric: true })

/** Compares names without their extensions, so that `web.yaml` comes before `web-2.yaml`. */
const byName = (a: string, b: string): number =>
  collator.compare(path.parse(a).name, path.parse(b).name) || collator.compare(a, b)

// Objects ---------------------------------------------------------------------------------------------

/** A new step begins where a file repeats an object. Otherwise the operator might never see the first version. */
function splitAtRepeats(step: WorkloadStep): WorkloadStep[] {
  if (!('objects' in step)) return [step]
  const parts: Map<string, KubernetesObject>[] = []
  for (const object of step.objects.filter(object => !isCrd(object) && !isWebhook(object))) {
    const key = `${object.kind} ${object.metadata.namespace || 'default'} ${object.metadata.name}`
    if (parts.at(-1)?.has(key) !== false) parts.push(new Map())
    parts.at(-1)?.set(key, object)
  }
  return parts.map(part => ({ name: step.name, objects: [...part.values()] }))
}

/** Step names appear in plan ids, which users type into shells. */
function assignUniqueNames(steps: readonly WorkloadStep[]): WorkloadStep[] {
  const taken = new Set(addedNames)
  return steps.map(step => {
    const words = step.name
      .normalize('NFKD')
      .replace(/\p{M}/gu, '')
      .match(/[\w.-]+/g) ?? ['step']
    const baseName = words.join('-').slice(0, nameLengthMax)
    let name = baseName
    for (let number = 2; taken.has(name); number++) name = `${baseName}-${number}`
    taken.add(name)
    return { ...step, name }
  })
}
