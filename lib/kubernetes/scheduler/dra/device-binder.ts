// Writes the device allocations and the pod's reservation into its ResourceClaims before the pod is bound. This
// corresponds to the PreBind step of upstream's DynamicResources plugin.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import {
  type ApiClient,
  type ApiResult,
  type ClientContext,
  type EventSeriesRecorder,
  resources
} from '../../client/index.js'
import { deleteProtectionFinalizer, isReservedFor } from '../../devices/index.js'
import type { DeviceAllocation, Pod, ResourceClaim } from '../../kinds/index.js'
import { controllerOf, formatTime, objectKey } from '../../object/index.js'
import type { Cluster } from '../cache/cluster.js'
import { checkDeviceReadiness } from './binding-conditions.js'
import type { DeviceCache, DeviceChoice } from './device-cache.js'

const attemptsMax = 5 // Updates are retried, because another client may write to the claim concurrently.
const pollIntervalMs = 100
const statusPatch = { type: 'strategic', subresource: 'status' } as const

export interface BinderContext {
  readonly ctx: Pick<ClientContext, 'nowMs' | 'clusterMs'>
  readonly client: ApiClient
  readonly recorder: EventSeriesRecorder
  readonly cluster: Cluster
}

export interface DeviceBinding extends DeviceChoice {
  /** How long the pod may wait for binding conditions, or undefined if its devices have none. */
  readonly timeoutMs?: number | undefined
}

/**
 * Reserves the claims for the pod and waits for their binding conditions. Returns an error message, or undefined on
 * success.
 */
export function* bindDevices(
  binder: BinderContext,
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
    const created = yield* client.create(resources.resourceClaims, { ...extended.claim, metadata })
    if (!created.ok) return `create claim for extended resources ${metadata.namespace}/: ${created.error.message}`
    claims = claims.map(entry => (entry.claim === extended.claim ? { ...entry, claim: created.value } : entry))
    devices.release(uid)
    devices.promise(uid, { claims })
    status = {
      extendedResourceClaimStatus: {
        resourceClaimName: created.value.metadata.name,
        requestMappings: extended.requestMappings
      }
    }
  }
  const timestampField = cluster.gates.has('DRADeviceBindingConditions') && {
    allocationTimestamp: formatTime(ctx.clusterMs)
  }
  for (const { claim, allocation } of claims) {
    if (isReservedFor(pod, claim)) continue
    const error = yield* reserveClaim(client, devices, claim, allocation && { ...allocation, ...timestampField }, pod)
    if (error !== undefined) return error
  }
  const patched =
    status && (yield* client.patch(resources.pods, pod.metadata, { metadata: { uid }, status }, statusPatch))
  if (patched?.ok === false)
    return `update pod ${objectKey(pod.metadata)} ExtendedResourceClaimStatus: ${patched.error.message}`
  if (timeoutMs === undefined) return undefined
  binder.recorder.event({
    regarding: pod,
    type: 'Normal',
    reason: 'BindingConditionsPending',
    action: 'Scheduling',
    note: `waiting for binding conditions for device on node ${nodeName}`
  })
  const keys = claims.map(({ claim }) => objectKey(claim.metadata))
  const error = yield* awaitDevicesReady(binder, keys, uid, timeoutMs)
  // After a failure, remove this pod's reservation from shared claims, because a claim can only be reallocated if at
  // most one pod has reserved it. The last reservation stays, so that the devices are freed when that pod is deleted.
  for (const key of error === undefined ? [] : keys) {
    const claim = devices.claims.get(key)
    const patch = { status: { reservedFor: [{ $patch: 'delete', uid }] } }
    if (claim?.status?.reservedFor?.some(entry => entry.uid !== uid))
      yield* client.patch(resources.resourceClaims, claim.metadata, patch, statusPatch)
  }
  return error
}

