// The side panel for the selected machine or actor: its state at the displayed time, and its fault buttons.

import type { ComponentChildren } from 'preact'
import { actorNameOf, describeActor, isUserActor, machineOf } from '../../../observability/history/story/index.js'
import {
  type ActorSummary,
  currentFactsOf,
  formatFields,
  formatPodCounts,
  formatThousands,
  type MachineView,
  machineListAt,
  summarizeActor
} from '../views/index.js'
import { ActorActivity } from './actor-activity.js'
import type { DashboardState } from './dashboard-state.js'
import { actorSubject, ExternalNodeFaults, FaultButtons, machineSubject } from './fault-buttons.js'
import { formatDisplayTime, formatElapsed } from './format-time.js'
import { useThrottled } from './throttled-signal.js'

const actorsMax = 100
const peersMax = 8

export function Inspector({ dashboard }: { readonly dashboard: DashboardState }) {
  const selected = dashboard.selection.value
  if (selected?.what === 'machine')
    return <MachineDetails key={selected.name} dashboard={dashboard} name={selected.name} />
  if (selected?.what === 'actor')
    return <ActorDetails key={selected.name} dashboard={dashboard} address={selected.name} />
  return null
}

function Panel({
  dashboard,
  title,
  children
}: {
  readonly dashboard: DashboardState
  readonly title: string
  readonly children: ComponentChildren
}) {
  return (
    <section class="panel" aria-label={title}>
      <header>
        <h2>{title}</h2>
        <button
          type="button"
          class="quiet"
          aria-label="Close"
          title="Close (Esc)"
          onClick={() => {
            dashboard.selection.value = undefined
          }}
        >
          ×
        </button>
      </header>
      {children}
    </section>
  )
}

const timeDependencies = (dashboard: DashboardState) => () => [
  dashboard.displayedUs.value,
  dashboard.historyVersion.value
]

function MachineDetails({ dashboard, name }: { readonly dashboard: DashboardState; readonly name: string }) {
  const machine = useThrottled(timeDependencies(dashboard), () => {
    const { control, workers } = machineListAt(dashboard.history, dashboard.displayedUs.value)
    return [...control, ...workers].find(candidate => candidate.name === name)
  }).value
  if (machine === undefined)
    return (
      <Panel dashboard={dashboard} title={name}>
        <p class="soft">It does not exist at this time.</p>
      </Panel>
    )
  const { state, problems, pods, isExternal, pool, zone } = machine
  const place = [pool && `pool/${pool}`, zone && `zone/${zone}`].filter(Boolean).join(', ')
  return (
    <Panel dashboard={dashboard} title={name}>
      <p class={state === 'running' && problems.length === 0 ? 'soft' : 'bad'}>{[state, ...problems].join(', ')}</p>
      {place !== '' && <p class="soft">{place}</p>}
      {pods.length > 0 && <p>{formatPodCounts(pods)}</p>}
      {isExternal ? (
        <ExternalNodeFaults dashboard={dashboard} machine={machine} />
      ) : (
        <LocalMachineDetails dashboard={dashboard} machine={machine} />
      )}
    </Panel>
  )
}

function LocalMachineDetails({
  dashboard,
  machine
}: {
  readonly dashboard: DashboardState
  readonly machine: MachineView
}) {
  return (
    <>
      <FaultButtons dashboard={dashboard} subject={machineSubject(machine)} />
      <h3>Actors on this machine</h3>
      <MachineActors dashboard={dashboard} machine={machine} />
    </>
  )
}

function MachineActors({ dashboard, machine }: { readonly dashboard: DashboardState; readonly machine: MachineView }) {
  const { history } = dashboard
  const us = dashboard.displayedUs.value
  const actors = history
    .actorsAt(us)
    .filter(({ address }) => machineOf(address) === machine.name)
    .map(record => ({ ...record, facts: currentFactsOf(history, record, us) }))
  return (
    <ul class="plain lines">
      {actors.slice(0, actorsMax).map(({ address, state, facts }) => (
        <li key={address}>
          <button type="button" class="quiet" onClick={() => dashboard.select('actor', address)}>
            <span class={state === 'down' ? 'gone' : ''}>{address.slice(machine.name.length + 1)}</span>
            <span class="soft">{state === 'running' ? formatFields(facts) : state}</span>
          </button>
        </li>
      ))}
      {actors.length > actorsMax && <li class="soft">and {actors.length - actorsMax} more</li>}
    </ul>
  )
}

