// The buttons that inject faults into a machine or an actor, and heal them. A trace file has none.

import { useState } from 'preact/hooks'
import { isOutsideCluster, isUserActor, machineOf } from '../../../observability/history/story/index.js'
import type { ActorRecord } from '../../../runtime/trace/index.js'
import { apiLinkButton, type FaultButton, type FaultButtonTarget, faultButtonsFor } from '../actions/index.js'
import { compareNatural, type MachineView, machineListAt } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { LazyFaultForm } from './lazy-fault-form.js'
import { performOnce } from './pending-actions.js'

const delaysMs = [20, 200, 2000]

const isLinkFault = ({ fault }: FaultButton): boolean => ['partition', 'slow', 'heal'].includes(fault.action)

export function FaultButtons({
  dashboard,
  subject: displayedSubject
}: {
  readonly dashboard: DashboardState
  readonly subject: FaultButtonTarget
}) {
  const [stayDown, setStayDown] = useState(false)
  const [other, setOther] = useState('')
  const [delayMs, setDelay] = useState(200)
  if (dashboard.source.perform === undefined) return null
  const isPast = dashboard.source.timeControl === undefined && dashboard.playheadUs.value !== undefined
  const subject = isPast ? currentSubject(dashboard, displayedSubject) : displayedSubject
  if (subject === undefined) return null
  const choices = faultButtonsFor(subject, { stayDown, peer: other === '' ? undefined : other, delayMs })
  const button = (choice: FaultButton) => <Button key={choice.title} dashboard={dashboard} choice={choice} />
  const { target, isMachine, targetKind } = subject
  return (
    <div class="breaking">
      {isPast && <p class="soft">Actions apply to the cluster now, not at the time that you are viewing.</p>}
      <ul class="plain">{choices.filter(choice => !isLinkFault(choice)).map(button)}</ul>
      {subject.state !== 'down' && (
        <label>
          <input type="checkbox" checked={stayDown} onChange={event => setStayDown(event.currentTarget.checked)} /> Keep
          it down
        </label>
      )}
      {isMachine && (
        <>
          <h3>Network links</h3>
          <p>
            <select aria-label="Links to" value={other} onChange={event => setOther(event.currentTarget.value)}>
              <option value="">to all others</option>
              {otherMachines(dashboard, target).map(name => (
                <option key={name} value={name}>
                  to {name}
                </option>
              ))}
            </select>{' '}
            <select
              aria-label="Added delay"
              value={delayMs}
              onChange={event => setDelay(Number(event.currentTarget.value))}
            >
              {delaysMs.map(ms => (
                <option key={ms} value={ms}>
                  by {ms} ms
                </option>
              ))}
            </select>
          </p>
          <ul class="plain">{choices.filter(isLinkFault).map(button)}</ul>
        </>
      )}
      {targetKind !== undefined && (
        <LazyFaultForm dashboard={dashboard} victim={targetKind} target={target} other={other || undefined} />
      )}
    </div>
  )
}

/** The fault buttons for an external node, whose kubelet is not an actor of this cluster. */
export function ExternalNodeFaults({
  dashboard,
  machine
}: {
  readonly dashboard: DashboardState
  readonly machine: MachineView
}) {
  const choice = apiLinkButton(machineSubject(machine))
  if (choice === undefined)
    return <p class="soft">This node belongs to another kabuki process. You cannot inject faults into it from here.</p>
  const isLive = dashboard.source.perform !== undefined && dashboard.source.timeControl === undefined
  return (
    <div class="breaking">
      <p class="soft">This node's kubelet runs outside kabuki. You can only cut its link to the API.</p>
      {isLive && (
        <ul class="plain">
          <Button dashboard={dashboard} choice={choice} />
        </ul>
      )}
    </div>
  )
}

function Button({
  dashboard,
  choice: { title, hint, fault, isDestructive }
}: {
  readonly dashboard: DashboardState
  readonly choice: FaultButton
}) {
  return (
    <li>
      <button type="button" class={isDestructive ? 'harm' : ''} onClick={() => performOnce(dashboard, fault)}>
        {title}
      </button>
      <span class="soft">{hint}</span>
    </li>
  )
}

function otherMachines({ history, displayedUs }: DashboardState, machine: string): string[] {
  const actors = history
    .actorsAt(displayedUs.value)
    .filter(actor => isUserActor(actor) || !isOutsideCluster(machineOf(actor.address)))
  return [...new Set(actors.map(({ address }) => machineOf(address)))]
    .filter(name => name !== machine)
    .sort(compareNatural)
}

/**
 * Returns the target's latest state. A live cluster cannot be rewound, so the available faults depend on its present
 * state and not on the displayed time.
 */
function currentSubject(
  { history }: DashboardState,
  { target, isMachine }: FaultButtonTarget
): FaultButtonTarget | undefined {
  const us = history.untilUs
  const actor = isMachine ? undefined : history.actorAt(target, us)
  if (actor !== undefined) return actorSubject(actor)
  const { control, workers } = machineListAt(history, us)
  const machine = [...control, ...workers].find(({ name }) => name === target)
  return machine === undefined ? undefined : machineSubject(machine)
}

export const actorSubject = ({ address, actor, state, facts }: ActorRecord): FaultButtonTarget => ({
  target: address,
  isMachine: false,
  ...(actor === 'apiserver' && { targetKind: 'api' }),
  state,
  isLeader: facts.role === 'leader' || facts.leader === true,
  hasLinkFaults: false
})

export const machineSubject = ({ name, state, components, problems }: MachineView): FaultButtonTarget => ({
  target: name,
  isMachine: true,
  targetKind: components.some(component => component.name === 'kubelet')
    ? 'node'
    : components.some(component => component.name === 'store')
      ? 'member'
      : 'machine',
  state,
  isLeader: components.some(({ leaderStatus }) => leaderStatus === 'leads'),
  hasLinkFaults: problems.some(problem => /^(cut off|slow)/.test(problem))
})
