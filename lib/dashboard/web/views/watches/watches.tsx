// The Watches view: lists the watchers of each resource, starting with those that are behind. System kinds are folded.

import { useSignal } from '@preact/signals'
import { counted } from '../../../../runtime/std/index.js'
import { duration, isStuck, isUnserved, type Watched, type Watcher, watchesAt } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import type { View } from '../view.js'

const watchersMax = 12 // The number of watchers listed for each kind until the user expands the list.
const freshUs = 1_000_000 // Resources that changed within this time are highlighted.

function WatchesView({ play }: { readonly play: Play }) {
  const known = useCalm(
    () => [play.momentUs.value, play.changes.value],
    () => ({ us: play.momentUs.value, watches: watchesAt(play.chronicle, play.momentUs.value) })
  )
  const { us, watches } = known.value
  const { revision, servers, watched } = watches
  const watchers = watched.flatMap(one => one.watchers)
  const behind = watchers.filter(one => one.behind > 0).length
  const [own, system] = [watched.filter(one => !one.isSystem), watched.filter(one => one.isSystem)]
  if (watched.length === 0) return <p class="soft">{whyNone(play, us)}</p>
  return (
    <div class="watches">
      <p>
        {watchers.length === 1 ? '1 watch' : `${watchers.length} watches`},{' '}
        {behind === 0 ? (
          servers.length === 0 ? (
            'none known to be behind.'
          ) : (
            'all up to date.'
          )
        ) : (
          <b class={watchers.some(one => isStuck(one, us)) ? 'bad' : ''}>{behind} not up to date.</b>
        )}{' '}
        <span class="soft">
          The store is at revision <span class="number">{revision}</span>
          {servers.map(server => (
            <span key={server.address}>
              , {server.address} {server.revision >= revision ? 'is up to date' : `is at ${server.revision}`}
            </span>
          ))}
          .
        </span>
      </p>
      {own.length === 0 && <p class="soft">The kinds of your objects will appear here when you create some.</p>}
      <Kinds play={play} kinds={own} us={us} />
      <Folded play={play} kinds={system.filter(one => one.revision > 0)} us={us} which="with only system objects" />
      <Folded play={play} kinds={system.filter(one => one.revision === 0)} us={us} which="without objects so far" />
    </div>
  )
}

interface KindsProps {
  readonly play: Play
  readonly kinds: readonly Watched[]
  readonly us: number
}

const Kinds = ({ play, kinds, us }: KindsProps) => (
  <ul class="plain">
    {kinds.map(one => (
      <Kind key={one.resource} play={play} watched={one} us={us} />
    ))}
  </ul>
)

const Folded = ({ play, kinds, us, which }: KindsProps & { readonly which: string }) =>
  kinds.length > 0 && (
    <details>
      <summary>
        {counted(kinds.length, 'kind')} {which} <span class="soft">{kinds.map(({ resource }) => resource).join(', ')}</span>
      </summary>
      <Kinds play={play} kinds={kinds} us={us} />
    </details>
  )

const whyNone = ({ chronicle }: Play, us: number): string =>
  isUnserved(chronicle, us)
    ? `Every apiserver is down at ${moment(us)}, so no watch is open. Clients will reconnect when an apiserver restarts.`
    : `No watches were recorded at ${moment(us)}.`

function Kind({ play, watched, us }: { readonly play: Play; readonly watched: Watched; readonly us: number }) {
  const { resource, revision, atUs, watchers } = watched
  const isWhole = useSignal(false)
  const shown = isWhole.value ? watchers : watchers.slice(0, watchersMax)
  return (
    <li class={revision > 0 && us - atUs < freshUs ? 'fresh' : ''}>
      <div>
        <h3>{resource}</h3>
        <span class="soft number">{revision === 0 ? 'none yet' : `changed at ${moment(atUs)}, revision ${revision}`}</span>
      </div>
      <ul class="plain watchers">
        {shown.map((watcher, index) => (
          <Chip key={`${index} ${watcher.actor} ${watcher.which}`} play={play} watcher={watcher} us={us} />
        ))}
        {watchers.length > watchersMax && (
          <li>
            <button
              type="button"
              class="quiet"
              onClick={() => {
                isWhole.value = !isWhole.value
              }}
            >
              {isWhole.value ? 'fewer' : `and ${watchers.length - watchersMax} more`}
            </button>
          </li>
        )}
      </ul>
    </li>
  )
}

function Chip({ play, watcher, us }: { readonly play: Play; readonly watcher: Watcher; readonly us: number }) {
  const { actor, isOutside, from, which, revision, behind, behindSinceUs = us } = watcher
  return (
    <li>
      <button
        type="button"
        class={isStuck(watcher, us) ? 'behind' : ''}
        title={`${actor} watches through ${from}${revision === 0 ? '' : `, last seen revision ${revision}`}`}
        onClick={() => play.select('actor', isOutside ? from : actor)}
      >
        {actor}
        {isOutside && <small> over HTTPS</small>}
        {which !== '' && <small> {which}</small>}
        {behind > 0 && (
          <b>
            {' '}
            {counted(behind, 'change')} behind, for {duration(us - behindSinceUs)}
          </b>
        )}
      </button>
    </li>
  )
}

export const watches: View = { name: 'watches', title: 'Watches', Component: WatchesView }
