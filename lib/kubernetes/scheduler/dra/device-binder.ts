// Writes the device allocations and the pod's reservation into its ResourceClaims before the pod is bound. This
// corresponds to the PreBind step of upstream's DynamicResources plugin.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, type Recorder, type Result, resources } from '../../client/index.js'
import { isReservedFor, protection } from '../../devices/index.js'
import type { DeviceAllocation, Pod, ResourceClaim } from '../../kinds/index.js'
import { controllerOf, formatTime, objectKey } from '../../object/index.js'
import type { Cluster } from '../cache/cluster.js'
import { readinessOf } from './binding-conditions.js'
import type { DeviceChoice, Devices } from './devices.js'

const triesMax = 5 // Updates are retried, because another client may write to the claim concurrently.
const lookMs = 100
const statusPatch = { type: 'strategic', subresource: 'status' } as const

export interface Binder {
  readonly ctx: Pick<ClientContext, 'nowMs' | 'clusterMs'>
  readonly client: ApiClient
  readonly recorder: Recorder
  readonly cluster: Cluster
}

export interface DeviceBinding extends DeviceChoice {
  /** How long the pod may wait for binding conditions, or undefined if its devices have none. */
  readonly timeoutMs?: number | undefined
}

/** Reserves the claims for the pod and waits for their binding conditions. Returns an error message, or undefined on success. */
export function* bindDevices(
  binder: Binder,
  { claims, extended, timeoutMs }: DeviceBinding,
  pod: Pod,
  nodeName: string
): Flow<string | undefined> {
  const { ctx, client, cluster } = binder
  const { devices } = cluster
  const { uid = '' } = pod.metadata
  let status: object | undefined
  if (extended !== undefined) {
    const { name: _name, uid: _uid, ...metadata } = extended.claim.metadata
    const made = yield* client.create(resources.resourceClaims, { ...extended.claim, metadata })
    if (!made.ok) return `create claim for extended resources ${metadata.namespace}/: ${made.error.message}`
    claims = claims.map(one => (one.claim === extended.claim ? { ...one, claim: made.value } : one))
    devices.release(uid)
    devices.promise(uid, { claims })
    status = { extendedResourceClaimStatus: { resourceClaimName: made.value.metadata.name, requestMappings: extended.requestMappings } }
  }
  const stamp = cluster.gates.has('DRADeviceBindingConditions') && { allocationTimestamp: formatTime(ctx.clusterMs) }
  for (const { claim, allocation } of claims) {
    if (isReservedFor(pod, claim)) continue
    const fault = yield* reserve(client, devices, claim, allocation && { ...allocation, ...stamp }, pod)
    if (fault !== undefined) return fault
  }
  const named = status && (yield* client.patch(resources.pods, pod.metadata, { metadata: { uid }, status }, statusPatch))
  if (named?.ok === false) return `update pod ${objectKey(pod.metadata)} ExtendedResourceClaimStatus: ${named.error.message}`
  if (timeoutMs === undefined) return undefined
  binder.recorder.event(pod, 'Normal', 'BindingConditionsPending', `waiting for binding conditions for device on node ${nodeName}`)
  const keys = claims.map(({ claim }) => objectKey(claim.metadata))
  const fault = yield* awaitReady(binder, keys, uid, timeoutMs)
  // After a failure, remove this pod's reservation from shared claims, because a claim can only be reallocated if at
  // most one pod has reserved it. The last reservation stays, so that the devices are freed when that pod is deleted.
  for (const key of fault === undefined ? [] : keys) {
    const claim = devices.claims.get(key)
    const patch = { status: { reservedFor: [{ $patch: 'delete', uid }] } }
    if (claim?.status?.reservedFor?.some(one => one.uid !== uid))
      yield* client.patch(resources.resourceClaims, claim.metadata, patch, statusPatch)
  }
  return fault
}

