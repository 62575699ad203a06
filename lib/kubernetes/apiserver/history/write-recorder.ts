// Records a committed write in the cluster's history, with its author and its causes.
//
// A write that is committed while its API server dies or times out is not recorded. Each entry names the revision that
// it replaced, so readers notice such a gap.

import { stampOf } from '../../aspects/index.js'
import { type ApiObject, formatHistoryKind } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { type AspectChanges, type Aspects, aspectsOf, compareAspects } from './aspects.js'

export interface CommittedWrite {
  readonly revision: number
  /** The revision and the aspects of the state that was replaced. They are absent for a creation. */
  readonly previous?: number
  readonly before?: Aspects | undefined
  /** The new state, or the last one if the object was removed. */
  readonly object: ApiObject
  readonly isRemoved?: boolean
}

const nameLengthMax = 256
const created = ['created']
const eventKinds = new Set(['Event', 'Event.events.k8s.io'])

const kindOf = ({ resource }: ResourceCall): string =>
  formatHistoryKind(resource.groupKind.kind, resource.groupKind.group)

/** These are most of the writes to pods, so they must not pay for a comparison of specs. */
const keepsSpec = ({ target: { verb, subresource }, isEviction }: ResourceCall): boolean =>
  subresource === 'status' ||
  subresource === 'binding' ||
  isEviction === true ||
  verb === 'delete' ||
  verb === 'deletecollection'

/** Returns the aspects to pass as `before`, or undefined if none are needed. Call it before the object is changed. */
export function captureAspects(ctx: ServerContext, call: ResourceCall, object: ApiObject): Aspects | undefined {
  if (!ctx.keepsHistory) return undefined
  const kind = kindOf(call)
  return eventKinds.has(kind) ? undefined : aspectsOf(kind, object, keepsSpec(call))
}

/**
 * A candidate gives a reason only when it takes or releases a Lease. After a restart of the cluster, the Lease can
 * still have its name, so that no field shows the new term.
 */
const isTakeover = ({ why, target }: ResourceCall, after: Aspects | undefined): boolean =>
  why?.reason !== undefined && target.verb === 'update' && after?.values.holder !== undefined

export function recordWrite(ctx: ServerContext, call: ResourceCall, write: CommittedWrite): void {
  if (!ctx.keepsHistory) return
  const { revision, previous = 0, before, object, isRemoved = false } = write
  const { namespace = '', name = '', uid } = object.metadata
  const kind = kindOf(call)
  const after = previous === 0 ? captureValues(kind, object) : captureAspects(ctx, call, object)
  const { changes, fields, moreFields, images }: AspectChanges =
    before !== undefined && after !== undefined ? compareAspects(kind, before, after) : { changes: [] }
  if (isRemoved) changes.push('deleted')
  const isLeaseUpdate = kind === 'Lease.coordination.k8s.io' && previous > 0
  if (isLeaseUpdate && isTakeover(call, after) && !changes.includes('holder')) changes.push('holder')
  const isRenewal = isLeaseUpdate && changes.length === 0
  const isExternal = call.from === undefined
  ctx.record(
    {
      type: 'write',
      object: `${kind}/${namespace}/${name}`,
      resource: call.resource.kind.plural,
      revision,
      stamp: stampOf(object),
      previous,
      from: call.from,
      user: isExternal ? call.user.name.slice(0, nameLengthMax) : undefined,
      program: isExternal ? (call.command ?? call.agent).slice(0, nameLengthMax) : undefined,
      subresource: call.isEviction ? 'eviction' : call.target.subresource || undefined,
      changes: previous === 0 ? created : changes,
      state: after?.values,
      fields,
      moreFields,
      images,
      uid: isRemoved ? uid : undefined,
      why: call.why
    },
    isRenewal || eventKinds.has(kind) ? 'routine' : 'changes'
  )
}

/** A new object is not compared with anything, so its labels and spec are skipped. */
const captureValues = (kind: string, object: ApiObject): Aspects | undefined =>
  eventKinds.has(kind) ? undefined : aspectsOf(kind, object, true)
