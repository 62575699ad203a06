// Uses the audit logs of all members to check that two schedulers, or two controller managers, were never active at
// once.
//
// A component calls only the API server of its own member, so the log that contains a request identifies the member
// that sent it.
//
// A Lease is no fence, so this holds only for faults that kill the leader or keep it from writing until it has exited.
// A leader that is paused and resumed does write beside its successor.

import * as fs from 'node:fs'
import * as path from 'node:path'
import type { ControlPlaneMember } from '../../../build/emulated-machines/index.js'

export const leaderRoles = ['kube-scheduler', 'kube-controller-manager'] as const
type LeaderRole = (typeof leaderRoles)[number]

export const auditLog = 'audit.log'
export const auditPolicy = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  omitStages: ['RequestReceived'],
  rules: [
    { users: leaderRoles.map(role => `system:${role}`) },
    { userGroups: ['system:serviceaccounts:kube-system'] }
  ].map(subjects => ({
    ...subjects,
    level: 'Metadata',
    verbs: ['create', 'update', 'patch', 'delete']
  }))
}

/** A write that succeeded. */
export interface AuditedWrite {
  readonly role: LeaderRole
  readonly member: string
  /** The time at which the request was received, corrected for the member's clock skew. */
  readonly atMs: number
  readonly isLeaseWrite: boolean
  readonly text: string
}

export function readAuditedWrites({ machine, skewMs }: ControlPlaneMember): AuditedWrite[] {
  const lines = fs.readFileSync(path.join(machine.directory, auditLog), 'utf8').split('\n')
  return lines.flatMap(line => {
    // Skip lines that were only partly written because the member was killed.
    if (!line.endsWith('}') || line.lastIndexOf('{"kind":"Event"') !== 0) return []
    const { user, verb, requestURI, objectRef, responseStatus, requestReceivedTimestamp } = JSON.parse(line)
    if (responseStatus.code >= 300) return []
    const role = user.username === 'system:kube-scheduler' ? leaderRoles[0] : leaderRoles[1]
    const atMs = Date.parse(requestReceivedTimestamp) - skewMs
    return {
      role,
      member: machine.name,
      atMs,
      isLeaseWrite: objectRef.resource === 'leases',
      text: `${user.username} ${verb} ${requestURI}`
    }
  })
}

/** Returns the writes that a member made while it was not the last member to have written the Lease. */
export function findWritesWithoutLease(writes: readonly AuditedWrite[]): AuditedWrite[] {
  const holders = new Map<LeaderRole, string>()
  return writes
    .toSorted((a, b) => a.atMs - b.atMs)
    .filter(({ role, member, isLeaseWrite }) => {
      if (isLeaseWrite) holders.set(role, member)
      return holders.get(role) !== member
    })
}
