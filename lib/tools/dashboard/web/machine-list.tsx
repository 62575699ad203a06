// The machine list: each machine with its components and pods at the displayed time. A click selects one.

import { type ComponentChildren, Fragment } from 'preact'
import { describeActor } from '../../../observability/history/story/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import {
  type ComponentView,
  formatPodCounts,
  groupNodes,
  type MachineView,
  machineListAt,
  type PodView
} from '../views/index.js'
import { ControlPlaneForm } from './control-plane-form.js'
import type { DashboardState } from './dashboard-state.js'
import { gridNodesMin, gridScaleOf, NodeGrid, nodesWithCards } from './node-grid.js'
import { useThrottled } from './throttled-signal.js'

const dotsMax = 60 // The most pods that are drawn for one node. The rest appear as a count.
const largeClusterDotsMax = 8 // Limits the pending pods shown for a large cluster, so that the layout does not shift.

export function MachineList({
  dashboard,
  children
}: {
  readonly dashboard: DashboardState
  readonly children: ComponentChildren
}) {
  const { control, addOns, workers, unscheduledPods } = useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => machineListAt(dashboard.history, dashboard.displayedUs.value)
  ).value
  const isLargeCluster = workers.length >= gridNodesMin
  const scale = gridScaleOf(workers)
  return (
    <nav id="stage" aria-label="Machines">
      {control.length + workers.length === 0 && <p class="soft">No machines have started yet.</p>}
      <ul class="plain">
        {control.map(machine => (
          <MachineCard key={machine.name} dashboard={dashboard} machine={machine} />
        ))}
        {addOns.length > 0 && (
          <li class="machine">
            <span class="name soft">add-ons</span>
            {addOns.map(part => (
              <ComponentChip key={part.address} dashboard={dashboard} part={part} />
            ))}
          </li>
        )}
      </ul>
      {unscheduledPods.length === 0 && isLargeCluster && <p class="waiting soft">No pods are waiting for a node</p>}
      {unscheduledPods.length > 0 && (
        <p class="waiting">
          <PodDots dashboard={dashboard} pods={unscheduledPods} max={isLargeCluster ? largeClusterDotsMax : dotsMax} />{' '}
          <button
            type="button"
            class="link"
            title="Why?"
            onClick={() => openSchedulingView(dashboard, unscheduledPods)}
          >
            {unscheduledPods.length === 1 ? '1 pod is waiting' : `${unscheduledPods.length} pods are waiting`} for a
            node
          </button>
        </p>
      )}
      {groupNodes(workers).map(({ title, nodes }) => (
        <Fragment key={title}>
          {title !== '' && <h2 class="node-group">{title}</h2>}
          {isLargeCluster ? (
            <NodeGrid dashboard={dashboard} workers={nodes} scale={scale} />
          ) : (
            <MachineCards dashboard={dashboard} machines={nodes} />
          )}
        </Fragment>
      ))}
      {isLargeCluster && (
        <MachineCards dashboard={dashboard} machines={nodesWithCards(workers, dashboard.selection.value?.name)} />
      )}
      {children}
      {dashboard.source.controlPlane !== undefined && (
        <ControlPlaneForm dashboard={dashboard} choice={dashboard.source.controlPlane} />
      )}
    </nav>
  )
}

function openSchedulingView(dashboard: DashboardState, [pod]: readonly PodView[]): void {
  if (pod !== undefined) dashboard.selection.value = { what: 'object', name: pod.key }
  dashboard.showView('scheduling')
}

const isSelected = (dashboard: DashboardState, name: string): boolean => dashboard.selection.value?.name === name

const MachineCards = ({
  dashboard,
  machines
}: {
  readonly dashboard: DashboardState
  readonly machines: readonly MachineView[]
}) => (
  <ul class="plain">
    {machines.map(machine => (
      <MachineCard key={machine.name} dashboard={dashboard} machine={machine} />
    ))}
  </ul>
)

function MachineCard({ dashboard, machine }: { readonly dashboard: DashboardState; readonly machine: MachineView }) {
  const { name, state, components, controllers, problems, pods } = machine
  const statusLabels = [...(state === 'running' ? [] : [state]), ...problems]
  return (
    <li
      class={`machine ${state}${problems.length > 0 ? ' troubled' : ''}${isSelected(dashboard, name) ? ' chosen' : ''}`}
    >
      <button
        type="button"
        class="name"
        aria-label={[name, ...statusLabels].join(', ')}
        aria-pressed={isSelected(dashboard, name)}
        onClick={() => dashboard.select('machine', name)}
      >
        {name}
      </button>
      {components.map(part => (
        <ComponentChip key={part.address} dashboard={dashboard} part={part} />
      ))}
      {statusLabels.length > 0 && <span class="troubles">{statusLabels.join(', ')}</span>}
      {controllers.length > 0 && <Controllers dashboard={dashboard} parts={controllers} />}
      {pods.length > 0 && <PodDots dashboard={dashboard} pods={pods} />}
    </li>
  )
}

const leadershipSuffixes = { leads: ', leader', believes: ', stale leader', no: '' }

function ComponentChip({ dashboard, part }: { readonly dashboard: DashboardState; readonly part: ComponentView }) {
  const { address, name, state, leaderStatus, facts } = part
  const suffix = `${leadershipSuffixes[leaderStatus]}${state === 'running' ? '' : `, ${state}`}`
  const chip = (
    <button
      type="button"
      class={`part ${facts === undefined ? name : ''} ${state} ${leaderStatus}`}
      title={name + suffix}
      aria-label={describeActor(address) + suffix}
      aria-pressed={isSelected(dashboard, address)}
      onClick={() => dashboard.select('actor', address)}
    >
      {name}
      {state === 'paused' && ' ‖'}
    </button>
  )
  if (facts === undefined) return chip
  return (
    <p class="own">
      {chip}{' '}
      <span>
        {facts.split(/(?<=, )/).map((fact, at) => (
          <span key={at}>{fact}</span>
        ))}
      </span>
    </p>
  )
}

/** Lists the controllers by name. The type is small because a controller manager has about thirty of them. */
const Controllers = ({
  dashboard,
  parts
}: {
  readonly dashboard: DashboardState
  readonly parts: readonly ComponentView[]
}) => (
  <details class="controllers" open>
    <summary>{formatCount(parts.length, 'controller')}</summary>
    {parts.map(part => (
      <ComponentChip
        key={part.address}
        dashboard={dashboard}
        part={{ ...part, name: part.name.replace(/-controller$/, '') }}
      />
    ))}
  </details>
)

/** Draws a square for each pod. Screen readers get the pod counts instead. */
function PodDots({
  dashboard,
  pods,
  max = dotsMax
}: {
  readonly dashboard: DashboardState
  readonly pods: readonly PodView[]
  readonly max?: number
}) {
  const openPod = (key: string): void => {
    dashboard.select('object', key)
    dashboard.showView('objects')
  }
  return (
    <span class="pods">
      <span class="heard">{formatPodCounts(pods)}</span>
      {pods.slice(0, max).map(({ key, state }) => (
        <button
          key={key}
          type="button"
          class={`pod ${state.replace(' ', '-')}`}
          tabIndex={-1}
          aria-hidden="true"
          title={`${key}: ${state}`}
          onClick={() => openPod(key)}
        />
      ))}
      {pods.length > max && max === dotsMax && <span class="soft">+{pods.length - max}</span>}
    </span>
  )
}
