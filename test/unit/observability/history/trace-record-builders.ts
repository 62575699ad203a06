// Builds minimal trace records of objects and messages for tests.

import { ClusterHistory } from '../../../../lib/observability/history/cluster/index.js'
import type { MessageRecord, ObjectRecord, TracedObject, TraceRecord } from '../../../../lib/runtime/trace/index.js'

export const second = 1_000_000

export interface ObjectFields {
  readonly owner?: TracedObject
  readonly metadata?: Readonly<Record<string, unknown>>
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
}

export function object(kind: string, name: string, { owner, metadata, ...rest }: ObjectFields = {}): TracedObject {
  const ownerReferences = owner && [
    { kind: owner.kind, name: owner.metadata.name, uid: owner.metadata.uid, controller: true }
  ]
  return {
    apiVersion: 'v1',
    kind,
    metadata: {
      name,
      namespace: 'default',
      uid: `uid-${kind}-${name}`,
      ...(ownerReferences && { ownerReferences }),
      ...metadata
    },
    ...rest
  }
}

const prefixes: Readonly<Record<string, string>> = {
  Node: 'minions',
  Event: 'events',
  Endpoints: 'services/endpoints',
  Service: 'services/specs'
}

export const keyOf = ({ kind, metadata }: TracedObject): string =>
  `${prefixes[kind] ?? `${kind.toLowerCase()}s`}/${kind === 'Node' ? '' : `${metadata.namespace}/`}${metadata.name}`

export const stored = (atUs: number, revision: number, traced: TracedObject): ObjectRecord => ({
  what: 'object',
  atUs,
  revision,
  key: keyOf(traced),
  object: traced
})

export const removed = (atUs: number, revision: number, traced: TracedObject): ObjectRecord => ({
  ...stored(atUs, revision, traced),
  object: null
})

let lastId = 0

export const message = (
  atUs: number,
  from: string,
  to: string,
  kind: string,
  text = '',
  overrides: Partial<MessageRecord> = {}
): MessageRecord => ({
  what: 'message',
  atUs,
  sentUs: atUs,
  id: ++lastId,
  cause: 0,
  from,
  to,
  kind,
  type: '',
  text,
  ...overrides
})

export function historyFrom(records: readonly TraceRecord[]): ClusterHistory {
  const history = new ClusterHistory()
  history.add(records)
  return history
}

/** Returns the faults and actions that the records tell, as the diagrams show them. */
export const actionsIn = (records: readonly TraceRecord[]) =>
  historyFrom(records).events.filter(event => event.what === 'deed')
