// The buttons that inject faults into a machine or an actor, and heal them. A trace file has none.

import { useState } from 'preact/hooks'
import type { ActorRecord } from '../../runtime/trace/index.js'
import { apiLinkChoice, type Choice, choicesFor, type Subject } from '../actions/index.js'
import { byNumber, isOutside, isOwn, type Machine, machineOf, stageAt } from '../views/index.js'
import { MoreFaults } from './more-faults.js'
import type { Play } from './play.js'

const delaysMs = [20, 200, 2000]

const isLink = ({ fault }: Choice): boolean => ['partition', 'slow', 'heal'].includes(fault.action)

export function Breaking({ play, subject: seen }: { readonly play: Play; readonly subject: Subject }) {
  const [stayDown, setStayDown] = useState(false)
  const [other, setOther] = useState('')
  const [delayMs, setDelay] = useState(200)
  if (play.source.perform === undefined) return null
  const isPast = play.source.pace === undefined && play.heldUs.value !== undefined
  const subject = isPast ? subjectNow(play, seen) : seen
  if (subject === undefined) return null
  const choices = choicesFor(subject, { stayDown, other: other === '' ? undefined : other, delayMs })
  const button = (choice: Choice) => <Button key={choice.title} play={play} choice={choice} />
  const { target, isMachine, victim } = subject
  return (
    <div class="breaking">
      {isPast && <p class="soft">Actions apply to the cluster now, not at the time that you are viewing.</p>}
      <ul class="plain">{choices.filter(choice => !isLink(choice)).map(button)}</ul>
      {subject.state !== 'down' && (
        <label>
          <input type="checkbox" checked={stayDown} onChange={event => setStayDown(event.currentTarget.checked)} /> Keep it down
        </label>
      )}
      {isMachine && (
        <>
          <h3>Network links</h3>
          <p>
            <select aria-label="Links to" value={other} onChange={event => setOther(event.currentTarget.value)}>
              <option value="">to all others</option>
              {othersOf(play, target).map(name => (
                <option key={name} value={name}>
                  to {name}
                </option>
              ))}
            </select>{' '}
            <select aria-label="Added delay" value={delayMs} onChange={event => setDelay(Number(event.currentTarget.value))}>
              {delaysMs.map(ms => (
                <option key={ms} value={ms}>
                  by {ms} ms
                </option>
              ))}
            </select>
          </p>
          <ul class="plain">{choices.filter(isLink).map(button)}</ul>
        </>
      )}
      {victim !== undefined && (
        <MoreFaults play={play} victim={victim} target={isMachine ? target : undefined} other={other || undefined} />
      )}
    </div>
  )
}

/** The fault buttons for an external node, whose kubelet is not an actor of this cluster. */
export function Elsewhere({ play, machine }: { readonly play: Play; readonly machine: Machine }) {
  const choice = apiLinkChoice(machineSubject(machine))
  if (choice === undefined)
    return <p class="soft">This node belongs to another kabuki process. You cannot inject faults into it from here.</p>
  const isLive = play.source.perform !== undefined && play.source.pace === undefined
  return (
    <div class="breaking">
      <p class="soft">This node's kubelet runs outside kabuki. You can only cut its link to the API.</p>
      {isLive && (
        <ul class="plain">
          <Button play={play} choice={choice} />
        </ul>
      )}
    </div>
  )
}

function Button({ play, choice: { title, hint, fault, isHarm } }: { readonly play: Play; readonly choice: Choice }) {
  return (
    <li>
      <button type="button" class={isHarm ? 'harm' : ''} onClick={() => play.perform(fault)}>
        {title}
      </button>
      <span class="soft">{hint}</span>
    </li>
  )
}

function othersOf({ chronicle, momentUs }: Play, machine: string): string[] {
  const actors = chronicle.actorsAt(momentUs.value).filter(one => isOwn(one) || !isOutside(machineOf(one.address)))
  return [...new Set(actors.map(({ address }) => machineOf(address)))].filter(name => name !== machine).sort(byNumber)
}

/**
 * Returns the target's latest state. A live cluster cannot be rewound, so the available faults depend on its present
 * state and not on the displayed time.
 */
function subjectNow({ chronicle }: Play, { target, isMachine }: Subject): Subject | undefined {
  const us = chronicle.untilUs
  const actor = isMachine ? undefined : chronicle.actorAt(target, us)
  if (actor !== undefined) return actorSubject(actor)
  const { control, workers } = stageAt(chronicle, us)
  const machine = [...control, ...workers].find(({ name }) => name === target)
  return machine === undefined ? undefined : machineSubject(machine)
}

export const actorSubject = ({ address, actor, state, facts }: ActorRecord): Subject => ({
  target: address,
  isMachine: false,
  ...(actor === 'apiserver' && { victim: 'api' }),
  state,
  leads: facts.role === 'leader' || facts.leader === true,
  isHindered: false
})

export const machineSubject = ({ name, state, parts, troubles }: Machine): Subject => ({
  target: name,
  isMachine: true,
  victim: parts.some(part => part.name === 'kubelet') ? 'node' : parts.some(part => part.name === 'store') ? 'member' : 'machine',
  state,
  leads: parts.some(({ leading }) => leading === 'leads'),
  isHindered: troubles.some(trouble => /^(cut off|slow)/.test(trouble))
})
