// The DeviceStatus plugin requires extra permissions for parts of a ResourceClaim's status. Allocations and
// reservations need `resourceclaims/binding`, and the status of a driver's devices needs `resourceclaims/driver`
// (upstream's strategy of ResourceClaim).

import type { Flow } from '../../../../runtime/actor/index.js'
import type { DeviceAllocation, ResourceClaim } from '../../../kinds/index.js'
import { errors, type FieldError, field, semanticEqual } from '../../../object/index.js'
import type { User } from '../../authentication/user.js'
import { decide, denialOf } from '../../authorization/authorizer.js'
import type { Plugin } from '../plugin.js'

export const deviceStatus: Plugin = {
  name: 'DeviceStatus',
  gate: 'DRAResourceClaimGranularStatusAuthorization',
  handles: [{ operations: ['UPDATE'], group: 'resource.k8s.io', resources: ['resourceclaims/status'] }],
  *validate({ authorization }, { call: { user, target, resource, record }, object, old }) {
    const [now = {}, before = {}] = [object, old].map(claim => (claim as ResourceClaim).status)
    /** Returns undefined if any verb is allowed, and otherwise the reason for denying the first. */
    function* denial(verbs: readonly string[], subresource: string, namespace = '', name = ''): Flow<string | undefined> {
      const right = (verb = '') => ({ verb, group: target.group, resource: target.resource, subresource, namespace, name })
      let first: string | undefined
      for (const verb of verbs) {
        const verdict = yield* decide(authorization, user, right(verb))
        if (verdict.decision === 'allow') return undefined
        first ??= denialOf(user, right(verb), verdict).message
      }
      record?.lacks(right(verbs[0]))
      return first
    }
    const faults: FieldError[] = []
    if (!semanticEqual(now.allocation, before.allocation) || !semanticEqual(now.reservedFor ?? [], before.reservedFor ?? [])) {
      const why = yield* denial([target.verb], 'binding')
      const rule = `changing status.allocation or status.reservedFor requires resource="resourceclaims/binding", verb="${target.verb}"`
      if (why !== undefined) faults.push(field.forbidden('status.allocation', `${rule} permission: ${why}`))
    }
    const verbs = [...(isOnNodeOf(user, now.allocation) ? ['associated'] : []), 'arbitrary'].map(node => `${node}-node:${target.verb}`)
    for (const driver of now.allocation === undefined ? [] : changedDrivers(now.devices, before.devices)) {
      const why = yield* denial(verbs, 'driver', target.namespace, driver)
      const rule = `changing status.devices requires resource="resourceclaims/driver", verb="[${verbs.join(' ')}]"`
      if (why !== undefined) faults.push(field.forbidden('status.devices', `${rule} permission: ${why}`))
    }
    if (faults.length > 0) throw errors.invalid(resource.groupKind, target.name, faults)
  }
}

type Statuses = readonly { readonly driver?: string }[]

function changedDrivers(now: Statuses = [], before: Statuses = []): string[] {
  const only = (these: Statuses, others: Statuses): Statuses => these.filter(one => !others.some(other => semanticEqual(one, other)))
  return [...new Set([...only(now, before), ...only(before, now)].map(({ driver = '' }) => driver))].sort()
}

/** Whether the user is a service account whose token is bound to the single node that has the devices. */
function isOnNodeOf({ name, extra }: User, allocation: DeviceAllocation | undefined): boolean {
  const values = extra?.['authentication.kubernetes.io/node-name']
  if (!name.startsWith('system:serviceaccount:') || values?.length !== 1) return false
  return semanticEqual(allocation?.nodeSelector, {
    nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values }] }]
  })
}
