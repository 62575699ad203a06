// DeviceBinder: writes into claims which devices they have and that a pod uses them, before it is bound (upstream's PreBind of
// DynamicResources).

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, resources } from '../../client/index.js'
import { isReservedFor, protection } from '../../devices/index.js'
import type { DeviceAllocation, Pod, ResourceClaim } from '../../kinds/index.js'
import type { DeviceChoice, Devices } from './devices.js'

const triesMax = 5 // Somebody else may write into the claim.

/** Why they are not; undefined: they are. */
export function* bindDevices(client: ApiClient, devices: Devices, { claims }: DeviceChoice, pod: Pod): Flow<string | undefined> {
  for (const { claim, allocation } of claims) {
    if (isReservedFor(pod, claim)) continue
    const fault = yield* reserve(client, devices, claim, allocation, pod)
    if (fault !== undefined) return fault
  }
  return undefined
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

/** Its devices are free again, and it may get others. */
export function* deallocate(ctx: Pick<ClientContext, 'log'>, client: ApiClient, { status: _status, ...claim }: ResourceClaim): Flow<void> {
  const written = yield* client.update(resources.resourceClaims, { ...claim, status: {} }, { subresource: 'status' })
  if (!written.ok) ctx.log('claim keeps its devices', { claim: claim.metadata.name, message: written.error.message })
}
