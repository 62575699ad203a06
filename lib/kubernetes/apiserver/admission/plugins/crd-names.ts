// CRD names: whoever changes a CustomResourceDefinition is told in the same transaction which of its names are its own, and whether its
// group is approved; the entry in managedFields is as that of upstream's controllers. A new one is stored without conditions, as upstream's,
// and gets them in a write of its own (crd-reconciler.ts): who watches for `Established` waits for a change.

import { ask, type Flow, sleep } from '../../../../runtime/actor/index.js'
import { type CustomResourceDefinition, judgeApproval, judgeNames } from '../../../kinds/index.js'
import { type ApiObject, formatTime, type ManagedFieldsEntry, updateManagedFields } from '../../../object/index.js'
import type { Resource } from '../../resources/catalogue.js'
import type { Serving } from '../../serving.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Plugin } from '../plugin.js'

const none: readonly never[] = []

export const definitionNames: Plugin = {
  name: 'DefinitionNames',
  handles: [{ operations: ['UPDATE'], group: 'apiextensions.k8s.io', resources: ['customresourcedefinitions'] }],
  *txnPart(serving, { object, call }) {
    if (object === undefined) return undefined
    // Whatever was written before this was asked for counts.
    yield* ask(serving.ctx.self, freshTimeoutMs, 'fresh')
    const definition = object as CustomResourceDefinition
    const status = judged(serving, definition)
    if (status === definition.status) return undefined
    const managedFields = entriesWith(serving, call.resource, definition, status)
    const written = { ...definition, metadata: { ...definition.metadata, ...(managedFields && { managedFields }) }, status }
    return { compares: none, ops: none, keys: none, object: written }
  }
}

const pauseMs = 2
const pausesMax = 2500

/** Waits until the definitions that are new now have their conditions. So who has made one can use its kind at once. */
export function* awaitJudged({ ctx, definitions }: Serving): Flow<void> {
  yield* ask(ctx.self, freshTimeoutMs, 'fresh')
  const waiting = [...definitions.all].filter(({ isNew }) => isNew)
  for (let pauses = 0; pauses < pausesMax && waiting.some(({ name }) => definitions.get(name)?.isNew === true); pauses++) {
    yield* sleep('real', pauseMs)
  }
}

/** The server has written the status. What else there is may be a megabyte, and is not compared. */
function entriesWith(
  { ctx, schemas }: Serving,
  { kind, apiVersion }: Resource,
  { apiVersion: version, kind: name, metadata, status: old }: CustomResourceDefinition,
  status: CustomResourceDefinition['status']
): ManagedFieldsEntry[] | undefined {
  if (metadata.managedFields === undefined) return undefined // Nobody keeps any for it.
  const object = { apiVersion: version, kind: name, metadata: {} }
  const manager = { manager: 'kube-apiserver', apiVersion, time: formatTime(ctx.clusterMs), subresource: 'status' }
  const typed = { schemas, schemaName: kind.schemaName }
  return updateManagedFields(
    { ...object, status } as ApiObject,
    { ...object, status: old } as ApiObject,
    manager,
    typed,
    metadata.managedFields
  )
}

/** The status with what is to be said of its names now; the same if that is said already. */
export function judged({ ctx, definitions }: Serving, definition: CustomResourceDefinition): CustomResourceDefinition['status'] {
  const { name } = definition.metadata
  const others = [...definitions.all].filter(other => other.group === definition.spec.group && other.name !== name)
  const taken = others.map(({ acceptedNames }) => acceptedNames)
  const now = formatTime(ctx.clusterMs)
  return judgeApproval(definition, judgeNames(definition, taken, now), now)
}
