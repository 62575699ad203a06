// Builds the error for a server-side apply that would overwrite the fields of other managers. The wording matches
// upstream, because kubectl and users read it.

import { type ApplyConflict, errors, type ManagedFieldsEntry, pathTexts, type StatusError } from '../../object/index.js'

export function conflictError(conflicts: readonly ApplyConflict[]): StatusError {
  const byManager = conflicts
    .map(({ entry, fields }) => ({ id: idOf(entry), manager: managerText(entry), paths: pathTexts(fields) }))
    .sort((a, b) => (a.id < b.id ? -1 : 1))
  const count = byManager.reduce((sum, { paths }) => sum + paths.length, 0)
  const error = errors.conflict({ group: '', resource: '' }, '')
  error.status.message =
    count === 1
      ? `Apply failed with 1 conflict: conflict with ${byManager[0]?.manager}: ${byManager[0]?.paths[0]}`
      : `Apply failed with ${count} conflicts: ${byManager.map(({ manager, paths }) => [`conflicts with ${manager}:`, ...paths].join('\n- ')).join('\n')}`
  error.status.details = {
    causes: byManager.flatMap(({ manager, paths }) =>
      paths.map(path => ({ reason: 'FieldManagerConflict', message: `conflict with ${manager}`, field: path }))
    )
  }
  return error
}

/** Upstream sorts conflicts by this manager identifier. */
const idOf = ({ manager, operation, apiVersion, subresource }: ManagedFieldsEntry): string =>
  JSON.stringify({
    manager,
    operation,
    ...(operation === 'Apply' ? {} : { apiVersion }),
    subresource: subresource || undefined
  })

function managerText({ manager = '', subresource = '', operation, apiVersion = '' }: ManagedFieldsEntry): string {
  const name = JSON.stringify(manager) + (subresource === '' ? '' : ` with subresource ${JSON.stringify(subresource)}`)
  return operation === 'Update' ? `${name} using ${apiVersion}` : name
}
