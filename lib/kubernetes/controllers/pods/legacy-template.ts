// Legacy template: keeps a workload from rolling only because kabuki was updated.
//
// Earlier releases started no rollout when a template gained or lost an empty struct. In their data, a workload's template can therefore
// differ from its current revision although its controller has observed it. The controller notes the template's hash on that revision,
// which then stands for the template until the template changes again.

import type { PodTemplateSpec } from '../../kinds/index.js'
import { type ApiObject, templatesEqual } from '../../object/index.js'
import { templateHash, withoutHash } from './template-hash.js'

const annotation = 'kabuki.dev/equivalent-template'

interface Workload extends ApiObject {
  readonly spec: { readonly template: PodTemplateSpec }
  readonly status?: { readonly observedGeneration?: number }
}

const wasEqual = (a: PodTemplateSpec, b: PodTemplateSpec): boolean => templatesEqual(withoutHash(a), withoutHash(b), 'legacy')

/** Leaves out zeros, since the next write of an old workload fills them in. Empty structs stay. */
const fingerprintOf = (template: PodTemplateSpec): string =>
  templateHash(JSON.parse(JSON.stringify(template, (_, value) => (value === '' || value === 0 ? undefined : value))), undefined)

/** Whether a ReplicaSet or ControllerRevision, whose own template is `own`, was noted to stand for `template`. */
export function standsFor({ metadata }: ApiObject, own: PodTemplateSpec, template: PodTemplateSpec): boolean {
  const noted = metadata.annotations?.[annotation]
  return noted !== undefined && noted === fingerprintOf(template) && wasEqual(own, template)
}

/** Call it with a workload's latest revision if that does not match. Returns it with the note if an earlier release took it for a match. */
export function notedAsCurrent<T extends ApiObject>(latest: T, own: PodTemplateSpec, { metadata, spec, status }: Workload): T | undefined {
  if (status?.observedGeneration === undefined || status.observedGeneration !== metadata.generation) return undefined
  if (!wasEqual(own, spec.template)) return undefined
  const annotations = { ...latest.metadata.annotations, [annotation]: fingerprintOf(spec.template) }
  return { ...latest, metadata: { ...latest.metadata, annotations } }
}
