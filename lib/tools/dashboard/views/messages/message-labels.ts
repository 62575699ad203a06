// The short labels on message arrows. `message-descriptions.ts` has the longer descriptions.

import { formatCount } from '../../../../runtime/std/index.js'
import { type MessageRecord, parseRaftSummary, type RaftMessageSummary } from '../../../../runtime/trace/index.js'
import { isRaft, isResponse, writtenKeyOf } from './message-descriptions.js'
import { apiCallOf } from './parse-api-request.js'

const lengthMax = 34

/**
 * Returns the possible labels, from the most informative to the shortest. An unknown message is labelled with its type
 * and text.
 */
export function messageLabelsOf(message: MessageRecord, cause?: MessageRecord): readonly string[] {
  const names = candidateLabels(message, cause).filter(name => name !== '')
  const fitting = names.filter(name => name.length <= lengthMax)
  return [...new Set(fitting.length > 0 ? fitting : names.slice(-1).map(name => `${name.slice(0, lengthMax - 1)}…`))]
}

const kindLabels: Readonly<Record<string, string>> = {
  open: 'watch',
  opened: 'accepted',
  credit: 'more',
  down: 'gone',
  lost: 'gone'
}

function candidateLabels(message: MessageRecord, cause: MessageRecord | undefined): readonly string[] {
  const { kind, type, text } = message
  const call = apiCallOf(message)
  if (call !== undefined) {
    const action = `${call.verb} ${call.resource}`
    return [call.subresource === '' ? action : `${action}/${call.subresource}`, action, call.verb]
  }
  if (isRaft(message)) return parseRaftSummary(text).map(raftLabels)[0] ?? ['log']
  // A count alone says nothing, so such a response is named after its request. Older traces say `3 of them`.
  const count = kind === 'answer' ? /^(\d+) (?:items?|of them)$|^none$/.exec(text) : null
  if (count !== null)
    return [`${cause?.type || 'response'}: ${formatCount(Number(count[1] ?? 0), 'item')}`, cause?.type || 'response']
  if (kind === 'answer' || isResponse(message))
    return /^status (\d+), body/.exec(text)?.slice(1) ?? [text, text.split(',')[0] ?? '', 'response']
  if (kind === 'failure') return [`rejected: ${/^code ([^,]*)/.exec(text)?.[1] ?? text}`, 'rejected']
  if (kind === 'items') return [/[A-Z]{5,} \w+/.exec(text)?.[0] ?? '', 'changes']
  if (kind !== 'ask' && kind !== 'tell') return [kindLabels[kind] ?? kind]
  if (writtenKeyOf(message) !== '') return [`write ${writtenKeyOf(message).split('/')[0]}`, 'write']
  return text === '' ? [type] : [`${type}: ${text}`, `${type}: ${text.split(',')[0]}…`, type]
}

function raftLabels({ type, term, fields }: RaftMessageSummary): readonly string[] {
  const isGranted = fields.granted === true
  switch (type) {
    case 'preVote':
      return ['would you vote for me?', 'pre-vote?']
    case 'vote':
      return [`vote for me in term ${term}?`, 'vote for me?', 'vote?']
    case 'preVoteResponse':
      return [isGranted ? 'I would' : 'I would not', isGranted ? 'yes' : 'no']
    case 'voteResponse':
      return [isGranted ? 'yes' : 'no']
    case 'append':
      if (fields.entries === 0) return [`commit ${fields.commit}`]
      return [fields.entries === 1 ? `entry ${Number(fields.prevIndex) + 1}` : `${fields.entries} entries`]
    case 'appendResponse':
      return fields.rejected === true ? ['entries missing', 'no'] : [`has ${fields.index}`]
    case 'heartbeatResponse':
      return [] // A label would add no information, and would take the space of the heartbeat's label.
    case 'timeoutNow':
      return ['take over']
    default:
      return [type]
  }
}
