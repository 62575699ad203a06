// Builds minimal trace records of objects and messages for tests.

import { Chronicle } from '../../../lib/dashboard/cluster-history/index.js'
import type { MessageRecord, ObjectRecord, TracedObject, TraceRecord } from '../../../lib/runtime/trace/index.js'

export const second = 1_000_000

export interface Parts {
  readonly owner?: TracedObject
  readonly metadata?: Readonly<Record<string, unknown>>
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
}

export function object(kind: string, name: string, { owner, metadata, ...rest }: Parts = {}): TracedObject {
  const ownerReferences = owner && [{ kind: owner.kind, name: owner.metadata.name, uid: owner.metadata.uid, controller: true }]
  return {
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'default', uid: `uid-${kind}-${name}`, ...(ownerReferences && { ownerReferences }), ...metadata },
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

export const stored = (atUs: number, revision: number, one: TracedObject): ObjectRecord => ({
  what: 'object',
  atUs,
  revision,
  key: keyOf(one),
  object: one
})

export const removed = (atUs: number, revision: number, one: TracedObject): ObjectRecord => ({
  ...stored(atUs, revision, one),
  object: null
})

let idLast = 0

export const message = (
  atUs: number,
  from: string,
  to: string,
  kind: string,
  text = '',
  parts: Partial<MessageRecord> = {}
): MessageRecord => ({
  what: 'message',
  atUs,
  sentUs: atUs,
  id: ++idLast,
  cause: 0,
  from,
  to,
  kind,
  type: '',
  text,
  ...parts
})

export function chronicleOf(records: readonly TraceRecord[]): Chronicle {
  const chronicle = new Chronicle()
  chronicle.add(records)
  return chronicle
}
