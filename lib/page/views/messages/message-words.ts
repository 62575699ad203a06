// Message words: what a message is about, and what it says, in a few words. What it holds may not have been kept: then its kind says what can be said.

import { type MessageRecord, type RaftWords, readRaftText } from '../../../runtime/trace/index.js'
import { isClients } from '../short-names.js'
import { apiCallOf, keyOfCall } from './api-call.js'

/** One colour each, everywhere. `loss`: somebody is told that another is gone. */
export type Topic = 'vote' | 'log' | 'request' | 'watch' | 'loss'

export const topics: readonly Topic[] = ['vote', 'log', 'request', 'watch', 'loss']

const streamKinds = new Set(['open', 'opened', 'items', 'end', 'credit'])
/** What is written to a client over HTTPS piece by piece. */
const streamTypes = new Set(['begin', 'write', 'end'])
const lossKinds = new Set(['down', 'lost', 'stop', 'monitor', 'demonitor'])

/** A user's actors may call a message `raft` or `write` too. */
export const isRaft = ({ type, text }: MessageRecord): boolean => type === 'raft' && /^$|^\w+ term \d/.test(text)
export const isResponse = ({ type, to }: MessageRecord): boolean => type === 'respond' && isClients(to)

export function topicOf(message: MessageRecord): Topic {
  const { kind, type, text, to } = message
  if (isRaft(message)) return /vote|timeoutNow/i.test(text) ? 'vote' : 'log'
  if (streamKinds.has(kind) || (streamTypes.has(type) && isClients(to))) return 'watch'
  return lossKinds.has(kind) ? 'loss' : 'request'
}

/** What it says, behind its sender's name: `asks for a vote in term 2`. */
export function saying(message: MessageRecord): string {
  const { kind, type, text } = message
  const call = apiCallOf(message)
  if (call !== undefined) return `asks to ${call.verb} ${keyOfCall(call)}${call.part === '' ? '' : `, its ${call.part}`}`
  if (isRaft(message)) return raftSaying(text)
  if (isResponse(message)) return `answers${behind(text)}`
  switch (kind) {
    case 'ask':
      return `asks ${askedFor(type, text)}`
    case 'open':
      return `opens ${type === 'watch' ? 'a watch' : type}${behind(text)}`
    case 'opened':
      return 'accepts the stream'
    case 'answer':
      return `answers${behind(text)}`
    case 'failure':
      return `refuses${behind(text.replace(/^code ([^,]*), definite (true|false), detail /, '$1, '))}`
    case 'items':
      return `tells what changed${behind(text)}`
    case 'end':
      return 'ends the stream'
    case 'credit':
      return 'has read, and wants more'
    case 'cancel':
      return 'no longer waits'
    case 'down':
    case 'lost':
      return `is gone${behind(text)}`
    case 'stop':
      return `has it stopped${behind(text)}`
    default:
      return `says ${type === '' ? kind : type}${behind(text)}`
  }
}

const behind = (text: string): string => (text === '' ? '' : `: ${text}`)
const storedKey = /key \/registry\/([^\s,]+)/
const operation = /^(put|delete)[a-zA-Z]* \/registry\/(\S+)$/

/** The object that a transaction of the store writes, if it is one. */
export const keyWritten = ({ text }: MessageRecord): string => operation.exec(text)?.[2] ?? ''

function askedFor(type: string, text: string): string {
  const write = operation.exec(text)
  if (write !== null) return `to ${write[1] === 'put' ? 'write' : 'delete'} ${write[2]}`
  const key = storedKey.exec(text)?.[1]
  if (type === 'range' && key !== undefined) return `to read ${key}`
  return `${type}${behind(text)}`
}

function raftSaying(text: string): string {
  const said = readRaftText(text).map(raftWords)
  return said.length === 0 ? 'talks about the log' : said.join('; ')
}

function raftWords(message: RaftWords): string {
  const { type, term, fields } = message
  switch (type) {
    case 'preVote':
      return `would stand for term ${term}: who would vote for it? Its log goes to ${fields.lastIndex}`
    case 'vote':
      return `asks for a vote in term ${term}: its log goes to ${fields.lastIndex}`
    case 'preVoteResponse':
      return fields.granted === true ? `would vote for it in term ${term}` : `would not vote for it: this is term ${term}`
    case 'voteResponse':
      return fields.granted === true ? `votes for it in term ${term}` : `does not vote for it in term ${term}`
    case 'append':
      return fields.entries === 0
        ? `says that the log is decided up to ${fields.commit}`
        : `sends ${fields.entries === 1 ? 'entry' : `${fields.entries} entries from`} ${Number(fields.prevIndex) + 1} of the log`
    case 'appendResponse':
      return fields.rejected === true ? `misses what is before ${Number(fields.index) + 1}` : `has the log up to ${fields.index}`
    case 'heartbeat':
      return `leads term ${term}: the log is decided up to ${fields.commit}`
    case 'heartbeatResponse':
      return `follows in term ${term}`
    case 'timeoutNow':
      return `hands over: it is to stand at once`
    case 'snapshot':
      return 'sends a snapshot instead of the log'
    default:
      return `${type}, term ${term}`
  }
}
