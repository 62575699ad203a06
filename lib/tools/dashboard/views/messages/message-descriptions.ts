// Classifies a message by topic and describes it in a few words. If its content was not recorded, the description uses
// only its kind and type.

import { type MessageRecord, parseRaftSummary, type RaftMessageSummary } from '../../../../runtime/trace/index.js'
import { isClientPort } from '../shorten-actor-names.js'
import { apiCallOf, keyOfCall } from './parse-api-request.js'

/**
 * Each topic has the same colour in all views. 'loss' covers stop requests, monitoring, and notifications that an actor
 * is gone.
 */
export type MessageTopic = 'vote' | 'log' | 'request' | 'watch' | 'loss'

export const topics: readonly MessageTopic[] = ['vote', 'log', 'request', 'watch', 'loss']

const streamKinds = new Set(['open', 'opened', 'items', 'end', 'credit'])
/** The message types of a streamed HTTPS response. */
const streamTypes = new Set(['begin', 'write', 'end'])
const lossKinds = new Set(['down', 'lost', 'stop', 'monitor', 'demonitor'])

/** The text is checked as well as the type, because a user's actors may use the same message types as ours. */
export const isRaft = ({ type, text }: MessageRecord): boolean => type === 'raft' && /^$|^\w+ term \d/.test(text)
export const isResponse = ({ type, to }: MessageRecord): boolean => type === 'respond' && isClientPort(to)

export function topicOf(message: MessageRecord): MessageTopic {
  const { kind, type, text, to } = message
  if (isRaft(message)) return /vote|timeoutNow/i.test(text) ? 'vote' : 'log'
  if (streamKinds.has(kind) || (streamTypes.has(type) && isClientPort(to))) return 'watch'
  return lossKinds.has(kind) ? 'loss' : 'request'
}

/** Returns a phrase to follow the sender's name, such as "asks for a vote in term 2". */
export function describeMessage(message: MessageRecord): string {
  const { kind, type, text } = message
  const call = apiCallOf(message)
  if (call !== undefined)
    return `asks to ${call.verb} ${keyOfCall(call)}${call.subresource === '' ? '' : `/${call.subresource}`}`
  if (isRaft(message)) return describeRaftText(text)
  if (isResponse(message)) return `responds${detailSuffix(text)}`
  switch (kind) {
    case 'ask':
      return describeRequest(type, text)
    case 'open':
      return `opens ${type === 'watch' ? 'a watch' : type}${detailSuffix(text)}`
    case 'opened':
      return 'accepts the stream'
    case 'answer':
      return `responds${detailSuffix(text)}`
    case 'failure':
      return `rejects the request${detailSuffix(text.replace(/^code ([^,]*), definite (true|false), detail /, '$1, '))}`
    case 'items':
      return `sends changes${detailSuffix(text)}`
    case 'end':
      return 'ends the stream'
    case 'credit':
      return 'is ready for more items'
    case 'cancel':
      return 'cancels the request'
    case 'down':
    case 'lost':
      return `is gone${detailSuffix(text)}`
    case 'stop':
      return `tells it to stop${detailSuffix(text)}`
    default:
      return `sends ${type === '' ? kind : type}${detailSuffix(text)}`
  }
}

const detailSuffix = (text: string): string => (text === '' ? '' : `: ${text}`)
const storedKey = /key \/registry\/([^\s,]+)/
const operation = /^(put|delete)[a-zA-Z]* \/registry\/(\S+)$/

/** Returns the key of the object that a store transaction writes, or '' for other messages. */
export const writtenKeyOf = ({ text }: MessageRecord): string => operation.exec(text)?.[2] ?? ''

function describeRequest(type: string, text: string): string {
  const write = operation.exec(text)
  if (write !== null) return `asks to ${write[1] === 'put' ? 'write' : 'delete'} ${write[2]}`
  const key = storedKey.exec(text)?.[1]
  if (type === 'range' && key !== undefined) return `asks to read ${key}`
  return `requests ${type}${detailSuffix(text)}`
}

function describeRaftText(text: string): string {
  const descriptions = parseRaftSummary(text).map(describeRaftMessage)
  return descriptions.length === 0 ? 'sends a Raft message' : descriptions.join('; ')
}

function describeRaftMessage(message: RaftMessageSummary): string {
  const { type, term, fields } = message
  switch (type) {
    case 'preVote':
      return `asks for a pre-vote for term ${term}: its log ends at entry ${fields.lastIndex}`
    case 'vote':
      return `asks for a vote in term ${term}: its log ends at entry ${fields.lastIndex}`
    case 'preVoteResponse':
      return fields.granted === true
        ? `grants a pre-vote for term ${term}`
        : `rejects the pre-vote: the term is ${term}`
    case 'voteResponse':
      return fields.granted === true ? `grants its vote in term ${term}` : `denies its vote in term ${term}`
    case 'append':
      return fields.entries === 0
        ? `reports that the log is committed up to ${fields.commit}`
        : `sends ${fields.entries === 1 ? 'entry' : `${fields.entries} entries from`} ${Number(fields.prevIndex) + 1} of the log`
    case 'appendResponse':
      return fields.rejected === true
        ? `is missing entries before ${Number(fields.index) + 1}`
        : `has the log up to ${fields.index}`
    case 'heartbeat':
      return `sends a heartbeat in term ${term}: the log is committed up to ${fields.commit}`
    case 'heartbeatResponse':
      return `acknowledges the heartbeat in term ${term}`
    case 'timeoutNow':
      return 'transfers leadership: the receiver must start an election now'
    case 'snapshot':
      return 'sends a snapshot instead of the log'
    default:
      return `${type}, term ${term}`
  }
}
