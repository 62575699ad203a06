// Encodes a batch of messages as one line of a trace file. Each string is stored once, and times and IDs are stored as
// deltas.
//
// Most of a trace consists of messages. Compared with one line per message, this takes a quarter of the space and a
// fifth of the CPU time to write and read.

import type { MessageRecord } from './record.js'

const messagesPerLineMax = 4096
const columns = 10
const what = 'messages'

/** Encodes the messages as lines that each end with a newline. */
export function encodeMessageBatches(messages: readonly MessageRecord[]): string {
  let text = ''
  for (let offset = 0; offset < messages.length; offset += messagesPerLineMax)
    text += encodeBatch(messages.slice(offset, offset + messagesPerLineMax))
  return text
}

function encodeBatch(messages: readonly MessageRecord[]): string {
  const words: string[] = []
  const indexByString = new Map<string, number>()
  const intern = (word: string): number => {
    const index = indexByString.get(word)
    if (index !== undefined) return index
    indexByString.set(word, words.length)
    return words.push(word) - 1
  }
  const [{ atUs: sinceUs, id: firstId }] = messages as [MessageRecord]
  const numbers: number[] = []
  let lastUs = sinceUs
  let lastId = firstId
  for (const { atUs, sentUs, id, cause, from, to, kind, type, text, isLost = false, stream = -1 } of messages) {
    numbers.push(atUs - lastUs, atUs - sentUs, id - lastId, cause === 0 ? 0 : id - cause)
    numbers.push(
      intern(from),
      intern(to),
      intern(kind),
      intern(type),
      intern(text),
      2 * (stream + 1) + (isLost ? 1 : 0)
    )
    lastUs = atUs
    lastId = id
  }
  return `${JSON.stringify({ what, atUs: sinceUs, id: firstId, words, numbers })}\n`
}

/** Returns the messages in a line, or undefined if the line is not a valid batch. */
export function decodeMessageBatch(line: Readonly<Record<string, unknown>>): MessageRecord[] | undefined {
  const { atUs, id, words, numbers } = line
  if (line.what !== what || !isNumber(atUs) || !isNumber(id)) return undefined
  if (!Array.isArray(words) || !words.every(isString)) return undefined
  if (!Array.isArray(numbers) || numbers.length % columns !== 0 || !numbers.every(isNumber)) return undefined
  const messages: MessageRecord[] = []
  let last: Pick<MessageRecord, 'atUs' | 'id'> = { atUs, id }
  for (let offset = 0; offset < numbers.length; offset += columns) {
    const message = decodeMessage(words, numbers, offset, last)
    if (message === undefined) return undefined
    messages.push(message)
    last = message
  }
  return messages
}

const timeUsMax = 1e15 // About thirty years.
export const isNumber = (value: unknown): value is number => Number.isFinite(value)
export const isTime = (value: unknown): value is number => isNumber(value) && value >= 0 && value <= timeUsMax
const isString = (value: unknown): value is string => typeof value === 'string'

function decodeMessage(
  words: readonly string[],
  numbers: readonly number[],
  offset: number,
  last: Pick<MessageRecord, 'atUs' | 'id'>
) {
  const number = (column: number): number => numbers[offset + column] as number
  const atUs = last.atUs + number(0)
  const sentUs = atUs - number(1)
  const id = last.id + number(2)
  const cause = number(3) === 0 ? 0 : id - number(3)
  const [from, to, kind, type, text] = [
    words[number(4)],
    words[number(5)],
    words[number(6)],
    words[number(7)],
    words[number(8)]
  ]
  if (from === undefined || to === undefined || kind === undefined || type === undefined || text === undefined)
    return undefined
  const flags = number(9)
  if (!isTime(atUs) || !isTime(sentUs) || flags < 0) return undefined
  const message: MessageRecord = { what: 'message', atUs, sentUs, id, cause, from, to, kind, type, text }
  return flags === 0 ? message : { ...message, ...decodeFlags(flags) }
}

const decodeFlags = (flags: number): Pick<MessageRecord, 'isLost' | 'stream'> => ({
  ...(flags % 2 === 1 ? { isLost: true } : {}),
  ...(flags > 1 ? { stream: (flags >> 1) - 1 } : {})
})
