// `upgrade` plans run the steps under the operator's old version, and then let the new one take over. They find state
// that the new version does not migrate, and pods that it restarts.

import type { Planner } from './draft-plan.js'

export const planUpgrades: Planner = ({ steps, hasOldVersion }) => {
  const userSteps = hasOldVersion ? steps.filter(({ role }) => role === 'user') : []
  // Before the operator's first write there is nothing to take over.
  const first = userSteps.findIndex(({ writes }) => writes.length > 0)
  return userSteps.slice(Math.max(0, first)).map(({ name: step }, index, all) => ({
    kind: 'upgrade',
    step,
    idParts: [],
    rank: index === 0 || index === all.length - 1 ? 1 : 2,
    text: 'the new version of the operator takes over from the old one, which has run the steps so far',
    why: 'Every release has to take over the objects that the previous one created.'
  }))
}
