// `drift` plans delete or edit an object that the operator created. They find children that the operator does not
// restore.

import type { CreatedChild } from '../reference-run-outline.js'
import { namespacedName, shortResource } from '../request-classification.js'
import type { PlanDraft, Planner } from './draft-plan.js'

/** Deleting these destroys their data or contents, which no operator can restore. */
const irreplaceable = [
  'persistentvolumeclaims',
  'persistentvolumes',
  'namespaces',
  'customresourcedefinitions.apiextensions.k8s.io'
]
const why = 'People and other controllers delete and edit objects that they do not own.'

export const planDrift: Planner = ({ steps }) => {
  const last = steps.findLast(({ role }) => role === 'user')
  if (last === undefined) return []
  return last.children.flatMap(child => {
    const { resource, namespace, name } = child
    if (irreplaceable.includes(resource)) return []
    const draftOf = (how: 'delete' | 'edit', text: string, path?: readonly string[]): PlanDraft => ({
      kind: 'drift',
      step: last.name,
      child: { resource, namespace, name, how, ...(path && { path }) },
      idParts: [how, shortResource(resource), name],
      rank: how === 'delete' && last.watched.includes(resource) ? 2 : 3,
      text: `${text} ${resource} ${namespacedName(namespace, name)} after this step`,
      why
    })
    const path = editableField(child)
    return [
      draftOf('delete', 'someone deletes'),
      ...(path ? [draftOf('edit', `someone changes ${path.join('.')} of`, path)] : [])
    ]
  })
}

/** Returns the path of a field that the operator has set and that accepts any value. */
function editableField({ resource, object }: CreatedChild): readonly string[] | undefined {
  const { spec, data = {}, immutable } = object as { spec?: { replicas?: unknown }; data?: object; immutable?: boolean }
  if (resource.endsWith('.apps') && typeof spec?.replicas === 'number') return ['spec', 'replicas']
  const [key] = Object.keys(data).sort()
  return resource === 'configmaps' && key !== undefined && immutable !== true ? ['data', key] : undefined
}
