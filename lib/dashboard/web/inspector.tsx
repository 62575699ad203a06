// The side panel for the selected machine or actor: its state at the displayed time, and its fault buttons.

import type { ComponentChildren } from 'preact'
import {
  type Acquaintance,
  acquaint,
  actorIn,
  duration,
  fieldsInWords,
  isOwn,
  type Machine,
  machineOf,
  podsInWords,
  spoken,
  stageAt
} from '../views/index.js'
import { actorSubject, Breaking, Elsewhere, machineSubject } from './breaking.js'
import { useCalm } from './calm.js'
import { moment } from './clock.js'
import type { Play } from './play.js'

export function Inspector({ play }: { readonly play: Play }) {
  const chosen = play.selection.value
  if (chosen?.what === 'machine') return <AboutMachine key={chosen.name} play={play} name={chosen.name} />
  if (chosen?.what === 'actor') return <AboutActor key={chosen.name} play={play} address={chosen.name} />
  return null
}

function Panel({ play, title, children }: { readonly play: Play; readonly title: string; readonly children: ComponentChildren }) {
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
            play.selection.value = undefined
          }}
        >
          ×
        </button>
      </header>
      {children}
    </section>
  )
}

const follows = (play: Play) => () => [play.momentUs.value, play.changes.value]

function AboutMachine({ play, name }: { readonly play: Play; readonly name: string }) {
  const machine = useCalm(follows(play), () => {
    const { control, workers } = stageAt(play.chronicle, play.momentUs.value)
    return [...control, ...workers].find(one => one.name === name)
  }).value
  if (machine === undefined)
    return (
      <Panel play={play} title={name}>
        <p class="soft">It does not exist at this time.</p>
      </Panel>
    )
  const { state, troubles, pods, isElsewhere } = machine
  return (
    <Panel play={play} title={name}>
      <p class={state === 'running' && troubles.length === 0 ? 'soft' : 'bad'}>{[state, ...troubles].join(', ')}</p>
      {pods.length > 0 && <p>{podsInWords(pods)}</p>}
      {isElsewhere ? <Elsewhere play={play} machine={machine} /> : <Own play={play} machine={machine} />}
    </Panel>
  )
}

function Own({ play, machine }: { readonly play: Play; readonly machine: Machine }) {
  return (
    <>
      <Breaking play={play} subject={machineSubject(machine)} />
      <h3>Actors on this machine</h3>
      <Residents play={play} machine={machine} />
    </>
  )
}

function Residents({ play, machine }: { readonly play: Play; readonly machine: Machine }) {
  const actors = play.chronicle.actorsAt(play.momentUs.value).filter(({ address }) => machineOf(address) === machine.name)
  return (
    <ul class="plain lines">
      {actors.slice(0, 100).map(({ address, state, facts }) => (
        <li key={address}>
          <button type="button" class="quiet" onClick={() => play.select('actor', address)}>
            <span class={state === 'down' ? 'gone' : ''}>{address.slice(machine.name.length + 1)}</span>
            <span class="soft">{state === 'running' ? fieldsInWords(facts) : state}</span>
          </button>
        </li>
      ))}
    </ul>
  )
}

function AboutActor({ play, address }: { readonly play: Play; readonly address: string }) {
  const known = useCalm(follows(play), () => acquaint(play.chronicle, address, play.momentUs.value, play.spanUs.value)).value
  if (known === undefined)
    return (
      <Panel play={play} title={spoken(address)}>
        <p class="soft">It does not exist at this time.</p>
      </Panel>
    )
  const { record, sinceUs, restarts, notes, partners } = known
  const { state, reason } = record
  return (
    <Panel play={play} title={spoken(address)}>
      <p class={state === 'running' ? 'soft' : 'bad'}>
        {state}
        {play.momentUs.value > sinceUs && ` for ${duration(play.momentUs.value - sinceUs)}`}
        {state === 'down' && `: ${reason}`}
        {restarts > 0 && `, restarted ${restarts === 1 ? 'once' : `${restarts} times`}`}
      </p>
      {(machineOf(address) !== 'root' || record.actor === 'dns') && <Breaking play={play} subject={actorSubject(record)} />}
      <Facts record={record} />
      <Partners play={play} partners={partners} />
      <Notes play={play} notes={notes} />
    </Panel>
  )
}

/** Lists the actor's published facts. Its kind and thread are included only if its address does not already imply them. */
function Facts({ record: { address, actor, thread, facts } }: Pick<Acquaintance, 'record'>) {
  const shown = isOwn({ actor })
    ? facts
    : { ...(actor === actorIn(address) ? {} : { kind: actor }), ...(thread === address ? {} : { thread }), ...facts }
  return (
    <dl>
      {Object.entries(shown).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{String(value) || '–'}</dd>
        </div>
      ))}
    </dl>
  )
}

function Partners({ play, partners }: Pick<Acquaintance, 'partners'> & { readonly play: Play }) {
  if (partners.length === 0) return null
  return (
    <>
      <h3>Peers</h3>
      <p class="soft">Messages sent and received in the last {duration(play.spanUs.value)}</p>
      <ul class="plain lines">
        {partners.map(({ address, sent, received }) => (
          <li key={address}>
            <button type="button" class="quiet" onClick={() => play.select('actor', address)}>
              <span>{address}</span>
              <span class="soft number">
                {sent} → · {received} ←
              </span>
            </button>
          </li>
        ))}
      </ul>
    </>
  )
}

function Notes({ play, notes }: Pick<Acquaintance, 'notes'> & { readonly play: Play }) {
  if (notes.length === 0) return null
  return (
    <>
      <h3>Log</h3>
      <ul class="plain lines">
        {notes.map(({ atUs, event, fields }) => (
          <li key={`${atUs} ${event}`}>
            <button type="button" class="quiet note" onClick={() => play.lookAt(atUs)}>
              <time class="soft">{moment(atUs)}</time>
              <span>
                {event === 'log' ? String(fields.text) : event} <span class="soft">{event !== 'log' && fieldsInWords(fields)}</span>
              </span>
            </button>
          </li>
        ))}
      </ul>
    </>
  )
}
