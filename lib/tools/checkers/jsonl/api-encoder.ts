// Encodes a history of the Kubernetes API as JSON lines: the header, the operations in request order, each client's
// watches, and the store's changes if they were read. docs/reference/checking.md describes the format.

import type { ApiEvent, ApiHistory, ApiOperation, ApiOutcome, ApiState, ApiWatch } from '../api/history.js'
import { type HistoryHeader, historyFormat, historyVersion } from './encoder.js'

/** Yields the lines of a history, without line terminators. */
export function* encodeApiHistory(history: ApiHistory, header: HistoryHeader = {}): Generator<string> {
  const { operations, sessions, written, lived, store } = history
  const stored = store === undefined ? {} : { stored: [...store.resources] }
  yield JSON.stringify({
    format: historyFormat,
    version: historyVersion,
    kind: 'api',
    ...header,
    written,
    lived,
    ...stored
  })
  for (const operation of operations) yield JSON.stringify(operationLine(operation))
  let nextWatchId = 0
  for (const [id, { client, prefix, selector, known, revision, watches: sessionWatches }] of sessions.entries()) {
    yield JSON.stringify({ op: 'session', id, client, prefix, selector, revision, known: known.map(encodeState) })
    for (const watch of sessionWatches) yield* watchLines(watch, id, nextWatchId++)
  }
  for (const { key, revision, state } of store?.changes ?? [])
    yield JSON.stringify({ op: 'stored', key, revision, ...(state === undefined ? {} : { state: encodeState(state) }) })
}

function operationLine({ verb, invokedUs, returnedUs, outcome, id, client, key, ...parameters }: ApiOperation): object {
  const until = returnedUs === Number.POSITIVE_INFINITY ? null : returnedUs
  return {
    op: verb,
    id,
    client,
    key,
    from: invokedUs,
    until,
    ...parameters,
    ...(outcome === undefined ? {} : encodeOutcome(outcome))
  }
}

function encodeOutcome(outcome: ApiOutcome): object {
  switch (outcome.kind) {
    case 'failed': {
      const { code, reason, definite } = outcome
      return { failure: { code, reason, definite } }
    }
    case 'list':
      return { answer: { ...outcome, states: outcome.states.map(encodeState) } }
    case 'object':
      return { answer: { ...outcome, state: encodeState(outcome.state) } }
    default:
      return { answer: outcome }
  }
}

/** Fields that have their default value are omitted. */
function encodeState({ key, uid, revision, content, ...rest }: ApiState): object {
  const { generation, desired, besides, labels, created, deleting, mark, tally } = rest
  return {
    key,
    uid,
    revision,
    content,
    ...(generation === 0 ? {} : { generation }),
    ...(desired === '' ? {} : { desired }),
    ...(besides === '' ? {} : { besides }),
    ...(Object.keys(labels).length === 0 ? {} : { labels }),
    ...(created === '' ? {} : { created }),
    ...(deleting ? { deleting } : {}),
    ...(mark === '' ? {} : { mark }),
    ...(tally === undefined ? {} : { tally })
  }
}

function* watchLines({ from, openedUs, events, ended }: ApiWatch, session: number, id: number): Generator<string> {
  yield JSON.stringify({ op: 'watch', id, session, from: openedUs, revision: from })
  for (const event of events) yield JSON.stringify({ op: 'event', id, ...encodeEvent(event) })
  if (ended !== undefined) yield JSON.stringify({ op: 'ended', id, reason: ended })
}

const encodeEvent = (event: ApiEvent): object =>
  event.type === 'BOOKMARK'
    ? { at: event.atUs, type: event.type, revision: event.revision }
    : { at: event.atUs, type: event.type, state: encodeState(event.state) }
