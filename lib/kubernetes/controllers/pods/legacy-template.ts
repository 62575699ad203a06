// Prevents a kabuki upgrade from triggering a rollout of an unchanged workload.
//
// Earlier releases started no rollout when a template gained or lost an empty struct. In their data, a workload's
// template can therefore differ from its current revision even though its controller has observed it. The controller
// annotates that revision with the template's hash, and treats the two as equivalent until the template changes again.

import type { PodTemplateSpec } from '../../kinds/index.js'
import { type ApiObject, templatesEqual } from '../../object/index.js'
import { templateHash, withoutHash } from './template-hash.js'

const annotation = 'kabuki.dev/equivalent-template'

interface Workload extends ApiObject {
  readonly spec: { readonly template: PodTemplateSpec }
  readonly status?: { readonly observedGeneration?: number }
}

const wasEqual = (a: PodTemplateSpec, b: PodTemplateSpec): boolean => templatesEqual(withoutHash(a), withoutHash(b), 'legacy')

/**
 * Hashes the template without its zeros and empty strings, because the next write of an old workload adds those. Empty
 * structs are included.
 */
const fingerprintOf = (template: PodTemplateSpec): string =>
  templateHash(JSON.parse(JSON.stringify(template, (_, value) => (value === '' || value === 0 ? undefined : value))), undefined)

/**
 * Returns whether a ReplicaSet or ControllerRevision is annotated as equivalent to `template`. `own` is the template
 * that it contains.
 */
export function standsFor({ metadata }: ApiObject, own: PodTemplateSpec, template: PodTemplateSpec): boolean {
  const noted = metadata.annotations?.[annotation]
  return noted !== undefined && noted === fingerprintOf(template) && wasEqual(own, template)
}

/**
 * Call this when a workload's latest revision does not match its template. If an earlier release considered it a match,
 * this returns the revision annotated as equivalent. Otherwise it returns undefined.
 */
export function notedAsCurrent<T extends ApiObject>(latest: T, own: PodTemplateSpec, { metadata, spec, status }: Workload): T | undefined {
  if (status?.observedGeneration === undefined || status.observedGeneration !== metadata.generation) return undefined
  if (!wasEqual(own, spec.template)) return undefined
  const annotations = { ...latest.metadata.annotations, [annotation]: fingerprintOf(spec.template) }
  return { ...latest, metadata: { ...latest.metadata, annotations } }
}
