// The machine list: each machine with its components and pods at the displayed time. A click selects one.

import type { ComponentChildren } from 'preact'
import { counted } from '../../runtime/std/index.js'
import { type Machine, type Part, type Pod, podsInWords, spoken, stageAt } from '../views/index.js'
import { useCalm } from './calm.js'
import { Crowd, crowdMin, remarkable } from './crowd.js'
import type { Play } from './play.js'

const dotsMax = 60 // The most pods that are drawn for one node. The rest appear as a count.
const crowdDotsMax = 8 // Limits the pending pods shown for a large cluster, so that the layout does not shift.

export function Stage({ play, children }: { readonly play: Play; readonly children: ComponentChildren }) {
  const { control, addOns, workers, waiting } = useCalm(
    () => [play.momentUs.value, play.changes.value],
    () => stageAt(play.chronicle, play.momentUs.value)
  ).value
  const isCrowd = workers.length >= crowdMin
  return (
    <nav id="stage" aria-label="Machines">
      {control.length + workers.length === 0 && <p class="soft">No machines have started yet.</p>}
      <ul class="plain">
        {control.map(machine => (
          <Card key={machine.name} play={play} machine={machine} />
        ))}
        {addOns.length > 0 && (
          <li class="machine">
            <span class="name soft">add-ons</span>
            {addOns.map(part => (
              <Chip key={part.address} play={play} part={part} />
            ))}
          </li>
        )}
      </ul>
      {waiting.length === 0 && isCrowd && <p class="waiting soft">No pods are waiting for a node</p>}
      {waiting.length > 0 && (
        <p class="waiting">
          <Dots play={play} pods={waiting} max={isCrowd ? crowdDotsMax : dotsMax} />{' '}
          <button type="button" class="link" title="Why?" onClick={() => explain(play, waiting)}>
            {waiting.length === 1 ? '1 pod is waiting' : `${waiting.length} pods are waiting`} for a node
          </button>
        </p>
      )}
      {isCrowd && <Crowd play={play} workers={workers} />}
      <ul class="plain">
        {(isCrowd ? remarkable(workers, play.selection.value?.name) : workers).map(machine => (
          <Card key={machine.name} play={play} machine={machine} />
        ))}
      </ul>
      {children}
    </nav>
  )
}

function explain(play: Play, [pod]: readonly Pod[]): void {
  if (pod !== undefined) play.selection.value = { what: 'object', name: pod.key }
  play.show('scheduling')
}

const isChosen = (play: Play, name: string): boolean => play.selection.value?.name === name

function Card({ play, machine }: { readonly play: Play; readonly machine: Machine }) {
  const { name, state, parts, controllers, troubles, pods } = machine
  const said = [...(state === 'running' ? [] : [state]), ...troubles]
  return (
    <li class={`machine ${state}${troubles.length > 0 ? ' troubled' : ''}${isChosen(play, name) ? ' chosen' : ''}`}>
      <button
        type="button"
        class="name"
        aria-label={[name, ...said].join(', ')}
        aria-pressed={isChosen(play, name)}
        onClick={() => play.select('machine', name)}
      >
        {name}
      </button>
      {parts.map(part => (
        <Chip key={part.address} play={play} part={part} />
      ))}
      {said.length > 0 && <span class="troubles">{said.join(', ')}</span>}
      {controllers.length > 0 && <Controllers play={play} parts={controllers} />}
      {pods.length > 0 && <Dots play={play} pods={pods} />}
    </li>
  )
}

const leadingWords = { leads: ', leader', believes: ', stale leader', no: '' }

function Chip({ play, part }: { readonly play: Play; readonly part: Part }) {
  const { address, name, state, leading, facts } = part
  const words = `${leadingWords[leading]}${state === 'running' ? '' : `, ${state}`}`
  const chip = (
    <button
      type="button"
      class={`part ${facts === undefined ? name : ''} ${state} ${leading}`}
      title={name + words}
      aria-label={spoken(address) + words}
      aria-pressed={isChosen(play, address)}
      onClick={() => play.select('actor', address)}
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
const Controllers = ({ play, parts }: { readonly play: Play; readonly parts: readonly Part[] }) => (
  <details class="controllers" open>
    <summary>{counted(parts.length, 'controller')}</summary>
    {parts.map(part => (
      <Chip key={part.address} play={play} part={{ ...part, name: part.name.replace(/-controller$/, '') }} />
    ))}
  </details>
)

/** Draws a square for each pod. Screen readers get the pod counts instead. */
function Dots({ play, pods, max = dotsMax }: { readonly play: Play; readonly pods: readonly Pod[]; readonly max?: number }) {
  const show = (key: string): void => {
    play.select('object', key)
    play.show('objects')
  }
  return (
    <span class="pods">
      <span class="heard">{podsInWords(pods)}</span>
      {pods.slice(0, max).map(({ key, state }) => (
        <button
          key={key}
          type="button"
          class={`pod ${state}`}
          tabIndex={-1}
          aria-hidden="true"
          title={`${key}: ${state}`}
          onClick={() => show(key)}
        />
      ))}
      {pods.length > max && max === dotsMax && <span class="soft">+{pods.length - max}</span>}
    </span>
  )
}
