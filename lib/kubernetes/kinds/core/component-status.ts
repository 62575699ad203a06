// Defines the ComponentStatus kind, which reports the health of a control plane component. It is not stored, and the
// server computes it on each request.

import { names } from '../../names/index.js'
import { type ApiObject, column, nameColumn } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import type { Kind } from '../kind.js'

export interface ComponentStatus extends ApiObject {
  conditions?: { error?: string; message?: string; status: string; type: string }[]
}

export const componentStatusKind: Kind<ComponentStatus> = defineKind<ComponentStatus>({
  ...names.componentStatuses,
  verbs: ['get', 'list'],
  deprecation: 'v1 ComponentStatus is deprecated in v1.19+',
  columns: [
    nameColumn,
    column('Status', 'Whether it works.'),
    column('Message', 'What it says of itself.'),
    column('Error', 'Why it does not work.')
  ],
  cells: ({ metadata, conditions }) => {
    const { status, message, error } = conditions?.find(({ type }) => type === 'Healthy') ?? {}
    const state = status === 'True' ? 'Healthy' : status === 'False' ? 'Unhealthy' : 'Unknown'
    return [metadata.name ?? '', state, message ?? '', error ?? '']
  }
})
