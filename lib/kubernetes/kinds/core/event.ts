// Defines the Event kind, which reports that something happened to an object. By default, events are kept for one hour.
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
  qualifiedNameErrors,
  type TableCell,
  type TableColumn,
  wideColumn
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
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
  validateName: () => [],
  allowsUnqualifiedFinalizers: true,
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
  const involved = event.involvedObject
  return {
    'involvedObject.kind': involved.kind ?? '',
    'involvedObject.namespace': involved.namespace ?? '',
    'involvedObject.name': involved.name ?? '',
    'involvedObject.uid': involved.uid ?? '',
    'involvedObject.apiVersion': involved.apiVersion ?? '',
    'involvedObject.resourceVersion': involved.resourceVersion ?? '',
    'involvedObject.fieldPath': involved.fieldPath ?? '',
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
  const involved = event.involvedObject
  const firstSeen = age(event.firstTimestamp ?? event.eventTime, nowMs)
  const last = event.series?.lastObservedTime ?? event.lastTimestamp
  const lastSeen = last === undefined ? firstSeen : age(last, nowMs)
  const count = event.series !== undefined ? (event.series.count ?? 0) : event.count || 1
  const kind = (involved.kind ?? '').toLowerCase()
  return [
    lastSeen,
    event.type ?? '',
    event.reason ?? '',
    involved.name ? `${kind}/${involved.name}` : kind,
    involved.fieldPath ?? '',
    formatSource(event),
    (event.message ?? '').trim(),
    firstSeen,
    count,
    event.metadata.name ?? ''
  ]
}

function formatSource(event: Event): string {
  const component = event.source?.component || event.reportingComponent || ''
  const host = event.source?.host || event.reportingInstance || ''
  return host === '' ? component : `${component}, ${host}`
}

/**
 * As in upstream, events without an `eventTime` are checked loosely. `reporterField` is the name of the reporting
 * component's field in the API version used.
 */
export function validateEvent(event: Event, reporterField = 'reportingComponent'): readonly FieldError[] {
  const validator = new FieldValidator()
  const involvedNamespace = event.involvedObject.namespace ?? ''
  const eventNamespace = event.metadata.namespace ?? ''
  const usesNewApi = event.eventTime !== undefined
  // Events about cluster-scoped objects belong in the namespace `default`. An event with an `eventTime` may also be in
  // `kube-system`.
  if (
    involvedNamespace === ''
      ? !['default', usesNewApi ? 'kube-system' : ''].includes(eventNamespace)
      : !usesNewApi && involvedNamespace !== eventNamespace
  ) {
    validator.invalid('involvedObject.namespace', involvedNamespace, 'does not match event.namespace')
  }
  if (event.eventTime === undefined) return validator.errors
  validator.requireNonEmpty(reporterField, event.reportingComponent)
  validator.match(reporterField, event.reportingComponent ?? '', qualifiedNameErrors)
  checkText(validator, 'reportingInstance', event.reportingInstance)
  checkText(validator, 'action', event.action)
  checkText(validator, 'reason', event.reason)
  if ((event.message ?? '').length > noteLengthMax)
    validator.invalid('message', '', `can have at most ${noteLengthMax} characters`)
  return validator.errors
}

const textLengthMax = 128 // Applies to the reporting instance, the action and the reason.
const noteLengthMax = 1024

function checkText(validator: FieldValidator, name: string, text: string | undefined): void {
  if (!text) validator.required(name)
  else if (text.length > textLengthMax) validator.invalid(name, '', `can have at most ${textLengthMax} characters`)
}
