// Chooses which of a project's samples become steps, and reports the ones that it leaves out.

import { existsSync, readdirSync } from 'node:fs'
import { basename, join, parse } from 'node:path'
import { isCustomResource, isMap } from '../../../kubernetes/object/index.js'
import { formatCount, getOwn } from '../../../runtime/std/index.js'
import { groupByFile, type ManifestFile } from '../../../tools/manifests/index.js'
import { findKustomization, type ManifestReader } from '../../../tools/manifests/node/index.js'
import type { KubernetesObject } from '../../index.js'
import type { ExploreStep } from './options-progress-and-result.js'
import { stepPathsIn } from './read-workload.js'

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
  readonly required?: readonly string[]
  readonly default?: unknown
  readonly 'x-kubernetes-preserve-unknown-fields'?: boolean
  readonly 'x-kubernetes-embedded-resource'?: boolean
}

interface CrdVersion {
  readonly name: string
  readonly served?: boolean
  readonly storage?: boolean
  readonly schema?: { readonly openAPIV3Schema?: Schema }
}

type Crds = readonly KubernetesObject[]
/** `skipped` names a part of the project that is left out because it does not work. */
export type Notify = (text: string, skipped?: string) => void

/** The first folder with a usable sample is chosen. All but the first also contain other manifests. */
const sampleFolders = ['config/samples', 'deploy/crds', 'deploy', 'examples', 'example']
/** A folder with more files for one kind shows alternatives, which are not meant to be applied together. */
const filesPerKindMax = 3
const depthMax = 3

export const findCrd = (crds: Crds, { apiVersion, kind }: KubernetesObject): KubernetesObject | undefined =>
  crds.find(({ spec }) => spec?.names?.kind === kind && apiVersion.startsWith(`${spec.group}/`))

export const findVersion = (crds: Crds, object: KubernetesObject): CrdVersion | undefined =>
  findCrd(crds, object)?.spec.versions?.find(({ name }: CrdVersion) => object.apiVersion.endsWith(`/${name}`))

export function discoverSamples(
  root: string,
  crds: Crds,
  notify: Notify,
  reader: ManifestReader
): readonly ExploreStep[] {
  const outdated = crds.find(({ apiVersion }) => apiVersion.endsWith('/v1beta1'))
  if (outdated !== undefined)
    throw new Error(
      `the CRD ${outdated.metadata.name} uses ${outdated.apiVersion}, which Kubernetes 1.22 removed: pass a v1 CRD with --crds`
    )
  for (const name of sampleFolders) {
    const hasOnlySamples = name === sampleFolders[0]
    const found = readSamples(
      join(root, name),
      { crds, notify, reader, hasOnlySamples },
      name === 'deploy' ? 0 : depthMax
    )
    const files = withoutOtherVersions(found, crds, notify)
    if (!files.some(file => crds.length === 0 || hasSample(file, crds))) continue
    notify(`Using the samples ${[...new Set(files.map(({ path }) => path))].join(', ')}.`)
    return files.map(({ path, objects }) => ({ name: parse(path).name, apply: objects }))
  }
  throw new Error(
    'the project has no usable sample: write one in config/samples, or put its path before -- and pass --crds'
  )
}

const hasSample = ({ objects }: ManifestFile, crds: Crds): boolean => objects.some(object => findCrd(crds, object))

interface SampleSearch {
  readonly crds: Crds
  readonly notify: Notify
  readonly reader: ManifestReader
  readonly hasOnlySamples: boolean
}

/**
 * Follows the folder's kustomization. Without one, it reads the folder's files, or its subfolders if those files have
 * no sample.
 */
function readSamples(folder: string, search: SampleSearch, depthLeft: number): readonly ManifestFile[] {
  if (!existsSync(folder)) return []
  const { crds, notify, reader, hasOnlySamples } = search
  const listed = hasOnlySamples && findKustomization(folder) ? groupByFile(reader.tryRead(folder)) : []
  if (listed.length > 0) return usableSamples(listed, crds, notify)
  const own = stepPathsIn(folder).flatMap(path => groupByFile(reader.tryRead(path)))
  const files = usableSamples(
    own.filter(file => hasOnlySamples || hasSample(file, crds)),
    crds,
    notify
  )
  if (depthLeft === 0 || files.some(file => hasSample(file, crds))) return withoutAlternatives(files, search)
  const names = readdirSync(folder, { withFileTypes: true }).flatMap(entry =>
    entry.isDirectory() && entry.name[0] !== '.' ? entry.name : []
  )
  const nested = (names.includes('base') ? ['base'] : names.sort()).map(name =>
    readSamples(join(folder, name), search, depthLeft - 1)
  )
  return [...files, ...(nested.length > 1 ? withoutAlternatives(nested.flat(), search) : nested.flat())]
}

