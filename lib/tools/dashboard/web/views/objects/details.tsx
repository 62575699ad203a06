// The details panel for an object: its fields, conditions, events, history and actions.

import { useSignal } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import { formatDurationUs, healthOf, worstHealthOf } from '../../../../../observability/history/story/index.js'
import type { ObjectRecord, TracedObject } from '../../../../../runtime/trace/index.js'
import { describeObjectKey } from '../../../actions/index.js'
import {
  agoUs,
  canBeFlooded,
  changeHistoryOf,
  conditionsOf,
  detailFieldsOf,
  isUnredacted,
  type ObjectIndex,
  type Problem,
  serviceTargetOf,
  yamlOf
} from '../../../views/index.js'
import { ConsoleButtons } from '../../console/consoles.js'
import type { DashboardState } from '../../dashboard-state.js'
import { beforeRecording, formatDisplayTime } from '../../format-time.js'
import { LazyFaultForm } from '../../lazy-fault-form.js'
import { performOnce } from '../../pending-actions.js'
import { isStatusUnknown } from '../../stopped-cluster.js'
import { followObject } from '../messages/toolbar.js'
import { draftOf } from './object-draft.js'
import { ObjectEditor } from './object-editor.js'
import { WorkloadActions } from './workload-actions.js'

interface DetailsProps {
  readonly dashboard: DashboardState
  readonly objects: ObjectIndex
  /** The object's key in the store. */
  readonly name: string
  readonly us: number
}

interface OverloadProps {
  /** The overload of this pod, or of one of this workload's pods. */
  readonly overload: Problem | undefined
}

export function ObjectDetails({ dashboard, objects, name, us, overload }: DetailsProps & OverloadProps) {
  const versions = dashboard.history.objectVersions(name)
  const { object, deletedUs } = versionAt(versions, us)
  const close = (
    <button type="button" class="quiet close" aria-label="Close" onClick={() => dashboard.select('object', name)}>
      ✕
    </button>
  )
  if (object === undefined)
    return (
      <section class="details">
        {close}
        <h2>{describeObjectKey(name)}</h2>
        <p class="soft">This object does not exist at {formatDisplayTime(us)}.</p>
      </section>
    )
  const { kind, metadata } = object
  const health = healthOf(object)
  const item = objects.get(name)
  const reason = item === undefined ? health.reason : objects.reasonOf(item)
  const isUnknown = isStatusUnknown(dashboard)
  const status = isUnknown ? 'status unknown' : [health.text, reason].filter(Boolean).join(': ')
  return (
    <section class="details" aria-label={`${kind} ${metadata.name}`}>
      {close}
      <p class="soft">{[kind, metadata.namespace].filter(Boolean).join(' in ')}</p>
      <h2 title={metadata.name}>{metadata.name}</h2>
      {deletedUs !== undefined && <Deletion dashboard={dashboard} name={name} us={deletedUs} />}
      {deletedUs === undefined && <p class={isUnknown ? 'soft' : health.level}>{status}</p>}
      {overload !== undefined && !isUnknown && (
        <p class="bad">
          {overload.subject === name ? 'This pod is overloaded' : overload.text}. {overload.detail}
        </p>
      )}
      {deletedUs === undefined && <RootCause dashboard={dashboard} objects={objects} name={name} />}
      <Actions dashboard={dashboard} name={name} object={object} isDeleted={deletedUs !== undefined} />
      <SummaryFields dashboard={dashboard} objects={objects} object={object} />
      <Conditions dashboard={dashboard} object={object} us={deletedUs ?? us} />
      <Events dashboard={dashboard} objects={objects} object={object} us={us} />
      <History dashboard={dashboard} name={name} us={us} />
      <details>
        <summary>YAML</summary>
        <pre>{yamlOf(object)}</pre>
      </details>
    </section>
  )
}

function Deletion({ dashboard, name, us }: Omit<DetailsProps, 'objects'>) {
  const [{ what = 'deleted', atUs } = {}] = changeHistoryOf(dashboard.history, name, us)
  return (
    <p class="bad">
      {what} {atUs === undefined ? beforeRecording : `at ${formatDisplayTime(atUs)}`}
    </p>
  )
}

