// `upgrade` plans run the steps under the operator's old version, and then let the new one take over. They find state that the new version
// does not migrate, and pods that it restarts.

import type { Planner } from './draft.js'

export const upgrades: Planner = ({ steps, hasOldVersion }) => {
  const own = hasOldVersion ? steps.filter(({ role }) => role === 'user') : []
  // Before the operator's first write there is nothing to take over.
  const first = own.findIndex(({ writes }) => writes.length > 0)
  return own.slice(Math.max(0, first)).map(({ name: step }, at, all) => ({
    kind: 'upgrade',
    step,
    words: [],
    rank: at === 0 || at === all.length - 1 ? 1 : 2,
    text: 'the new version of the operator takes over from the old one, which has run the steps so far',
    why: 'Every release has to take over the objects that the previous one created.'
  }))
}
