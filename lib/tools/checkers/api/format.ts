// Formats API operations, states and events as short lines for violation reports.

import { formatTimeUs } from '../format-store-operations.js'
import type { ApiEvent, ApiOperation, ApiOutcome, ApiState, ApiWatchSession } from './history.js'
import type { ObjectVersion } from './version-index.js'

const uidLength = 8

export function describeApiOperation(operation: ApiOperation): string {
  const {
    client,
    verb,
    key,
    invokedUs,
    returnedUs,
    sentRevision,
    sentUid,
    version,
    exact,
    limit,
    firstPage,
    mark,
    selector
  } = operation
  const parameters = [
    ...(sentRevision === undefined ? [] : [`if at ${sentRevision}`]),
    ...(sentUid === undefined ? [] : [`if ${sentUid.slice(0, uidLength)}`]),
    ...(version === undefined || version === '' ? [] : [`${exact === true ? 'exactly' : 'from'} ${version}`]),
    ...(selector === undefined ? [] : [`where ${selectorText(selector)}`]),
    ...(limit === undefined || limit === 0 ? [] : [`limit ${limit}`]),
    ...(firstPage === undefined ? [] : [`after ${firstPage}`]),
    ...(mark === undefined || mark === '' ? [] : [`mark ${mark}`])
  ]
  const times = `[${formatTimeUs(invokedUs)}, ${formatTimeUs(returnedUs)}]`
  return [
    `${operation.id} ${client} ${times} ${verb} ${key}`,
    ...parameters,
    '=',
    describeOutcome(operation.outcome)
  ].join(' ')
}

function describeOutcome(outcome: ApiOutcome | undefined): string {
  if (outcome === undefined) return 'no response'
  switch (outcome.kind) {
    case 'object':
      return describeState(outcome.state)
    case 'list':
      return `${outcome.states.length} objects at ${outcome.revision}${outcome.more ? ', and more' : ''}`
    case 'gone':
    case 'marked':
      return `${outcome.kind} ${outcome.uid.slice(0, uidLength)}`
    case 'failed':
      return `${outcome.definite ? 'rejected' : 'in doubt'}: ${outcome.code} ${outcome.reason}`
  }
}

export function describeState({ key, revision, uid, generation, mark, tally, deleting }: ApiState): string {
  const details = [
    ...(generation === 0 ? [] : [`generation ${generation}`]),
    ...(mark === '' ? [] : [`mark ${mark}`]),
    ...(tally === undefined ? [] : [`tally ${tally}`]),
    ...(deleting ? ['deleting'] : [])
  ]
  return `${key} at ${revision} (${[uid.slice(0, uidLength), ...details].join(', ')})`
}

export const describeVersion = ({ key, revision, state, seen }: ObjectVersion): string =>
  `${state === undefined ? `${key} gone at ${revision}` : describeState(state)}, seen by ${seen}`

export const describeEvent = (event: ApiEvent): string =>
  event.type === 'BOOKMARK'
    ? `BOOKMARK ${event.revision} at ${formatTimeUs(event.atUs)}`
    : `${event.type} ${describeState(event.state)} at ${formatTimeUs(event.atUs)}`

export const describeSession = ({ client, prefix, selector, revision }: ApiWatchSession): string =>
  `${client} watches ${prefix}${selector === undefined ? '' : ` where ${selectorText(selector)}`} from ${revision} on`

const selectorText = (selector: Readonly<Record<string, string>>): string =>
  Object.entries(selector)
    .map(([name, value]) => `${name}=${value}`)
    .join(',')
