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
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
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
    const faults = new Faults()
    faults.within('series', event.series, checkSeries)
    if (event.eventTime === undefined) faults.required('eventTime')
    if (event.type !== 'Normal' && event.type !== 'Warning') faults.invalid('type', '', `has invalid value: ${event.type ?? ''}`)
    if (event.deprecatedCount) faults.invalid('count', '', 'needs to be unset')
    const { component, host } = event.deprecatedSource ?? {}
    if (component || host) faults.invalid('source', '', 'needs to be unset')
    if (event.deprecatedFirstTimestamp !== undefined) faults.invalid('firstTimestamp', '', 'needs to be unset')
    if (event.deprecatedLastTimestamp !== undefined) faults.invalid('lastTimestamp', '', 'needs to be unset')
    return faults.errors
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
  return { ...renamed<Event>(event, coreNames), apiVersion: 'v1', involvedObject: event.regarding ?? {} }
}

/** Converts a stored event to events.k8s.io/v1. The result shares nested objects with the input. */
export function toEventsEvent({ reportingComponent, reportingInstance, ...rest }: Event): EventsEvent {
  // core/v1 serializes these two fields even if they are empty, but this API omits them.
  const event = { ...rest, ...(reportingComponent && { reportingComponent }), ...(reportingInstance && { reportingInstance }) }
  return { ...renamed<EventsEvent>(event, eventsNames), apiVersion: 'events.k8s.io/v1' }
}

function renamed<T>(event: object, names: Readonly<Record<string, string>>): T {
  return Object.fromEntries(Object.entries(event).map(([name, value]) => [Object.hasOwn(names, name) ? names[name] : name, value])) as T
}

function checkSeries(faults: Faults, { count = 0, lastObservedTime }: EventSeries): void {
  if (count < 2) faults.invalid('count', '', 'should be at least 2')
  faults.needs('lastObservedTime', lastObservedTime)
}

const fixedFields = [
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

/** This API lets only the series and the metadata change. Errors name the fields as the core group does (ValidateEventUpdate). */
function validateChange(event: Event, old: Event): readonly FieldError[] {
  const faults = new Faults()
  if (!semanticEqual(event.series, old.series)) faults.within('series', event.series, checkSeries)
  for (const name of fixedFields) {
    checkImmutable(faults, name === 'reportingComponent' ? 'reportingController' : name, event[name] || undefined, old[name] || undefined)
  }
  return faults.errors
}
