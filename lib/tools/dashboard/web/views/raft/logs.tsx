// Shows the tail of each member's log, with each entry's term and a mark after the last entry that the member knows to
// be committed.

import type { Ring, RingMember } from '../../../views/index.js'

const columns = 12
/**
 * The logs scroll by this many entries at a time. In between, the entries stay in place and only the commit mark moves.
 */
const scrollStep = 4

export function RaftLogs({ ring: { members, lastIndex } }: { readonly ring: Ring }) {
  const firstIndex = Math.max(0, Math.ceil((lastIndex - columns) / scrollStep)) * scrollStep + 1
  const newestTerm = Math.max(...members.flatMap(({ entries }) => entries.map(({ term = 0 }) => term)))
  return (
    <section class="logs" aria-label="Logs" style={{ '--columns': columns }}>
      <p class="soft" aria-hidden="true">
        <span>entry</span>
        <span class="indexes">
          {Array.from({ length: lastIndex - firstIndex + 1 }, (_, at) => firstIndex + at).map(index => (
            <span key={index}>{lastIndex < 100 || index % scrollStep === 0 ? index : ''}</span>
          ))}
        </span>
      </p>
      {members.map(member => (
        <Log key={member.address} member={member} firstIndex={firstIndex} newestTerm={newestTerm} />
      ))}
      <p class="soft legend">Each entry shows its term. Entries up to the mark are committed: a majority has them.</p>
    </section>
  )
}

interface LogProps {
  readonly member: RingMember
  readonly firstIndex: number
  readonly newestTerm: number
}

function Log({ member: { name, state, role, entries: all, logIndex, commitIndex }, firstIndex, newestTerm }: LogProps) {
  const entries = all.filter(({ index }) => index >= firstIndex)
  const lastTerm = all.at(-1)?.term
  const termSuffix = lastTerm === undefined ? '' : ` from term ${lastTerm}`
  return (
    <p class={state === 'running' ? role : state}>
      <b>{name}</b>
      <span
        class="entries"
        role="img"
        aria-label={`${name} has entries up to ${logIndex}${termSuffix}, committed up to ${commitIndex}`}
      >
        {entries.map(({ index, term, isCommitted }) => (
          <span
            key={index}
            class={`entry ${isCommitted ? 'committed' : ''} ${term === newestTerm ? 'newest' : ''}`}
            style={{ gridColumn: index - firstIndex + 1 }}
          >
            {term}
          </span>
        ))}
        {entries.length === 0 && logIndex > 0 && <span class="soft behind">ends at entry {logIndex}</span>}
        <i style={{ '--committed': Math.max(0, commitIndex - firstIndex + 1) }} />
      </span>
    </p>
  )
}
