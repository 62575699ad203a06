// The Watches view: lists the watchers of each resource, starting with those that are behind. Resources that only
// Kubernetes itself uses are collapsed.

import { useSignal } from '@preact/signals'
import { machineOf } from '../../../../../observability/history/story/index.js'
import { formatCount } from '../../../../../runtime/std/index.js'
import { areAllApiserversDown, isStuck, type WatchedResource, type Watcher, watchesAt } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime, formatElapsed } from '../../format-time.js'
import { useThrottled } from '../../throttled-signal.js'
import type { View } from '../view.js'

const watchersMax = 12 // The number of watchers listed for each kind until the user expands the list.
const freshUs = 1_000_000 // Resources that changed within this time are highlighted.

function WatchesView({ dashboard }: { readonly dashboard: DashboardState }) {
  const snapshot = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => ({ us: dashboard.displayedUs.value, watches: watchesAt(dashboard.history, dashboard.displayedUs.value) })
  )
  const { us, watches } = snapshot.value
  const { revision, servers, watched } = watches
  const watchers = watched.flatMap(item => item.watchers)
  const behind = watchers.filter(item => item.behind > 0).length
  const [userKinds, systemKinds] = [watched.filter(item => !item.isSystem), watched.filter(item => item.isSystem)]
  if (watched.length === 0) return <p class="soft">{emptyMessage(dashboard, us)}</p>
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
          <b class={watchers.some(item => isStuck(item, us)) ? 'bad' : ''}>{behind} not up to date.</b>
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
      {userKinds.length === 0 && <p class="soft">The kinds of your objects will appear here when you create some.</p>}
      <Kinds dashboard={dashboard} kinds={userKinds} us={us} />
      <CollapsedKinds
        dashboard={dashboard}
        kinds={systemKinds.filter(item => item.revision > 0)}
        us={us}
        qualifier="with only system objects"
      />
      <CollapsedKinds
        dashboard={dashboard}
        kinds={systemKinds.filter(item => item.revision === 0)}
        us={us}
        qualifier="without objects so far"
      />
    </div>
  )
}

interface KindsProps {
  readonly dashboard: DashboardState
  readonly kinds: readonly WatchedResource[]
  readonly us: number
}

const Kinds = ({ dashboard, kinds, us }: KindsProps) => (
  <ul class="plain">
    {kinds.map(item => (
      <Kind key={item.resource} dashboard={dashboard} watched={item} us={us} />
    ))}
  </ul>
)

const CollapsedKinds = ({ dashboard, kinds, us, qualifier }: KindsProps & { readonly qualifier: string }) =>
  kinds.length > 0 && (
    <details>
      <summary>
        {formatCount(kinds.length, 'kind')} {qualifier}{' '}
        <span class="soft">{kinds.map(({ resource }) => resource).join(', ')}</span>
      </summary>
      <Kinds dashboard={dashboard} kinds={kinds} us={us} />
    </details>
  )

const emptyMessage = ({ history }: DashboardState, us: number): string =>
  areAllApiserversDown(history, us)
    ? `Every apiserver is down at ${formatDisplayTime(us)}, so no watch is open. Clients will reconnect when an apiserver restarts.`
    : `No watches were recorded at ${formatDisplayTime(us)}.`

function Kind({
  dashboard,
  watched,
  us
}: {
  readonly dashboard: DashboardState
  readonly watched: WatchedResource
  readonly us: number
}) {
  const { resource, revision, atUs, watchers } = watched
  const isExpanded = useSignal(false)
  const displayed = isExpanded.value ? watchers : watchers.slice(0, watchersMax)
  return (
    <li class={revision > 0 && us - atUs < freshUs ? 'fresh' : ''}>
      <div>
        <h3>{resource}</h3>
        <span class="soft number">
          {revision === 0 ? 'none yet' : `changed at ${formatDisplayTime(atUs)}, revision ${revision}`}
        </span>
      </div>
      <ul class="plain watchers">
        {displayed.map((watcher, index) => (
          <WatcherChip
            key={`${index} ${watcher.actor} ${watcher.filterText}`}
            dashboard={dashboard}
            watcher={watcher}
            us={us}
          />
        ))}
        {watchers.length > watchersMax && (
          <li>
            <button
              type="button"
              class="quiet"
              onClick={() => {
                isExpanded.value = !isExpanded.value
              }}
            >
              {isExpanded.value ? 'fewer' : `and ${watchers.length - watchersMax} more`}
            </button>
          </li>
        )}
      </ul>
    </li>
  )
}

function WatcherChip({
  dashboard,
  watcher,
  us
}: {
  readonly dashboard: DashboardState
  readonly watcher: Watcher
  readonly us: number
}) {
  const { actor, isExternal, from, filterText, revision, behind, behindSinceUs = us } = watcher
  return (
    <li>
      <button
        type="button"
        class={isStuck(watcher, us) ? 'behind' : ''}
        title={`${actor} watches through ${from}${revision === 0 ? '' : `, last seen revision ${revision}`}`}
        onClick={() => dashboard.select('actor', isExternal ? from : actor)}
      >
        {actor}
        {isExternal && <small> over HTTPS</small>}
        <small> via {machineOf(from)}</small>
        {filterText !== '' && <small>, {filterText}</small>}
        {behind > 0 && (
          <b>
            {' '}
            {formatCount(behind, 'change')} behind, for {formatElapsed(behindSinceUs, us)}
          </b>
        )}
      </button>
    </li>
  )
}

export const watches: View = { name: 'watches', title: 'Watches', Component: WatchesView }
