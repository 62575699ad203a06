// Support: where reads rest on leases (lib/store/raft/config.ts), a member that heard its leader supports nobody else for an election
// timeout, and one that starts supports nobody so long: its life before may have heard one. Here it learns that it is free before that.
//
// A notice of death does not say which life died, and the next one may lead already. So who is at that address is asked whether it leads.

import { ask, type Context, type Flow, machineOf, type Ref } from '../../../runtime/actor/index.js'
import type { Replica } from '../member.js'
import type { StoreMemberProtocol } from '../protocol.js'

/** What a supervisor says of those it started. */
interface Parent {
  children(): readonly { readonly address: string; readonly restarts: number }[]
}

const answerMs = 200 // Who is paused says nothing: then an election timeout decides.
const goneCodes = new Set(['unreachable', 'down'])

export const supportHandlers = {
  leads: (_ctx: unknown, { replica }: { readonly replica: Replica | undefined }, { term }: { readonly term: number }) => ({
    leads: replica?.raft.isLeader === true && replica.raft.term === term
  })
}

/** `freed` is called if whoever led in this member's term does so no more, and this member may support another. */
export function* askWhetherItLeads({ raft }: Replica, leader: string, freed: () => void): Flow<void> {
  const { term } = raft
  const answer = yield* ask(leader as Ref<StoreMemberProtocol>, answerMs, 'leads', { term })
  const isGone = answer.ok ? !answer.value.leads : goneCodes.has(answer.error.code)
  if (isGone && raft.release(term)) freed()
}

/**
 * With its whole cluster a member begins anew: nobody led since. That it is its first life its supervisors know, each machine's and that of
 * all machines.
 */
export function* releaseNewborn(ctx: Context<any, any>, { raft }: Replica, supervisor: string): Flow<void> {
  if (!raft.isBound) return
  const { term } = raft
  const machine = `root/${machineOf(ctx.self)}`
  const first = (yield* isFirstLife(machine, ctx.self)) && (yield* isFirstLife(supervisor, machine))
  if (first) raft.release(term)
}

function* isFirstLife(parent: string, address: string): Flow<boolean> {
  const answer = yield* ask(parent as Ref<Parent>, answerMs, 'children')
  return answer.ok && answer.value.some(child => child.address === address && child.restarts === 0)
}
