// Finds the objects that the templates of an object would become. A quota or a missing node may keep them from ever
// existing, and a condition can still name their labels.

import { isMap } from '../../../../kubernetes/object/index.js'
import type { TracedObject } from '../../../../runtime/trace/index.js'

const kindsByField = new Map([
  ['template', 'Pod'],
  ['jobTemplate', 'Job'],
  ['volumeClaimTemplate', 'PersistentVolumeClaim'],
  ['volumeClaimTemplates', 'PersistentVolumeClaim']
])
const ordinalsMax = 100

export function templatesOf({ kind, metadata, spec }: TracedObject): TracedObject[] {
  const templates = findTemplates(spec, metadata.namespace)
  const pod = templates.find(template => template.kind === 'Pod')
  if (kind !== 'StatefulSet' || pod === undefined) return templates
  const length = Math.min(ordinalsMax, spec.replicas ?? 1)
  const names = Array.from({ length }, (_, ordinal) => `${metadata.name}-${ordinal}`)
  return [...templates, ...names.map(name => ({ ...pod, metadata: { ...pod.metadata, name } }))]
}

function findTemplates(value: unknown, namespace: string | undefined): TracedObject[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([field, inner]) => {
    const kind = kindsByField.get(field)
    const templates: Partial<TracedObject>[] = kind === undefined ? [] : [inner].flat().filter(isMap)
    const objects = templates.map(template => ({ ...template, kind, metadata: { ...template.metadata, namespace } }))
    return [...(objects as TracedObject[]), ...findTemplates(inner, namespace)]
  })
}
