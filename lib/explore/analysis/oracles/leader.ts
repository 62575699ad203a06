// Detects a leader that keeps writing after its lease has expired and another process has taken it.

import type { Oracle } from '../oracle.js'

export const leader: Oracle = ({ reading, step, phase }) => {
  const { deposed, fired, steps } = reading.run
  if (deposed === undefined || steps.indexOf(step) < steps.findIndex(({ name }) => name === fired?.step)) return []
  const writes = phase.requests.filter(
    ({ user, verb, resource, revision = Number.POSITIVE_INFINITY }) =>
      user === deposed.user &&
      revision > deposed.revision &&
      /^(create|update|patch|delete)/.test(verb) &&
      !/^(leases|events)$/.test(resource)
  )
  // A no-op write has no revision, so only its timestamp shows whether it was sent before the lease was lost.
  const lostAtMs = reading.run.history.findLast(({ revision = Number.POSITIVE_INFINITY }) => revision <= deposed.revision)?.atMs ?? 0
  const late = writes.filter(({ atMs, tookMs }) => atMs - tookMs >= lostAtMs)
  const write = late.find(({ changed }) => changed) ?? late[0]
  if (write === undefined) return []
  const title = 'The operator keeps writing after it loses leadership'
  const line = `writes by the former leader: ${late.length}`
  return [{ oracle: 'leader', id: 'two-leaders', rank: 'process', title, line, mayHeal: false, harm: () => reading.textOf(write) }]
}