/** Links to the dependent object that makes this one unhealthy, if there is one. */
function RootCause({ dashboard, objects, name }: Pick<DetailsProps, 'dashboard' | 'objects' | 'name'>) {
  const item = objects.get(name)
  const problem = item && worstHealthOf(item)
  if (problem === undefined || problem.item === item || problem.level !== 'bad') return null
  const { key, object, health } = problem.item
  return (
    <p>
      <Link dashboard={dashboard} name={key} text={`${object.kind} ${object.metadata.name}`} />{' '}
      <span class="bad">{[health.text, health.reason].filter(Boolean).join(': ')}</span>
    </p>
  )
}

/** Returns the object as it was at the given time, or its last version if it had been deleted by then. */
function versionAt(
  versions: readonly ObjectRecord[],
  us: number
): { readonly object?: TracedObject; readonly deletedUs?: number } {
  const index = versions.findLastIndex(({ atUs }) => atUs <= us)
  const version = versions[index]
  if (version === undefined) return {}
  if (version.object !== null) return { object: version.object }
  const before = versions.slice(0, index).findLast(({ object }) => object !== null)?.object
  return before ? { object: before, deletedUs: version.atUs } : {}
}

// Actions ---------------------------------------------------------------------------------------------

interface ActionsProps {
  readonly dashboard: DashboardState
  readonly name: string
  readonly object: TracedObject
  readonly isDeleted: boolean
}

function Actions({ dashboard, name, object, isDeleted }: ActionsProps) {
  const draft = draftOf(dashboard, name)
  const toggleEditor = (): void => {
    if (draft.isOpen.value) draft.isOpen.value = false
    else void draft.open(isDeleted ? object : undefined)
  }
  const mayAct = dashboard.source.perform !== undefined
  return (
    <>
      {mayAct && !isDeleted && <WorkloadActions dashboard={dashboard} name={name} object={object} />}
      <div class="actions">
        <button
          type="button"
          title="Show what led to its last important change, and what it waits for"
          onClick={() => {
            dashboard.question.value = { key: name, title: `${object.kind} ${object.metadata.name}` }
          }}
        >
          Why
        </button>
        <button
          type="button"
          onClick={() => {
            dashboard.showView('messages')
            followObject(dashboard, name)
          }}
        >
          Follow its request
        </button>
        <button type="button" onClick={() => dashboard.showView('watches')}>
          Who saw its last write?
        </button>
        {object.kind === 'Pod' && (
          <button type="button" onClick={() => dashboard.showView('scheduling')}>
            Why this node?
          </button>
        )}
        {mayAct && (!isDeleted || isUnredacted(object)) && (
          <button type="button" id="edit-object" aria-expanded={draft.isOpen.value} onClick={toggleEditor}>
            {isDeleted ? 'Recreate' : 'Edit'}
          </button>
        )}
        {mayAct && !isDeleted && (
          <DeleteButton remove={() => void performOnce(dashboard, { action: 'remove', key: name })} />
        )}
      </div>
      {object.kind === 'Pod' && !isDeleted && <ConsoleButtons dashboard={dashboard} name={name} />}
      {object.kind === 'Pod' && !isDeleted && (
        <LazyFaultForm
          dashboard={dashboard}
          victim="pod"
          target={`pod/${object.metadata.namespace}/${object.metadata.name}`}
        />
      )}
      {object.kind === 'Service' && !isDeleted && canBeFlooded(object) && (
        <LazyFaultForm dashboard={dashboard} victim="service" target={serviceTargetOf(object)} />
      )}
      {draft.isOpen.value && <ObjectEditor draft={draft} title={`${object.kind} ${object.metadata.name}`} />}
    </>
  )
}

/** The button asks for confirmation, because a deletion in a live cluster cannot be undone. */
function DeleteButton({ remove }: { readonly remove: () => void }) {
  const isConfirming = useSignal(false)
  return (
    <button
      type="button"
      class="harm"
      onBlur={() => {
        isConfirming.value = false
      }}
      onClick={() => {
        if (isConfirming.value) remove()
        isConfirming.value = !isConfirming.value
      }}
    >
      {isConfirming.value ? 'Yes, delete it' : 'Delete'}
    </button>
  )
}

// Fields, conditions, events and history --------------------------------------------------------------

