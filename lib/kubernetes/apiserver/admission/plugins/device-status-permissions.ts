// The DeviceStatus plugin requires extra permissions for parts of a ResourceClaim's status. Allocations and
// reservations need `resourceclaims/binding`, and the status of a driver's devices needs `resourceclaims/driver`
// (upstream's strategy of ResourceClaim).

import type { Flow } from '../../../../runtime/actor/index.js'
import type { DeviceAllocation, ResourceClaim } from '../../../kinds/index.js'
import { errors, type FieldError, field, semanticEqual } from '../../../object/index.js'
import type { User } from '../../authentication/user.js'
import { decide, denialOf } from '../../authorization/authorizer.js'
import type { AdmissionPlugin } from '../plugin.js'

export const deviceStatus: AdmissionPlugin = {
  name: 'DeviceStatus',
  gate: 'DRAResourceClaimGranularStatusAuthorization',
  handles: [{ operations: ['UPDATE'], group: 'resource.k8s.io', resources: ['resourceclaims/status'] }],
  *validate({ authorization }, { call: { user, target, resource, historyRecord }, object, old }) {
    const [current = {}, previous = {}] = [object, old].map(claim => (claim as ResourceClaim).status)
    /** Returns undefined if any verb is allowed, and otherwise the reason for denying the first. */
    function* findDenial(
      verbs: readonly string[],
      subresource: string,
      namespace = '',
      name = ''
    ): Flow<string | undefined> {
      const attributesFor = (verb = '') => ({
        verb,
        group: target.group,
        resource: target.resource,
        subresource,
        namespace,
        name
      })
      let first: string | undefined
      for (const verb of verbs) {
        const verdict = yield* decide(authorization, user, attributesFor(verb))
        if (verdict.decision === 'allow') return undefined
        first ??= denialOf(user, attributesFor(verb), verdict).message
      }
      historyRecord?.recordDenial(attributesFor(verbs[0]))
      return first
    }
    const fieldErrors: FieldError[] = []
    if (
      !semanticEqual(current.allocation, previous.allocation) ||
      !semanticEqual(current.reservedFor ?? [], previous.reservedFor ?? [])
    ) {
      const reason = yield* findDenial([target.verb], 'binding')
      const rule = `changing status.allocation or status.reservedFor requires resource="resourceclaims/binding", verb="${target.verb}"`
      if (reason !== undefined) fieldErrors.push(field.forbidden('status.allocation', `${rule} permission: ${reason}`))
    }
    const verbs = [...(isOnNodeOf(user, current.allocation) ? ['associated'] : []), 'arbitrary'].map(
      node => `${node}-node:${target.verb}`
    )
    for (const driver of current.allocation === undefined ? [] : changedDrivers(current.devices, previous.devices)) {
      const reason = yield* findDenial(verbs, 'driver', target.namespace, driver)
      const rule = `changing status.devices requires resource="resourceclaims/driver", verb="[${verbs.join(' ')}]"`
      if (reason !== undefined) fieldErrors.push(field.forbidden('status.devices', `${rule} permission: ${reason}`))
    }
    if (fieldErrors.length > 0) throw errors.invalid(resource.groupKind, target.name, fieldErrors)
  }
}

type Statuses = readonly { readonly driver?: string }[]

function changedDrivers(current: Statuses = [], previous: Statuses = []): string[] {
  const difference = (statuses: Statuses, others: Statuses): Statuses =>
    statuses.filter(status => !others.some(other => semanticEqual(status, other)))
  return [
    ...new Set([...difference(current, previous), ...difference(previous, current)].map(({ driver = '' }) => driver))
  ].sort()
}

/** Whether the user is a service account whose token is bound to the single node that has the devices. */
function isOnNodeOf({ name, extra }: User, allocation: DeviceAllocation | undefined): boolean {
  const values = extra?.['authentication.kubernetes.io/node-name']
  if (!name.startsWith('system:serviceaccount:') || values?.length !== 1) return false
  return semanticEqual(allocation?.nodeSelector, {
    nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values }] }]
  })
}