function ActorDetails({ dashboard, address }: { readonly dashboard: DashboardState; readonly address: string }) {
  const summary = useThrottled(timeDependencies(dashboard), () =>
    summarizeActor(dashboard.history, address, dashboard.displayedUs.value, dashboard.spanUs.value)
  ).value
  if (summary === undefined)
    return (
      <Panel dashboard={dashboard} title={describeActor(address)}>
        <p class="soft">It does not exist at this time.</p>
      </Panel>
    )
  const { record, notes } = summary
  const { state } = record
  return (
    <Panel dashboard={dashboard} title={describeActor(address)}>
      <p class={state === 'running' ? 'soft' : 'bad'}>{describeState(dashboard, summary)}</p>
      {(machineOf(address) !== 'root' || record.actor === 'dns') && (
        <FaultButtons dashboard={dashboard} subject={actorSubject(record)} />
      )}
      {state === 'down' && <h3>Before it went down</h3>}
      <ActorFacts record={record} />
      {dashboard.source.inspect !== undefined && <ActorActivity dashboard={dashboard} address={address} />}
      <PeerList dashboard={dashboard} summary={summary} />
      <ActorLog dashboard={dashboard} notes={notes} />
    </Panel>
  )
}

function describeState({ displayedUs, history }: DashboardState, summary: ActorSummary): string {
  const { record, sinceUs, isSinceExact, restarts } = summary
  const elapsed = `${isSinceExact ? '' : 'at least '}${formatElapsed(sinceUs, displayedUs.value)}`
  const times = `${history.sinceUs === 0 ? '' : 'at least '}${restarts === 1 ? 'once' : `${restarts} times`}`
  return [
    record.state,
    displayedUs.value > sinceUs ? ` for ${elapsed}` : '',
    record.state === 'down' ? `: ${record.reason}` : '',
    restarts > 0 ? `, restarted ${times}` : ''
  ].join('')
}

/**
 * Lists the actor's published facts. Its kind and thread are included only if its address does not already imply them.
 */
function ActorFacts({ record: { address, actor, thread, facts } }: Pick<ActorSummary, 'record'>) {
  const displayed = isUserActor({ actor })
    ? facts
    : {
        ...(actor === actorNameOf(address) ? {} : { kind: actor }),
        ...(thread === address ? {} : { thread }),
        ...facts
      }
  return (
    <dl>
      {Object.entries(displayed).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{String(value) || '–'}</dd>
        </div>
      ))}
    </dl>
  )
}

function PeerList({ dashboard, summary }: { readonly dashboard: DashboardState; readonly summary: ActorSummary }) {
  const { peers, hasAllMessages } = summary
  if (peers.length === 0 && hasAllMessages) return null
  const formatBound = (count: number): string => `${hasAllMessages ? '' : '≥ '}${formatThousands(count)}`
  return (
    <>
      <h3>Peers</h3>
      <p class="soft">
        Messages sent and received in the last{' '}
        {formatElapsed(dashboard.displayedUs.value - dashboard.spanUs.value, dashboard.displayedUs.value)}
        {!hasAllMessages && '. Some were not recorded, so there may be many more.'}
      </p>
      <ul class="plain lines" aria-label="Peers">
        {peers.slice(0, peersMax).map(({ address, sent, received }) => (
          <li key={address}>
            <button type="button" class="quiet" onClick={() => dashboard.select('actor', address)}>
              <span>{address}</span>
              <span class="soft number">
                {formatBound(sent)} → · {formatBound(received)} ←
              </span>
            </button>
          </li>
        ))}
        {peers.length > peersMax && <li class="soft">and {peers.length - peersMax} more</li>}
      </ul>
    </>
  )
}

function ActorLog({ dashboard, notes }: Pick<ActorSummary, 'notes'> & { readonly dashboard: DashboardState }) {
  if (notes.length === 0) return null
  return (
    <>
      <h3>Log</h3>
      <ul class="plain lines">
        {notes.map(({ atUs, event, fields }) => (
          <li key={`${atUs} ${event}`}>
            <button type="button" class="quiet note" onClick={() => dashboard.seekTo(atUs)}>
              <time class="soft">{formatDisplayTime(atUs)}</time>
              <span>
                {event === 'log' ? String(fields.text) : event}{' '}
                <span class="soft">{event !== 'log' && formatFields(fields)}</span>
              </span>
            </button>
          </li>
        ))}
      </ul>
    </>
  )
}
