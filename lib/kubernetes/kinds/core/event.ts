// Defines the Event kind, which reports that something happened to an object. Events are kept for one hour.
//
// core/v1 and events.k8s.io/v1 serve the same objects, which are stored as core/v1.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  column,
  type FieldError,
  nameColumn,
  type ObjectReference,
  qualifiedNameFaults,
  type TableCell,
  type TableColumn,
  wideColumn
} from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'

export interface Event extends ApiObject {
  action?: string
  count?: number
  eventTime?: string // A timestamp with microsecond precision.
  firstTimestamp?: string
  involvedObject: ObjectReference
  lastTimestamp?: string
  message?: string
  reason?: string
  related?: ObjectReference
  reportingComponent?: string
  reportingInstance?: string
  series?: EventSeries
  source?: EventSource
  type?: string // Normal, Warning
}

export interface EventSeries {
  count?: number
  lastObservedTime?: string
}

export interface EventSource {
  component?: string
  host?: string
}

export const eventTtlSeconds = 3600

export const eventKind: Kind<Event> = defineKind<Event>({
  ...names.events,
  nameFaults: () => [],
  anyFinalizer: true,
  allowCreateOnUpdate: true,
  ownsNothing: true,
  ttlSeconds: eventTtlSeconds,
  defaults: event => {
    event.involvedObject ??= {}
    event.source ??= {}
  },
  validate: event => validateEvent(event),
  selectableFields: [
    'involvedObject.kind',
    'involvedObject.namespace',
    'involvedObject.name',
    'involvedObject.uid',
    'involvedObject.apiVersion',
    'involvedObject.resourceVersion',
    'involvedObject.fieldPath',
    'reason',
    'reportingComponent',
    'source',
    'type'
  ],
  fields: eventFields,
  columns: eventColumns(),
  cells: eventCells
})

function eventFields(event: Event): Record<string, string> {
  const about = event.involvedObject
  return {
    'involvedObject.kind': about.kind ?? '',
    'involvedObject.namespace': about.namespace ?? '',
    'involvedObject.name': about.name ?? '',
    'involvedObject.uid': about.uid ?? '',
    'involvedObject.apiVersion': about.apiVersion ?? '',
    'involvedObject.resourceVersion': about.resourceVersion ?? '',
    'involvedObject.fieldPath': about.fieldPath ?? '',
    reason: event.reason ?? '',
    reportingComponent: event.reportingComponent ?? '',
    source: event.source?.component || event.reportingComponent || '',
    type: event.type ?? ''
  }
}

export function eventColumns(): TableColumn[] {
  return [
    column('Last Seen', 'The time of the most recent occurrence.'),
    column('Type', 'Normal or Warning.'),
    column('Reason', 'Why it happened, in one word.'),
    column('Object', 'What it happened to.'),
    wideColumn('Subobject', 'The part of the object it happened to.'),
    wideColumn('Source', 'Who tells it.'),
    column('Message', 'What happened.'),
    wideColumn('First Seen', 'The time of the first occurrence.'),
    wideColumn('Count', 'How often it happened.'),
    { ...nameColumn, priority: 1 }
  ]
}

export function eventCells(event: Event, nowMs: number): TableCell[] {
  const about = event.involvedObject
  const firstSeen = age(event.firstTimestamp ?? event.eventTime, nowMs)
  const last = event.series?.lastObservedTime ?? event.lastTimestamp
  const lastSeen = last === undefined ? firstSeen : age(last, nowMs)
  const count = event.series !== undefined ? (event.series.count ?? 0) : event.count || 1
  const kind = (about.kind ?? '').toLowerCase()
  return [
    lastSeen,
    event.type ?? '',
    event.reason ?? '',
    about.name ? `${kind}/${about.name}` : kind,
    about.fieldPath ?? '',
    sourceText(event),
    (event.message ?? '').trim(),
    firstSeen,
    count,
    event.metadata.name ?? ''
  ]
}

function sourceText(event: Event): string {
  const component = event.source?.component || event.reportingComponent || ''
  const host = event.source?.host || event.reportingInstance || ''
  return host === '' ? component : `${component}, ${host}`
}

/**
 * As in upstream, events without an `eventTime` are checked loosely. `teller` is the name of the reporting component's
 * field in the API version used.
 */
export function validateEvent(event: Event, teller = 'reportingComponent'): readonly FieldError[] {
  const faults = new Faults()
  const about = event.involvedObject.namespace ?? ''
  const where = event.metadata.namespace ?? ''
  const isNew = event.eventTime !== undefined
  // Events about cluster-scoped objects belong in the namespace `default`. The newer API also allows `kube-system`.
  if (about === '' ? !['default', isNew ? 'kube-system' : ''].includes(where) : !isNew && about !== where) {
    faults.invalid('involvedObject.namespace', about, 'does not match event.namespace')
  }
  if (event.eventTime === undefined) return faults.errors
  faults.needs(teller, event.reportingComponent)
  faults.match(teller, event.reportingComponent ?? '', qualifiedNameFaults)
  checkText(faults, 'reportingInstance', event.reportingInstance)
  checkText(faults, 'action', event.action)
  checkText(faults, 'reason', event.reason)
  if ((event.message ?? '').length > noteLengthMax) faults.invalid('message', '', `can have at most ${noteLengthMax} characters`)
  return faults.errors
}

const textLengthMax = 128 // Applies to the reporting instance, the action and the reason.
const noteLengthMax = 1024

function checkText(faults: Faults, name: string, text: string | undefined): void {
  if (!text) faults.required(name)
  else if (text.length > textLengthMax) faults.invalid(name, '', `can have at most ${textLengthMax} characters`)
}
