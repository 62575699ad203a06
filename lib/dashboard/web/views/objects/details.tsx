// The details panel for an object: its fields, conditions, events, history and actions.

import { useSignal } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import type { ObjectRecord, TracedObject } from '../../../../runtime/trace/index.js'
import {
  agoUs,
  conditionsOf,
  duration,
  healthOf,
  historyOf,
  isWhole,
  type Objects,
  statedOf,
  traitsOf,
  troubleOf,
  yamlOf
} from '../../../views/index.js'
import { moment } from '../../clock.js'
import { ConsoleButtons } from '../../console/consoles.js'
import { MoreFaults } from '../../more-faults.js'
import type { Play } from '../../play.js'
import { followObject } from '../messages/tools.js'
import { WorkloadActions } from './workload.js'

interface DetailsProps {
  readonly play: Play
  readonly objects: Objects
  /** The object's key in the store. */
  readonly name: string
  readonly us: number
}

export function ObjectDetails({ play, objects, name, us }: DetailsProps) {
  const versions = play.chronicle.objectVersions(name)
  const { object, goneUs } = lastOf(versions, us)
  const close = (
    <button type="button" class="quiet close" aria-label="Close" onClick={() => play.select('object', name)}>
      ✕
    </button>
  )
  if (object === undefined)
    return (
      <section class="details">
        {close}
        <h2>{name}</h2>
        <p class="soft">This object does not exist yet at {moment(us)}.</p>
      </section>
    )
  const { kind, metadata } = object
  const health = healthOf(object)
  const item = objects.get(name)
  const reason = item === undefined ? health.reason : objects.reasonOf(item)
  return (
    <section class="details" aria-label={`${kind} ${metadata.name}`}>
      {close}
      <p class="soft">{[kind, metadata.namespace].filter(Boolean).join(' in ')}</p>
      <h2 title={metadata.name}>{metadata.name}</h2>
      <p class={goneUs === undefined ? health.level : 'bad'}>
        {goneUs === undefined ? [health.text, reason].filter(Boolean).join(': ') : `deleted at ${moment(goneUs)}`}
      </p>
      {goneUs === undefined && <Reason play={play} objects={objects} name={name} />}
      <Actions play={play} name={name} object={object} isGone={goneUs !== undefined} />
      <Traits play={play} objects={objects} object={object} />
      <Conditions play={play} object={object} us={us} />
      <Events play={play} objects={objects} object={object} us={us} />
      <History play={play} versions={versions} us={us} />
      <details>
        <summary>YAML</summary>
        <pre>{yamlOf(object)}</pre>
      </details>
    </section>
  )
}

/** Links to the dependent object that makes this one unhealthy, if there is one. */
function Reason({ play, objects, name }: Pick<DetailsProps, 'play' | 'objects' | 'name'>) {
  const item = objects.get(name)
  const trouble = item && troubleOf(item)
  if (trouble === undefined || trouble.item === item || trouble.level !== 'bad') return null
  const { key, object, health } = trouble.item
  return (
    <p>
      <Link play={play} name={key} text={`${object.kind} ${object.metadata.name}`} />{' '}
      <span class="bad">{[health.text, health.reason].filter(Boolean).join(': ')}</span>
    </p>
  )
}

/** Returns the object as it was at the given time, or its last version if it had been deleted by then. */
function lastOf(versions: readonly ObjectRecord[], us: number): { readonly object?: TracedObject; readonly goneUs?: number } {
  const index = versions.findLastIndex(({ atUs }) => atUs <= us)
  const version = versions[index]
  if (version === undefined) return {}
  if (version.object !== null) return { object: version.object }
  const before = versions.slice(0, index).findLast(({ object }) => object !== null)?.object
  return before ? { object: before, goneUs: version.atUs } : {}
}

// Actions ---------------------------------------------------------------------------------------------

interface ActionsProps {
  readonly play: Play
  readonly name: string
  readonly object: TracedObject
  readonly isGone: boolean
}

function Actions({ play, name, object, isGone }: ActionsProps) {
  const isEditing = useSignal(false)
  const mayAct = play.source.perform !== undefined
  return (
    <>
      {mayAct && !isGone && <WorkloadActions play={play} name={name} object={object} />}
      <div class="actions">
        <button
          type="button"
          onClick={() => {
            play.show('messages')
            followObject(play, name)
          }}
        >
          Follow its request
        </button>
        {object.kind === 'Pod' && (
          <button type="button" onClick={() => play.show('scheduling')}>
            Why this node?
          </button>
        )}
        {mayAct && isWhole(object) && (
          <button
            type="button"
            aria-expanded={isEditing.value}
            onClick={() => {
              isEditing.value = !isEditing.value
            }}
          >
            {isGone ? 'Recreate' : 'Edit'}
          </button>
        )}
        {mayAct && !isGone && <Removal remove={() => void play.perform({ action: 'remove', key: name })} />}
      </div>
      {object.kind === 'Pod' && !isGone && <ConsoleButtons play={play} name={name} />}
      {object.kind === 'Pod' && !isGone && (
        <MoreFaults play={play} victim="pod" target={`pod/${object.metadata.namespace}/${object.metadata.name}`} />
      )}
      {isEditing.value && (
        <Draft
          object={object}
          apply={text => void play.perform({ action: 'apply', text })}
          close={() => {
            isEditing.value = false
          }}
        />
      )}
    </>
  )
}