function SummaryFields({
  dashboard,
  objects,
  object
}: {
  readonly dashboard: DashboardState
  readonly objects: ObjectIndex
  readonly object: TracedObject
}) {
  const item = objects.items.find(found => found.object === object)
  const owner = item?.owner
  const traits = detailFieldsOf(object)
  return (
    <dl class="traits">
      {owner !== undefined && (
        <>
          <dt>Owner</dt>
          <dd>
            <Link dashboard={dashboard} name={owner.key} text={`${owner.object.kind} ${owner.object.metadata.name}`} />
          </dd>
        </>
      )}
      {traits.map(({ name, text, key }) => (
        <>
          <dt>{name}</dt>
          <dd>
            {key !== undefined && objects.get(key) !== undefined ? (
              <Link dashboard={dashboard} name={key} text={text} />
            ) : (
              text
            )}
          </dd>
        </>
      ))}
    </dl>
  )
}

const Link = ({
  dashboard,
  name,
  text
}: {
  readonly dashboard: DashboardState
  readonly name: string
  readonly text: string
}) => (
  <button type="button" class="link" onClick={() => dashboard.select('object', name)}>
    {text}
  </button>
)

function Conditions({
  dashboard,
  object,
  us
}: {
  readonly dashboard: DashboardState
  readonly object: TracedObject
  readonly us: number
}) {
  const conditions = conditionsOf(object, dashboard.history.time, us)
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
              {[text.replace(/\.$/, ''), sinceUs !== undefined && `for ${formatDurationUs(sinceUs)}`]
                .filter(Boolean)
                .join(', ')}
            </span>
          </li>
        ))}
      </ul>
    </>
  )
}

const eventsMax = 30

function Events({ dashboard, objects, object, us }: Omit<DetailsProps, 'name'> & { readonly object: TracedObject }) {
  const events = objects.eventsOf(object)
  return (
    <>
      <h3>Events</h3>
      {events.length === 0 && <p class="soft">No recent events.</p>}
      <ul class="plain lines">
        {events
          .slice(0, eventsMax)
          .map(
            ({
              metadata,
              type,
              reason,
              message,
              note,
              series,
              count = series?.count ?? 1,
              lastTimestamp,
              eventTime
            }) => {
              const lastSeen = series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? metadata.creationTimestamp
              const sinceUs = agoUs(lastSeen, dashboard.history.time, us)
              return (
                <li key={metadata.name}>
                  <span class={type === 'Warning' ? 'bad' : ''}>{reason}</span>
                  <span class="soft">
                    {message ?? note}
                    {count > 1 && ` (${count} times)`}
                    {sinceUs !== undefined && `, ${formatDurationUs(sinceUs)} ago`}
                  </span>
                </li>
              )
            }
          )}
        {events.length > eventsMax && <li class="soft">and {events.length - eventsMax} more</li>}
      </ul>
    </>
  )
}

const differencesMax = 8

function History({ dashboard, name, us }: Omit<DetailsProps, 'objects'>) {
  const { history } = dashboard
  const versions = history.objectVersions(name)
  const last = versions.findLastIndex(({ atUs }) => atUs <= us)
  const changes = useMemo(
    () => changeHistoryOf(history, name, us),
    [versions[0], versions[last], history.sinceUs, history.causes.records.length]
  )
  return (
    <>
      <h3>History</h3>
      <ol class="plain lines history">
        {changes.map(({ atUs, revision, what, differences }) => (
          <li key={`${atUs} ${revision}`}>
            {atUs === undefined ? (
              <span class="soft">{beforeRecording}</span>
            ) : (
              <button type="button" class="link number" onClick={() => dashboard.seekTo(atUs)}>
                {formatDisplayTime(atUs)}
              </button>
            )}
            <span>
              {(what !== 'changed' || differences.length === 0) && what}
              {differences.slice(0, differencesMax).map(({ path, before, after }) => (
                <span key={path} class="difference">
                  <code>{path}</code> {before !== '' && <del>{before}</del>}{' '}
                  {after === '' ? 'removed' : <ins>{after}</ins>}
                </span>
              ))}
              {differences.length > differencesMax && (
                <span class="soft">and {differences.length - differencesMax} more</span>
              )}
            </span>
          </li>
        ))}
      </ol>
    </>
  )
}
