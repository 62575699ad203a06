// Detects a leader that keeps writing after its lease has expired and another process has taken it.

import type { Oracle } from '../oracle.js'

export const deposedLeaderOracle: Oracle = ({ normalized, step, phase }) => {
  const { deposed, fired, steps } = normalized.run
  if (deposed === undefined || steps.indexOf(step) < steps.findIndex(({ name }) => name === fired?.step)) return []
  const writes = phase.requests.filter(
    ({ user, verb, resource, revision = Number.POSITIVE_INFINITY }) =>
      user === deposed.user &&
      revision > deposed.revision &&
      /^(create|update|patch|delete)/.test(verb) &&
      !/^(leases|events)$/.test(resource)
  )
  // A no-op write has no revision, so only its timestamp shows whether it was sent before the lease was lost.
  const lostAtMs =
    normalized.run.history.findLast(({ revision = Number.POSITIVE_INFINITY }) => revision <= deposed.revision)?.atMs ??
    0
  const lateWrites = writes.filter(({ atMs, tookMs }) => atMs - tookMs >= lostAtMs)
  const write = lateWrites.find(({ changed }) => changed) ?? lateWrites[0]
  if (write === undefined) return []
  const title = 'The operator keeps writing after it loses leadership'
  const line = `writes by the former leader: ${lateWrites.length}`
  return [
    {
      oracle: 'leader',
      id: 'two-leaders',
      rank: 'process',
      title,
      line,
      mayHeal: false,
      harm: () => normalized.formatRequest(write)
    }
  ]
}
