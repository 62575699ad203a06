// Prevents a kabuki upgrade from triggering a rollout of an unchanged workload.
//
// Earlier releases started no rollout when a template gained or lost an empty struct. In their data, a workload's
// template can therefore differ from its current revision even though its controller has observed it. The controller
// annotates that revision with the template's hash, and treats the two as equivalent until the template changes again.

import type { PodTemplateSpec } from '../../kinds/index.js'
import { type ApiObject, templatesEqual } from '../../object/index.js'
import { templateHash, withoutHashLabel } from './template-hash.js'

const equivalentTemplateAnnotation = 'kabuki.dev/equivalent-template'

interface Workload extends ApiObject {
  readonly spec: { readonly template: PodTemplateSpec }
  readonly status?: { readonly observedGeneration?: number }
}

const isLegacyEqual = (a: PodTemplateSpec, b: PodTemplateSpec): boolean =>
  templatesEqual(withoutHashLabel(a), withoutHashLabel(b), 'legacy')

/**
 * Hashes the template without its zeros and empty strings, because the next write of an old workload adds those. Empty
 * structs are included.
 */
const fingerprintOf = (template: PodTemplateSpec): string =>
  templateHash(
    JSON.parse(JSON.stringify(template, (_, value) => (value === '' || value === 0 ? undefined : value))),
    undefined
  )

/**
 * Returns whether a ReplicaSet or ControllerRevision is annotated as equivalent to `template`. `revisionTemplate` is
 * the template that it contains.
 */
export function isMarkedEquivalent(
  { metadata }: ApiObject,
  revisionTemplate: PodTemplateSpec,
  template: PodTemplateSpec
): boolean {
  const fingerprint = metadata.annotations?.[equivalentTemplateAnnotation]
  return (
    fingerprint !== undefined && fingerprint === fingerprintOf(template) && isLegacyEqual(revisionTemplate, template)
  )
}

/**
 * Call this when a workload's latest revision does not match its template. If an earlier kabuki release considered the
 * two a match, this returns the revision annotated as equivalent. Otherwise it returns undefined.
 */
export function markIfLegacyEquivalent<T extends ApiObject>(
  latest: T,
  revisionTemplate: PodTemplateSpec,
  { metadata, spec, status }: Workload
): T | undefined {
  if (status?.observedGeneration === undefined || status.observedGeneration !== metadata.generation) return undefined
  if (!isLegacyEqual(revisionTemplate, spec.template)) return undefined
  const annotations = { ...latest.metadata.annotations, [equivalentTemplateAnnotation]: fingerprintOf(spec.template) }
  return { ...latest, metadata: { ...latest.metadata, annotations } }
}
