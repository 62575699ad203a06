// Describes what an actor is doing in short lines, for `kubectl describe actor` and the dashboard's inspector.
//
// A cache is behind only by the changes that it selects, so one of an idle kind is up to date at any old revision.

import type { ActorInspection, CacheInspection } from '../../runtime/actor/index.js'
import { firstLines, formatCount, formatDuration } from '../../runtime/std/index.js'

/** A field is absent if it has nothing to show. */
export interface ActorActivity {
  readonly apiServer?: string
  readonly caches?: readonly string[]
  readonly queuedKeys?: readonly string[]
  readonly timers?: readonly string[]
}

/** The objects that a cache holds, and the revision that it has reached. */
export interface CacheQuery {
  readonly kind: string
  readonly group: string
  /** This is empty for all namespaces. */
  readonly namespace: string
  readonly labelSelector: string
  readonly fieldSelector: string
  readonly revision: number
}

/** Counts the selected objects that changed after the query's revision. Returns undefined if that is unknown. */
type MissedChangeCounter = (query: CacheQuery) => number | undefined

const cachesMax = 12
const timersMax = 5
const errorCharsMax = 200
/** An inspection joins both selectors, so the terms of the field selector are recognized by their keys. */
const fieldTermPattern = /^(metadata|spec|status)\.[\w.]+(=|!=)/

export function describeActivity(inspection: ActorInspection, countMissed: MissedChangeCounter): ActorActivity {
  const apiServer = inspection.apiservers.join(', ')
  const caches = cacheLines(inspection, countMissed)
  const queuedKeys = inspection.queues.flatMap(queueLines)
  const timers = inspection.timers.flatMap(timerLines).slice(0, timersMax)
  return {
    ...(apiServer !== '' && { apiServer }),
    ...(caches.length > 0 && { caches }),
    ...(queuedKeys.length > 0 && { queuedKeys }),
    ...(timers.length > 0 && { timers })
  }
}

const upToDate = 'up to date'

/** The caches that are not up to date come first, so that a shortened list includes them. */
function cacheLines({ caches, apiservers }: ActorInspection, countMissed: MissedChangeCounter): readonly string[] {
  const lines = caches.map(cache => {
    const scope = [cache.namespace && `in ${cache.namespace}`, cache.selector].filter(Boolean).join(', ')
    const name = scope === '' ? cache.kind : `${cache.kind} (${scope})`
    const lag = describeLag(cache, countMissed)
    const server =
      cache.apiserver === undefined || apiservers.includes(cache.apiserver) ? '' : `, from ${cache.apiserver}`
    const error = cache.error === undefined ? '' : `; ${cache.error.slice(0, errorCharsMax)}`
    return {
      text: `${name}: ${formatCount(cache.objects, 'object')}, ${lag}${server}${error}`,
      isHealthy: lag === upToDate && error === ''
    }
  })
  const sorted = lines.sort((a, b) => Number(a.isHealthy) - Number(b.isHealthy))
  const hint = sorted[cachesMax]?.isHealthy === true ? `, all ${upToDate}` : ''
  return firstLines(
    sorted.map(({ text }) => text),
    cachesMax,
    hint
  )
}

function describeLag(cache: CacheInspection, countMissed: MissedChangeCounter): string {
  if (cache.revision === 0) return 'not listed yet'
  const missed = countMissed(queryOf(cache))
  if (missed === undefined) return `at revision ${cache.revision}, lag unknown`
  return missed === 0 ? upToDate : `${formatCount(missed, 'change')} behind`
}

function queryOf({ kind: kindAndGroup, namespace = '', selector, revision }: CacheInspection): CacheQuery {
  const [kind = '', ...groupParts] = kindAndGroup.split('.')
  const terms = selector.split(',').filter(term => term !== '')
  return {
    kind,
    group: groupParts.join('.'),
    namespace,
    labelSelector: terms.filter(term => !fieldTermPattern.test(term)).join(','),
    fieldSelector: terms.filter(term => fieldTermPattern.test(term)).join(','),
    revision
  }
}

function queueLines({
  processing,
  queued,
  queuedCount,
  delayed,
  delayedCount
}: ActorInspection['queues'][number]): string[] {
  const rest = (count: number, state: string): string[] => (count > 0 ? [`and ${count} more ${state}`] : [])
  return [
    ...processing.map(key => `${key}: in progress`),
    ...queued.map(key => `${key}: waiting`),
    ...rest(queuedCount - queued.length, 'waiting'),
    ...delayed.map(({ key, inMs }) => `${key}: due ${formatDue(inMs)}`),
    ...rest(delayedCount - delayed.length, 'due later')
  ]
}

/**
 * The deadlines of streams and of the requests that the actor serves are left out, because it does not wait for them.
 */
function timerLines({ name, kind, clock, inMs }: ActorInspection['timers'][number]): string[] {
  if (!Number.isFinite(inMs)) return []
  const due = clock === 'cluster' ? `${formatDue(inMs)} (cluster clock)` : formatDue(inMs)
  if (kind === 'timer') return [`timer ${name} fires ${due}`]
  if (kind === 'ask' || kind === 'open') return [`a request to ${name} times out ${due}`]
  if (kind === 'rateLimit') return [`the rate limit lets a request go ${due}`]
  if (kind === 'backOff') return [`a back-off ends ${due}`]
  return kind === 'sleep' || kind === 'delay' ? [`a sleep ends ${due}`] : []
}

const formatDue = (inMs: number): string => (inMs <= 0 ? 'now' : `in ${formatDuration(inMs)}`)