const mapObjects = (
  files: readonly ManifestFile[],
  map: (object: KubernetesObject, path: string) => KubernetesObject[]
): ManifestFile[] =>
  files
    .map(({ path, objects }) => ({ path, objects: objects.flatMap(object => map(object, path)) }))
    .filter(({ objects }) => objects.length > 0)

function usableSamples(files: readonly ManifestFile[], crds: Crds, notify: Notify): ManifestFile[] {
  return mapObjects(files, (object, path) => {
    const drop = (reason: string): [] => {
      notify(
        `Skipped ${object.kind} ${object.metadata.name} in ${path}, because ${reason}.`,
        `the sample ${parse(path).name}`
      )
      return []
    }
    if (!isCustomResource(object) && findCrd(crds, object) === undefined) return [object]
    const version = findVersion(crds, object)
    if (!version?.served) return drop(`no CRD serves it in ${object.apiVersion}`)
    const schema = version.schema?.openAPIV3Schema?.properties?.spec
    if (schema === undefined) return [object]
    // kubebuilder scaffolds a spec with only a comment. Its older versions wrote `foo: bar`.
    const unknown: string[] = []
    const spec = withoutUnknownFields(object.spec ?? {}, schema, 'spec', unknown)
    if (unknown.length > 0)
      notify(`Ignored these fields in ${path}, which the CRD does not define: ${unknown.join(', ')}.`)
    if (!isMap(spec) || Object.keys(spec).length > 0) return [{ ...object, spec }]
    const required = (schema.required ?? []).filter(name => schema.properties?.[name]?.default === undefined)
    if (required.length > 0) return drop(`its spec is not filled in and needs ${required.join(', ')}`)
    notify(`The spec in ${path} is not filled in, so only the defaults are tested.`)
    return [{ ...object, spec: {} }]
  })
}

/**
 * Samples may rely on the API to prune unknown fields, but server-side apply rejects them. Their paths are added to
 * `unknown`.
 */
function withoutUnknownFields(value: unknown, schema: Schema, path: string, unknown: string[]): unknown {
  if (schema['x-kubernetes-embedded-resource']) return value
  if (Array.isArray(value))
    return value.map((item, at) => withoutUnknownFields(item, schema.items ?? {}, `${path}[${at}]`, unknown))
  if (!isMap(value) || schema.properties === undefined) return value
  const entries = Object.entries(value).flatMap(([name, member]) => {
    const property = getOwn(schema.properties, name)
    if (property !== undefined) return [[name, withoutUnknownFields(member, property, `${path}.${name}`, unknown)]]
    if (schema['x-kubernetes-preserve-unknown-fields']) return [[name, member]]
    unknown.push(`${path}.${name}`)
    return []
  })
  return Object.fromEntries(entries)
}

/**
 * Samples of one object in several API versions are not updates. A spec that is filled in is preferred, and then the
 * storage version.
 */
function withoutOtherVersions(files: readonly ManifestFile[], crds: Crds, notify: Notify): ManifestFile[] {
  const score = (object: KubernetesObject): number =>
    (Object.keys(object.spec ?? {}).length > 0 ? 2 : 0) + (findVersion(crds, object)?.storage ? 1 : 0)
  const keyOf = (object: KubernetesObject): string =>
    [
      findCrd(crds, object)?.spec.group ?? object.apiVersion,
      object.kind,
      object.metadata.namespace ?? 'default',
      object.metadata.name
    ].join()
  const ranked = files.flatMap(({ objects }) => objects).sort((a, b) => score(a) - score(b))
  const versions = new Map(ranked.map(object => [keyOf(object), object.apiVersion]))
  return mapObjects(files, (object, path) => {
    const chosen = versions.get(keyOf(object))
    if (chosen === object.apiVersion) return [object]
    notify(`Skipped ${object.kind} ${object.metadata.name} in ${path}, because its sample in ${chosen} is used.`)
    return []
  })
}

/** The shortest path usually belongs to the basic sample. Numbered files are a sequence, so they all stay. */
function withoutAlternatives(
  files: readonly ManifestFile[],
  { crds, notify, hasOnlySamples }: SampleSearch
): readonly ManifestFile[] {
  const chosen = crds.flatMap(crd => {
    const candidates = files.filter(file => hasSample(file, [crd]))
    const isSequence = candidates.every(({ path }) => /^\d/.test(basename(path)))
    if (candidates.length <= 1 || (hasOnlySamples && (isSequence || candidates.length <= filesPerKindMax)))
      return candidates
    notify(`Skipped ${formatCount(candidates.length - 1, 'alternative sample')} of ${crd.spec.names.kind}.`)
    return candidates.sort((a, b) => a.path.length - b.path.length).slice(0, 1)
  })
  return files.filter(file => chosen.includes(file) || !hasSample(file, crds))
}
