// Reads the user's steps from manifest files or values. Invalid steps are rejected, with their file name, before a cluster starts.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { flattenManifestLists, readDocuments } from '../../kubernetes/yaml/index.js'
import { decodeTextFile } from '../../runtime/std/index.js'
import { findKustomization, type KubernetesObject, type ManifestFile, type RunningCluster, skipWithNotice } from '../../testing/index.js'
import type { WorkloadStep } from './options-progress-and-result.js'
import { onlyListsResources, readKustomizedSteps } from './step-kustomization.js'

/** The path of a manifest file or folder, or a single step. */
export type ExploreStep =
  | string
  | { readonly name: string; readonly apply: string | KubernetesObject | readonly KubernetesObject[] }
  | { readonly name: string; run(cluster: RunningCluster): unknown }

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
const fileBytesMax = 16 << 20
const nameLengthMax = 60
/** The runner adds steps with these names. */
const addedNames = ['start', 'delete', 'delete-rest', 'again']
const manifestName = /^[^.].*\.(ya?ml|json)$/i
const kustomizationName = /^kustomization\.ya?ml$/i

export const isModule = (file: string): boolean => /\.[cm]?[jt]s$/i.test(file)

const isCrd = ({ kind }: KubernetesObject): boolean => kind === 'CustomResourceDefinition'
const isWebhook = ({ kind }: KubernetesObject): boolean => /^(Mutating|Validating)WebhookConfiguration$/.test(kind)

export function readWorkload(input: ExploreStep | readonly ExploreStep[], notify: (text: string) => void = () => undefined): Workload {
  const parsedSteps = [input].flat().flatMap((step, at) => stepsOf(step, at, skipWithNotice(notify)))
  const objects = parsedSteps.flatMap(step => ('objects' in step ? step.objects : []))
  if (objects.length > objectsMax) throw new Error(`the steps have ${objects.length} objects; at most ${objectsMax} are supported`)
  const steps = assignUniqueNames(parsedSteps.flatMap(splitAtRepeats))
  if (steps.length === 0) throw new Error('the steps have nothing to apply: add an object for the operator to work on')
  if (steps.length > stepsMax) throw new Error(`there are ${steps.length} steps; at most ${stepsMax} are supported`)
  const created = new Set(objects.filter(({ kind }) => kind === 'Namespace').map(({ metadata }) => metadata.name))
  const namespaces = [...new Set(objects.flatMap(({ metadata }) => metadata.namespace || []))].filter(name => !created.has(name))
  return { steps, crds: objects.filter(isCrd), webhooks: objects.filter(isWebhook), namespaces }
}

function stepsOf(step: ExploreStep, at: number, skip: (problem: string) => void): WorkloadStep[] {
  if (typeof step === 'string') return stepsAt(step, skip)
  const { name, apply, run, ...rest } = { ...step } as Record<string, unknown>
  const isWellFormed = (apply === undefined ? typeof run === 'function' : run === undefined) && Object.keys(rest).length === 0
  if (typeof name !== 'string' || !isWellFormed) throw new Error(`step ${at + 1} must be a path, { name, apply } or { name, run(cluster) }`)
  if ('run' in step && apply === undefined) return [{ name, run: cluster => step.run(cluster) }]
  return [{ name, objects: withErrorPrefix(`step ${name}`, () => manifestsIn(typeof apply === 'string' ? readDocuments(apply) : [apply])) }]
}

// Files -----------------------------------------------------------------------------------------------

/** Picks the same files from a folder as `kubectl apply -f`. The sort is numeric, so `10-a` comes after `9-b`. */
export function manifestPathsIn(folder: string): string[] {
  const names = fs.statSync(folder, { throwIfNoEntry: false })?.isDirectory() ? fs.readdirSync(folder) : []
  return names
    .filter(name => manifestName.test(name) && !kustomizationName.test(name))
    .sort(byName)
    .map(name => path.join(folder, name))
}