function* awaitReady({ ctx, cluster }: Binder, keys: readonly string[], pod: string, timeoutMs: number): Flow<string | undefined> {
  for (const untilMs = ctx.clusterMs + timeoutMs; ; yield* sleep('real', lookMs)) {
    if (cluster.placement(pod) === undefined) return 'pod got deleted in the meantime'
    const states = keys.map(key => {
      const claim = cluster.devices.claims.get(key)
      return claim?.status?.allocation
        ? readinessOf(claim, ctx.clusterMs - timeoutMs)
        : `claim ${key} got deallocated elsewhere in the meantime`
    })
    const fault = states.find(state => typeof state === 'string')
    if (fault !== undefined || !states.includes(false)) return fault
    if (ctx.clusterMs > untilMs) return 'device binding timeout: context deadline exceeded'
  }
}

function* reserve(
  client: ApiClient,
  devices: Devices,
  chosen: ResourceClaim,
  allocation: DeviceAllocation | undefined,
  { metadata: { name = '', uid = '' } }: Pod
): Flow<string | undefined> {
  const { metadata } = chosen
  const key = `${metadata.namespace}/${metadata.name}`
  let claim = chosen
  for (let tries = 1; ; tries++) {
    if (claim.metadata.deletionTimestamp !== undefined) return `claim ${key} got deleted in the meantime`
    if (allocation !== undefined && claim.status?.allocation !== undefined) return `claim ${key} got allocated elsewhere in the meantime`
    const finalizers = claim.metadata.finalizers ?? []
    const isKept = allocation === undefined || finalizers.includes(protection)
    const kept = { ...claim, metadata: { ...claim.metadata, finalizers: [...finalizers, protection] } }
    const marked = isKept ? undefined : yield* client.update(resources.resourceClaims, kept)
    if (marked?.ok === true) claim = marked.value
    const { status = {} } = claim
    const wanted = {
      ...claim,
      status: {
        ...status,
        ...(allocation !== undefined && { allocation }),
        reservedFor: [...(status.reservedFor ?? []), { resource: 'pods', name, uid }]
      }
    }
    const written = marked?.ok === false ? marked : yield* client.update(resources.resourceClaims, wanted, { subresource: 'status' })
    if (written.ok) {
      devices.setClaim(written.value)
      return undefined
    }
    const what = marked?.ok === false ? 'add finalizer' : allocation === undefined ? 'add reservation' : 'add allocation and reservation'
    if (written.error.reason !== 'Conflict' || tries === triesMax) return `${what} to claim ${key}: ${written.error.message}`
    const read = yield* client.get(resources.resourceClaims, metadata)
    if (!read.ok) return `get updated claim ${key} after conflict: ${read.error.message}`
    claim = read.value
  }
}

/**
 * Frees the claim's devices, so that it can be allocated again. If `isLeftOver` is set, the claim was created for
 * extended resources by an earlier attempt, and is deleted instead.
 */
export function* deallocate(
  ctx: Pick<ClientContext, 'log'>,
  client: ApiClient,
  { status: _status, ...claim }: ResourceClaim,
  isLeftOver = false
): Flow<void> {
  const written = isLeftOver
    ? yield* remove(client, claim)
    : yield* client.update(resources.resourceClaims, { ...claim, status: {} }, { subresource: 'status' })
  if (!written.ok) ctx.log('claim keeps its devices', { claim: claim.metadata.name, message: written.error.message })
}

function* remove(client: ApiClient, claim: ResourceClaim): Flow<Result<unknown>> {
  const { metadata } = claim
  const { name, uid } = controllerOf(claim) ?? {}
  const patch = { metadata: { uid }, status: { extendedResourceClaimStatus: null } }
  const unnamed = yield* client.patch(resources.pods, { namespace: metadata.namespace, name }, patch, statusPatch)
  if (!unnamed.ok) return unnamed
  const finalizers = (metadata.finalizers ?? []).filter(one => one !== protection)
  const freed = yield* client.update(resources.resourceClaims, { ...claim, metadata: { ...metadata, finalizers } })
  return freed.ok ? yield* client.delete(resources.resourceClaims, metadata) : freed
}
