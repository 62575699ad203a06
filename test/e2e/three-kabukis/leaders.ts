// Uses the audit logs of all members to check that two schedulers, or two controller managers, were never active at
// once.
//
// A component calls only the API server of its own member, so the log that contains a request identifies the member
// that sent it.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { Member } from '../../../build/lab/index.js'

export const roles = ['kube-scheduler', 'kube-controller-manager'] as const
type Role = (typeof roles)[number]

export const auditLog = 'audit.log'
export const auditPolicy = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  omitStages: ['RequestReceived'],
  rules: [{ users: roles.map(role => `system:${role}`) }, { userGroups: ['system:serviceaccounts:kube-system'] }].map(who => ({
    ...who,
    level: 'Metadata',
    verbs: ['create', 'update', 'patch', 'delete']
  }))
}

/** A write that succeeded. */
export interface Act {
  readonly role: Role
  readonly member: string
  /** The time at which the request was received, corrected for the member's clock skew. */
  readonly atMs: number
  readonly isOfLease: boolean
  readonly text: string
}

export function actsOf({ machine, skewMs }: Member): Act[] {
  const lines = fs.readFileSync(path.join(machine.directory, auditLog), 'utf8').split('\n')
  return lines.flatMap(line => {
    // Skip lines that were only partly written because the member was killed.
    if (!line.endsWith('}') || line.lastIndexOf('{"kind":"Event"') !== 0) return []
    const { user, verb, requestURI, objectRef, responseStatus, requestReceivedTimestamp } = JSON.parse(line)
    if (responseStatus.code >= 300) return []
    const role = user.username === 'system:kube-scheduler' ? roles[0] : roles[1]
    const atMs = Date.parse(requestReceivedTimestamp) - skewMs
    return { role, member: machine.name, atMs, isOfLease: objectRef.resource === 'leases', text: `${user.username} ${verb} ${requestURI}` }
  })
}

/** Returns the writes that a member made while it was not the last member to have written the Lease. */
export function withoutLease(acts: readonly Act[]): Act[] {
  const holders = new Map<Role, string>()
  return acts
    .toSorted((a, b) => a.atMs - b.atMs)
    .filter(({ role, member, isOfLease }) => {
      if (isOfLease) holders.set(role, member)
      return holders.get(role) !== member
    })
}