/** The button asks for confirmation, because a deletion in a live cluster cannot be undone. */
function Removal({ remove }: { readonly remove: () => void }) {
  const isSure = useSignal(false)
  return (
    <button
      type="button"
      class="harm"
      onBlur={() => {
        isSure.value = false
      }}
      onClick={() => {
        if (isSure.value) remove()
        isSure.value = !isSure.value
      }}
    >
      {isSure.value ? 'Yes, delete it' : 'Delete'}
    </button>
  )
}

interface DraftProps {
  readonly object: TracedObject
  readonly apply: (text: string) => void
  readonly close: () => void
}

function Draft({ object, apply, close }: DraftProps) {
  const text = useSignal(yamlOf(statedOf(object)))
  const submit = (): void => {
    apply(text.value)
    close()
  }
  return (
    <form
      class="draft"
      onSubmit={event => {
        event.preventDefault()
        submit()
      }}
    >
      <textarea
        aria-label={`${object.kind} ${object.metadata.name} as YAML`}
        rows={16}
        spellcheck={false}
        value={text.value}
        onInput={event => {
          text.value = event.currentTarget.value
        }}
        onKeyDown={event => {
          event.stopPropagation()
          if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) submit()
          if (event.key === 'Escape') close()
        }}
      />
      <button type="submit">Apply</button>
    </form>
  )
}

// Fields, conditions, events and history --------------------------------------------------------------

function Traits({ play, objects, object }: { readonly play: Play; readonly objects: Objects; readonly object: TracedObject }) {
  const item = objects.items.find(found => found.object === object)
  const owner = item?.owner
  const traits = traitsOf(object)
  return (
    <dl class="traits">
      {owner !== undefined && (
        <>
          <dt>Owner</dt>
          <dd>
            <Link play={play} name={owner.key} text={`${owner.object.kind} ${owner.object.metadata.name}`} />
          </dd>
        </>
      )}
      {traits.map(({ name, text, key }) => (
        <>
          <dt>{name}</dt>
          <dd>{key !== undefined && objects.get(key) !== undefined ? <Link play={play} name={key} text={text} /> : text}</dd>
        </>
      ))}
    </dl>
  )
}

const Link = ({ play, name, text }: { readonly play: Play; readonly name: string; readonly text: string }) => (
  <button type="button" class="link" onClick={() => play.select('object', name)}>
    {text}
  </button>
)

function Conditions({ play, object, us }: { readonly play: Play; readonly object: TracedObject; readonly us: number }) {
  const conditions = conditionsOf(object, play.chronicle.clockAt(us), us)
  if (conditions.length === 0) return null
  return (
    <>
      <h3>Conditions</h3>
      <ul class="plain lines">
        {conditions.map(({ type, status, text, sinceUs }) => (
          <li key={type}>
            <span>
              {type} <b>{status}</b>
            </span>
            <span class="soft">
              {[text.replace(/\.$/, ''), sinceUs !== undefined && `for ${duration(sinceUs)}`].filter(Boolean).join(', ')}
            </span>
          </li>
        ))}
      </ul>
    </>
  )
}

const eventsMax = 30

function Events({ play, objects, object, us }: Omit<DetailsProps, 'name'> & { readonly object: TracedObject }) {
  const events = objects.eventsOf(object)
  const clock = play.chronicle.clockAt(us)
  return (
    <>
      <h3>Events</h3>
      {events.length === 0 && <p class="soft">No recent events.</p>}
      <ul class="plain lines">
        {events.slice(0, eventsMax).map(({ metadata, type, reason, message, note, count = 1, lastTimestamp, eventTime }) => {
          const sinceUs = agoUs(lastTimestamp ?? eventTime ?? metadata.creationTimestamp, clock, us)
          return (
            <li key={metadata.name}>
              <span class={type === 'Warning' ? 'bad' : ''}>{reason}</span>
              <span class="soft">
                {message ?? note}
                {count > 1 && ` (${count} times)`}
                {sinceUs !== undefined && `, ${duration(sinceUs)} ago`}
              </span>
            </li>
          )
        })}
      </ul>
    </>
  )
}

const differencesMax = 8

function History({ play, versions, us }: { readonly play: Play; readonly versions: readonly ObjectRecord[]; readonly us: number }) {
  const { sinceUs } = play.chronicle
  const last = versions.findLastIndex(({ atUs }) => atUs <= us)
  const changes = useMemo(() => historyOf(versions, us, sinceUs), [versions[0], versions[last], sinceUs])
  return (
    <>
      <h3>History</h3>
      <ol class="plain lines history">
        {changes.map(({ atUs, revision, what, differences }) => (
          <li key={revision}>
            <button type="button" class="link number" onClick={() => play.lookAt(atUs)}>
              {moment(atUs)}
            </button>
            <span>
              {what !== 'changed' && what}
              {differences.slice(0, differencesMax).map(({ path, before, after }) => (
                <span key={path} class="difference">
                  <code>{path}</code> {before !== '' && <del>{before}</del>} {after === '' ? 'removed' : <ins>{after}</ins>}
                </span>
              ))}
              {differences.length > differencesMax && <span class="soft">and {differences.length - differencesMax} more</span>}
            </span>
          </li>
        ))}
      </ol>
    </>
  )
}
