// An object as a user wrote it, with the place that it came from.

import { isCustomResource } from '../../kubernetes/object/index.js'
import type { TextMistake } from './text-mistakes.js'

/** Nothing below `metadata` has been validated. */
export interface ManifestObject {
  apiVersion: string
  kind: string
  // biome-ignore lint/suspicious/noExplicitAny: The fields depend on the kind.
  metadata: { name?: string; namespace?: string; [field: string]: any }
  // biome-ignore lint/suspicious/noExplicitAny: The fields depend on the kind.
  [field: string]: any
}

export interface Manifest {
  readonly object: ManifestObject
  /** A path, or a name such as `standard input`. It is empty if the caller names the place. */
  readonly file: string
  /** This is absent for an object that a template or a generator produced. */
  readonly line?: number | undefined
  /** The lines that are valid YAML, but may explain why the API rejects the object. */
  readonly suspects?: readonly TextMistake[]
  /** The object as its file has it, if a kustomization has built this one from it. */
  readonly base?: ManifestObject
}

export interface ManifestFile {
  readonly path: string
  readonly objects: readonly ManifestObject[]
}

type Place = Pick<Manifest, 'file' | 'line'>

export const locationOf = ({ file, line }: Place): string =>
  line === undefined ? file : file === '' ? `line ${line}` : `${file}:${line}`

export const errorAt = (place: Place, text: string): Error =>
  new Error([locationOf(place) || [], text].flat().join(': '))

/** Adds the object's place to a message of the API, and the line that caused it if that is known. */
export function describeRejection({ object, suspects = [], ...place }: Manifest, message: string): string {
  const words = new Set(message.match(/\w+/g))
  const cause = suspects.find(({ found }) => message.includes(found)) ?? suspects.find(({ key }) => words.has(key))
  const text = `${object.kind} ${object.metadata.name}: ${message}`
  return errorAt(
    place,
    cause === undefined ? text : `${text}\n${locationOf({ ...place, line: cause.line })}: ${cause.text}`
  ).message
}

export function requireName(manifest: Manifest): Manifest {
  const { kind, metadata } = manifest.object
  if ((metadata.name ?? '') === '') throw errorAt(manifest, `a ${kind} has no metadata.name`)
  for (const field of ['name', 'namespace'])
    if (typeof (metadata[field] ?? '') !== 'string')
      throw errorAt(manifest, `a ${kind} has a metadata.${field} that is not a string: put it in quotes`)
  return manifest
}

export function requireObjects(manifests: readonly Manifest[], source: string): readonly Manifest[] {
  if (manifests.length === 0)
    throw new Error(`there are no manifests in ${source}: it is empty, or has no Kubernetes objects`)
  return manifests
}

/**
 * Removes what `kubectl get -o yaml` saves and another cluster rejects. That includes the address that a Service was
 * given.
 */
export function withoutServerFields(manifest: Manifest): Manifest {
  const { uid, resourceVersion: _, managedFields: __, creationTimestamp: ___, ...metadata } = manifest.object.metadata
  const object: ManifestObject = { ...manifest.object, metadata }
  if (
    uid !== undefined &&
    object.apiVersion === 'v1' &&
    object.kind === 'Service' &&
    object.spec?.clusterIP !== 'None'
  ) {
    const { clusterIP: _ip, clusterIPs: _ips, ...spec } = object.spec ?? {}
    object.spec = spec
  }
  return { ...manifest, object }
}

const clusterScopedPattern =
  /^(Namespace|Node|PersistentVolume|CustomResourceDefinition|APIService|CSIDriver|Cluster\w+|\w+Class|\w+WebhookConfiguration)$/

export const inNamespace = (object: ManifestObject, namespace: string | undefined): ManifestObject =>
  !namespace || (!isCustomResource(object) && clusterScopedPattern.test(object.kind))
    ? object
    : { ...object, metadata: { ...object.metadata, namespace } }

/** Groups the neighbours that come from one file. */
export function groupByFile(manifests: readonly Manifest[]): ManifestFile[] {
  const files: { path: string; objects: ManifestObject[] }[] = []
  for (const { file, object } of manifests) {
    if (files.at(-1)?.path !== file) files.push({ path: file, objects: [] })
    files.at(-1)?.objects.push(object)
  }
  return files
}
