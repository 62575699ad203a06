// Finds the moment at which the store lost the leader that an election has replaced.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { machineOf } from '../../../../observability/history/story/index.js'
import type { ActorRecord } from '../../../../runtime/trace/index.js'

const isLeading = ({ state, facts }: ActorRecord): boolean => state === 'running' && facts.role === 'leader'

/**
 * A leader is lost when it stops, steps down or is cut off from the majority, whichever comes first. Returns undefined
 * if there was no earlier leader, or if it was still at work at `electedUs`.
 */
export function findLeaderLossUs(history: ClusterHistory, term: number, electedUs: number): number | undefined {
  const members = history.actorsAt(electedUs).flatMap(({ actor, address }) => (actor === 'store' ? [address] : []))
  const last = members
    .flatMap(address => history.actorStates(address))
    .filter(record => isLeading(record) && Number(record.facts.term) < term && record.atUs <= electedUs)
    .sort((a, b) => Number(a.facts.term) - Number(b.facts.term) || a.atUs - b.atUs)
    .at(-1)
  if (last === undefined) return undefined
  const states = history.actorStates(last.address)
  const endUs = Math.min(electedUs, states[states.indexOf(last) + 1]?.atUs ?? electedUs)
  const lossUs = isolatedSinceUs(history, last.address, members, endUs)
  return lossUs < electedUs ? lossUs : undefined
}

/** Returns `us` if the leader could reach a majority then. */
function isolatedSinceUs(history: ClusterHistory, leader: string, members: readonly string[], us: number): number {
  const from = machineOf(leader)
  let sinceUs = us
  for (;;) {
    const { cuts, atUs } = history.networkAt(sinceUs - 1)
    const reachable = members
      .map(machineOf)
      .filter(to => !cuts.includes(`${from}>${to}`) && !cuts.includes(`${to}>${from}`))
    if (reachable.length > members.length / 2) return sinceUs
    sinceUs = atUs
  }
}
