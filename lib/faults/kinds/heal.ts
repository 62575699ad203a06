// `heal` ends the faults on a target, or one fault by its ID. Without a target, it ends all faults except those that
// keep components down or paused, which `--all` includes. It is implemented in `healing.ts`.

import { FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatLinkEnds } from '../message-formatting.js'

export const heal: FaultKind<'heal', { readonly all?: boolean }> = {
  name: 'heal',
  summary: 'end faults; to end a kill or pause, pass its id or --all',
  targetType: 'link',
  endsFaults: true,
  supportsExternalNodes: true,
  options: { all: { type: 'flag', flag: 'all', help: 'end every fault, including kills and pauses' } },
  check({ all, targets }) {
    if (all === true && targets.length > 0) throw new FaultError('heal takes a target or --all, not both', ['all'])
  },
  sentence(fault) {
    const [target] = fault.targets
    if (fault.all === true) return 'You heal everything'
    if (target === undefined) return 'You heal all faults except those that keep a component down or paused'
    return target.includes('/') ? `You heal ${target}` : `You heal the link between ${formatLinkEnds(fault)}`
  }
}