function* awaitDevicesReady(
  { ctx, cluster }: BinderContext,
  keys: readonly string[],
  pod: string,
  timeoutMs: number
): Flow<string | undefined> {
  for (const untilMs = ctx.clusterMs + timeoutMs; ; yield* sleep('monotonic', pollIntervalMs)) {
    if (cluster.placement(pod) === undefined) return 'pod got deleted in the meantime'
    const states = keys.map(key => {
      const claim = cluster.devices.claims.get(key)
      return claim?.status?.allocation
        ? checkDeviceReadiness(claim, ctx.clusterMs - timeoutMs)
        : `claim ${key} got deallocated elsewhere in the meantime`
    })
    const error = states.find(state => typeof state === 'string')
    if (error !== undefined || !states.includes(false)) return error
    if (ctx.clusterMs > untilMs) return 'device binding timeout: context deadline exceeded'
  }
}

function* reserveClaim(
  client: ApiClient,
  devices: DeviceCache,
  chosen: ResourceClaim,
  allocation: DeviceAllocation | undefined,
  { metadata: { name = '', uid = '' } }: Pod
): Flow<string | undefined> {
  const { metadata } = chosen
  const key = `${metadata.namespace}/${metadata.name}`
  let claim = chosen
  for (let attempts = 1; ; attempts++) {
    if (claim.metadata.deletionTimestamp !== undefined) return `claim ${key} got deleted in the meantime`
    if (allocation !== undefined && claim.status?.allocation !== undefined)
      return `claim ${key} got allocated elsewhere in the meantime`
    const finalizers = claim.metadata.finalizers ?? []
    const skipsFinalizer = allocation === undefined || finalizers.includes(deleteProtectionFinalizer)
    const withFinalizer = {
      ...claim,
      metadata: { ...claim.metadata, finalizers: [...finalizers, deleteProtectionFinalizer] }
    }
    const finalizerResult = skipsFinalizer ? undefined : yield* client.update(resources.resourceClaims, withFinalizer)
    if (finalizerResult?.ok === true) claim = finalizerResult.value
    const { status = {} } = claim
    const desired = {
      ...claim,
      status: {
        ...status,
        ...(allocation !== undefined && { allocation }),
        reservedFor: [...(status.reservedFor ?? []), { resource: 'pods', name, uid }]
      }
    }
    const written =
      finalizerResult?.ok === false
        ? finalizerResult
        : yield* client.update(resources.resourceClaims, desired, { subresource: 'status' })
    if (written.ok) {
      devices.setClaim(written.value)
      return undefined
    }
    const operation =
      finalizerResult?.ok === false
        ? 'add finalizer'
        : allocation === undefined
          ? 'add reservation'
          : 'add allocation and reservation'
    if (written.error.reason !== 'Conflict' || attempts === attemptsMax)
      return `${operation} to claim ${key}: ${written.error.message}`
    const read = yield* client.get(resources.resourceClaims, metadata)
    if (!read.ok) return `get updated claim ${key} after conflict: ${read.error.message}`
    claim = read.value
  }
}

/**
 * Frees the claim's devices, so that it can be allocated again. If `isLeftOver` is set, the claim was created for
 * extended resources by an earlier attempt, and is deleted instead.
 */
export function* deallocateClaim(
  ctx: Pick<ClientContext, 'log'>,
  client: ApiClient,
  { status: _status, ...claim }: ResourceClaim,
  isLeftOver = false
): Flow<void> {
  const written = isLeftOver
    ? yield* deleteExtendedClaim(client, claim)
    : yield* client.update(resources.resourceClaims, { ...claim, status: {} }, { subresource: 'status' })
  if (!written.ok) ctx.log('claim keeps its devices', { claim: claim.metadata.name, message: written.error.message })
}

function* deleteExtendedClaim(client: ApiClient, claim: ResourceClaim): Flow<ApiResult<unknown>> {
  const { metadata } = claim
  const { name, uid } = controllerOf(claim) ?? {}
  const patch = { metadata: { uid }, status: { extendedResourceClaimStatus: null } }
  const podPatched = yield* client.patch(resources.pods, { namespace: metadata.namespace, name }, patch, statusPatch)
  if (!podPatched.ok) return podPatched
  const finalizers = (metadata.finalizers ?? []).filter(finalizer => finalizer !== deleteProtectionFinalizer)
  const finalizerRemoved = yield* client.update(resources.resourceClaims, {
    ...claim,
    metadata: { ...metadata, finalizers }
  })
  return finalizerRemoved.ok ? yield* client.delete(resources.resourceClaims, metadata) : finalizerRemoved
}
