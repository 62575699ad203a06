// Builds a kustomization without kubectl, as far as released uses need that. It gives kustomize's objects, in the order
// in which they are listed, or reports what it did not do. Do not extend it: anything else is for `kubectl kustomize`.

import { existsSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import type { Manifest } from '../../index.js'
import { findKustomization, isFolder, isKustomization, readYamlFile } from '../files.js'
import { type BuildContext, type Layer, needsKubectl, nestingMax, type Resource } from './context.js'
import { runGenerators } from './generators.js'
import { isPlainObject, metadataFields, setMetadata, setNamespace } from './metadata.js'
import { applyPatches } from './patches.js'

const listingFields = ['apiVersion', 'kind', 'metadata', 'resources']
const supportedFields = [
  ...[...listingFields, 'bases', 'namespace', 'configMapGenerator', 'secretGenerator', 'generatorOptions'],
  ...['patches', 'patchesStrategicMerge', 'patchesJson6902']
]

const namesOf = (fields: object): string[] =>
  Object.entries(fields).flatMap(([name, value]) => (value === null || value.length === 0 ? [] : name))

export const onlyListsResources = (file: string): boolean =>
  namesOf(readYamlFile(file)[0] ?? {}).every(name => listingFields.includes(name))

export function buildKustomization(file: string, context: BuildContext): Manifest[] {
  const resources = build(file, context, nestingMax)
  // Whether kustomize fills in such a namespace depends on which transformers have touched the account.
  const accounts = resources.filter(
    ({ object, base }) => object.kind === 'ServiceAccount' && object !== base && object.metadata.namespace
  )
  for (const subject of resources.flatMap(({ object }) => object.subjects ?? []))
    if (!subject?.namespace && accounts.some(({ object }) => object.metadata.name === subject?.name))
      context.report('layout', needsKubectl({ file }, `binds ${subject.name} without its namespace`))
  return resources.map(({ formerIds: _, ...manifest }) => manifest)
}

function build(file: string, context: BuildContext, depthLeft: number): readonly Resource[] {
  if (depthLeft === 0) throw new Error(`${dirname(file)}: kustomizations are nested too deeply`)
  const [fields] = readYamlFile(file)
  if (fields === undefined) return []
  const layer: Layer = { ...context, file, fields }
  const listed = [fields.bases ?? [], fields.resources ?? []]
    .flat()
    .flatMap(entry => readResource(String(entry), layer, depthLeft))
  const generated = runGenerators(listed, layer)
  const isPlain = generated.every(isPlainObject)
  const unsupported = namesOf(fields).filter(
    name => !supportedFields.includes(name) && !(isPlain && metadataFields.includes(name))
  )
  if (unsupported.length > 0) layer.report('transforms', needsKubectl(layer, `sets ${unsupported.join(', ')}`))
  // This is the order of kustomize's transformers.
  const moved = setNamespace(
    applyPatches(applyPatches(generated, layer, 'patchesStrategicMerge'), layer, 'patches'),
    layer
  )
  const resources = applyPatches(
    isPlain ? moved.map(resource => setMetadata(resource, layer)) : moved,
    layer,
    'patchesJson6902'
  )
  for (const stage of [generated, resources]) reportRepeats(stage, layer)
  return resources
}

function reportRepeats(resources: readonly Resource[], { file, report }: Layer): void {
  const seen = new Set<string>()
  for (const { apiVersion, kind, metadata } of resources.map(({ object }) => object)) {
    const id = [apiVersion, kind, metadata.namespace ?? 'default', metadata.name].join(' ')
    if (seen.has(id)) report('layout', `${file} has ${kind} ${metadata.name} twice`)
    seen.add(id)
  }
}

function readResource(entry: string, layer: Layer, depthLeft: number): readonly Resource[] {
  const { file, report } = layer
  const path = join(dirname(file), entry)
  if (!existsSync(path)) {
    const isRemote = /^(\w+:\/\/|git@|github\.com\/)/.test(entry)
    report(
      'missing-files',
      isRemote ? needsKubectl(layer, `lists ${entry}`) : `${file} lists ${entry}, which does not exist`
    )
    return []
  }
  const nested = isFolder(path) ? findKustomization(path) : isKustomization(path) ? path : undefined
  if (nested !== undefined) return build(nested, layer, depthLeft - 1)
  if (isFolder(path)) report('layout', `${file} lists the folder ${entry}, which has no kustomization`)
  else if (relative(dirname(file), path).startsWith('..'))
    report('layout', `${file} lists the file ${entry}, which is outside its folder`)
  return layer.readPlain(path).map(manifest => ({ ...manifest, base: manifest.object, formerIds: [] }))
}