/** A kustomization that only lists resources adds those from other folders to the folder's own files. Any other defines all the steps. */
function stepsAt(inputPath: string, skip: (problem: string) => void): WorkloadStep[] {
  const stats = fs.statSync(inputPath, { throwIfNoEntry: false })
  if (stats === undefined) throw new Error(`${inputPath} not found: the steps must be a folder of manifests, a manifest or a JS module`)
  if (!stats.isDirectory())
    return kustomizationName.test(path.basename(inputPath)) ? readKustomizedSteps(inputPath).map(toStep) : [stepInFile(inputPath)]
  const own = manifestPathsIn(inputPath)
  const kustomization = findKustomization(inputPath)
  if (kustomization !== undefined) {
    const isListing = onlyListsResources(withErrorPrefix(kustomization, () => documentsIn(kustomization)[0] ?? {}))
    if (!isListing || own.length === 0) return readKustomizedSteps(kustomization).map(toStep)
    return [
      ...own.map(stepInFile),
      ...readListedFiles(kustomization, skip)
        .filter(file => !own.includes(file.path))
        .map(toStep)
    ]
  }
  const module = fs.readdirSync(inputPath).find(isModule)
  const advice = module === undefined ? 'put a sample object there' : `to use a module, pass its file: ${path.join(inputPath, module)}`
  if (own.length === 0) throw new Error(`${inputPath} has no .yaml, .yml or .json file: ${advice}`)
  return own.map(stepInFile)
}

/** The folder's own files are enough for a run, so a problem with the others is not an error. */
function readListedFiles(kustomization: string, skip: (problem: string) => void): readonly ManifestFile[] {
  try {
    return readKustomizedSteps(kustomization, skip)
  } catch (error) {
    skip((error as Error).message)
    return []
  }
}

const collator = new Intl.Collator('en', { numeric: true })

/** Compares names without their extensions, so that `web.yaml` comes before `web-2.yaml`. */
const byName = (a: string, b: string): number => collator.compare(path.parse(a).name, path.parse(b).name) || collator.compare(a, b)

const toStep = (file: ManifestFile): WorkloadStep => ({
  name: path.parse(file.path).name,
  objects: withErrorPrefix(file.path, () => manifestsIn(file.objects))
})

const stepInFile = (file: string): WorkloadStep => ({
  name: path.parse(file).name,
  objects: withErrorPrefix(file, () => manifestsIn(documentsIn(file)))
})

function documentsIn(file: string): readonly unknown[] {
  if (isModule(file)) throw new Error('a module defines all the steps: pass it to the command on its own, or import it in a test')
  const stats = fs.statSync(file)
  if (!stats.isFile()) throw new Error('not a regular file')
  if (stats.size > fileBytesMax) throw new Error(`it is larger than ${fileBytesMax >> 20} MiB`)
  return readDocuments(decodeTextFile(fs.readFileSync(file)))
}

function withErrorPrefix<T>(prefix: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new Error(`${prefix}: ${(error as Error).message}`, { cause: error })
  }
}

// Objects ---------------------------------------------------------------------------------------------

function manifestsIn(documents: readonly unknown[]): KubernetesObject[] {
  const found = flattenManifestLists(documents.flat()) as Partial<KubernetesObject>[]
  return found.map((object, at) => {
    const label = found.length === 1 ? 'it' : `object ${at + 1}`
    if (typeof object !== 'object' || object === null) throw new Error(`${label} is not a Kubernetes object`)
    const missingField = ['apiVersion', 'kind'].find(field => typeof object[field] !== 'string')
    if (missingField !== undefined) throw new Error(`${label} has no ${missingField}`)
    // The output of `kubectl get -o yaml` has these fields, and other clusters reject them.
    const { uid: _, resourceVersion: __, managedFields: ___, creationTimestamp: ____, ...metadata } = object.metadata ?? {}
    if ((metadata.name ?? '') === '') throw new Error(`${label} has no metadata.name, which server-side apply requires`)
    for (const field of ['name', 'namespace'])
      if (typeof (metadata[field] ?? '') !== 'string')
        throw new Error(`${label} has a metadata.${field} that is not a string: put it in quotes`)
    return { ...object, metadata } as KubernetesObject
  })
}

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
