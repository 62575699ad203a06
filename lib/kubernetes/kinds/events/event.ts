// Serves events.k8s.io/v1 Event as a view of the events that are stored as core/v1.

import { names } from '../../names/index.js'
import { type ApiObject, type FieldError, type ObjectReference, semanticEqual } from '../../object/index.js'
import {
  type Event,
  type EventSeries,
  type EventSource,
  eventCells,
  eventColumns,
  eventKind,
  eventTtlSeconds,
  validateEvent
} from '../core/event.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'

/** An Event in the events.k8s.io/v1 API. */
export interface EventsEvent extends ApiObject {
  action?: string
  deprecatedCount?: number
  deprecatedFirstTimestamp?: string
  deprecatedLastTimestamp?: string
  deprecatedSource?: EventSource
  eventTime?: string
  note?: string
  reason?: string
  regarding?: ObjectReference
  related?: ObjectReference
  reportingController?: string
  reportingInstance?: string
  series?: EventSeries
  type?: string
}

const regardingFields = ['kind', 'namespace', 'name', 'uid', 'apiVersion', 'resourceVersion', 'fieldPath'] as const

export const eventsEventKind: Kind<EventsEvent> = defineKind<EventsEvent>({
  ...names.eventsEvents,
  viewOf: { kind: eventKind, toStored: toCoreEvent, fromStored: object => toEventsEvent(object as Event) },
  ownsNothing: true,
  allowCreateOnUpdate: true,
  ttlSeconds: eventTtlSeconds,
  defaults: event => {
    event.regarding ??= {}
    event.deprecatedSource ??= {}
  },
  validate: event => validateEvent(toCoreEvent(event), 'reportingController'),
  validateUpdate: (event, old) => validateChange(toCoreEvent(event), toCoreEvent(old)),
  // These checks are stricter than those of core/v1 (upstream's `ValidateEventCreate`).
  validateNew: event => {
    const validator = new FieldValidator()
    validator.within('series', event.series, checkSeries)
    if (event.eventTime === undefined) validator.required('eventTime')
    if (event.type !== 'Normal' && event.type !== 'Warning')
      validator.invalid('type', '', `has invalid value: ${event.type ?? ''}`)
    if (event.deprecatedCount) validator.invalid('count', '', 'needs to be unset')
    const { component, host } = event.deprecatedSource ?? {}
    if (component || host) validator.invalid('source', '', 'needs to be unset')
    if (event.deprecatedFirstTimestamp !== undefined) validator.invalid('firstTimestamp', '', 'needs to be unset')
    if (event.deprecatedLastTimestamp !== undefined) validator.invalid('lastTimestamp', '', 'needs to be unset')
    return validator.errors
  },
  selectableFields: [...regardingFields.map(name => `regarding.${name}`), 'reason', 'reportingController', 'type'],
  fields: event => ({
    ...Object.fromEntries(regardingFields.map(name => [`regarding.${name}`, event.regarding?.[name] ?? ''])),
    reason: event.reason ?? '',
    reportingController: event.reportingController ?? '',
    type: event.type ?? ''
  }),
  columns: eventColumns(),
  cells: (event, nowMs) => eventCells(toCoreEvent(event), nowMs)
})

// Maps the field names of events.k8s.io/v1 to those of core/v1. All other fields have the same name in both.
const coreNames: Readonly<Record<string, string>> = {
  regarding: 'involvedObject',
  note: 'message',
  reportingController: 'reportingComponent',
  deprecatedSource: 'source',
  deprecatedFirstTimestamp: 'firstTimestamp',
  deprecatedLastTimestamp: 'lastTimestamp',
  deprecatedCount: 'count'
}
const eventsNames = Object.fromEntries(Object.entries(coreNames).map(([events, core]) => [core, events]))

/** Converts an event to the stored form. The result shares nested objects with the input. */
export function toCoreEvent(event: EventsEvent): Event {
  return { ...renameFields<Event>(event, coreNames), apiVersion: 'v1', involvedObject: event.regarding ?? {} }
}

/** Converts a stored event to events.k8s.io/v1. The result shares nested objects with the input. */
export function toEventsEvent({ reportingComponent, reportingInstance, ...rest }: Event): EventsEvent {
  // core/v1 serializes these two fields even if they are empty, but this API omits them.
  const event = {
    ...rest,
    ...(reportingComponent && { reportingComponent }),
    ...(reportingInstance && { reportingInstance })
  }
  return { ...renameFields<EventsEvent>(event, eventsNames), apiVersion: 'events.k8s.io/v1' }
}

function renameFields<T>(event: object, names: Readonly<Record<string, string>>): T {
  return Object.fromEntries(
    Object.entries(event).map(([name, value]) => [Object.hasOwn(names, name) ? names[name] : name, value])
  ) as T
}

function checkSeries(validator: FieldValidator, { count = 0, lastObservedTime }: EventSeries): void {
  if (count < 2) validator.invalid('count', '', 'should be at least 2')
  validator.requireNonEmpty('lastObservedTime', lastObservedTime)
}

const immutableFields = [
  'involvedObject',
  'reason',
  'message',
  'source',
  'firstTimestamp',
  'lastTimestamp',
  'count',
  'type',
  'eventTime',
  'action',
  'related',
  'reportingComponent',
  'reportingInstance'
] as const

/**
 * This API lets only the series and the metadata change. Errors name the fields as the core group does
 * (ValidateEventUpdate).
 */
function validateChange(event: Event, old: Event): readonly FieldError[] {
  const validator = new FieldValidator()
  if (!semanticEqual(event.series, old.series)) validator.within('series', event.series, checkSeries)
  for (const name of immutableFields) {
    checkImmutable(
      validator,
      name === 'reportingComponent' ? 'reportingController' : name,
      event[name] || undefined,
      old[name] || undefined
    )
  }
  return validator.errors
}
