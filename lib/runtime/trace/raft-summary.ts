// Formats and parses one-line summaries of the Raft messages between store members, such as
// `vote term 2 lastIndex 30 lastTerm 1`.

const messagesMax = 6 // How many messages of one batch are described.

export interface RaftMessageSummary {
  readonly type: string
  readonly term: number
  /** The numeric and boolean fields by name. An array field is represented by its length. */
  readonly fields: Readonly<Record<string, number | boolean>>
}

type Fields = Readonly<Record<string, unknown>>

/**
 * The term is printed separately. The other fields only match a response to its request, which is of no interest to a
 * reader.
 */
const omittedFields = new Set(['term', 'campaign', 'batch'])

/** Returns undefined if the body is not a batch of Raft messages. */
export function summarizeRaftBatch(body: unknown): string | undefined {
  const messages = (body as { messages?: unknown } | null | undefined)?.messages
  if (!Array.isArray(messages) || messages.length === 0 || !messages.every(isRaftMessage)) return undefined
  const summaries = messages.slice(0, messagesMax).map(summarizeRaftMessage)
  return messages.length > messagesMax ? `${summaries.join('; ')}; …` : summaries.join('; ')
}

/** Whether the batch starts with a vote request or response. These are rare and always worth recording. */
export const isElectionBatch = (body: unknown): boolean =>
  electionMessageTypes.has(
    (body as { readonly messages?: readonly [{ readonly type?: unknown }] } | null | undefined)?.messages?.[0]?.type
  )

const electionMessageTypes = new Set<unknown>(['preVote', 'preVoteResponse', 'vote', 'voteResponse'])

const isRaftMessage = (value: unknown): boolean =>
  typeof value === 'object' &&
  value !== null &&
  typeof (value as Fields).type === 'string' &&
  typeof (value as Fields).term === 'number'

function summarizeRaftMessage(message: Fields): string {
  const parts = [`${message.type} term ${message.term}`]
  for (const [name, value] of Object.entries(message)) {
    if (omittedFields.has(name)) continue
    if (typeof value === 'number' || typeof value === 'boolean') parts.push(`${name} ${value}`)
    else if (Array.isArray(value)) parts.push(`${name} ${value.length}`)
  }
  return parts.join(' ')
}

const typePattern = /^[a-zA-Z]+$/

/** Parses the output of `summarizeRaftBatch`. Returns an empty array for any other text. */
export function parseRaftSummary(text: string): readonly RaftMessageSummary[] {
  return text.split('; ').flatMap(summary => {
    const [type = '', ...tokens] = summary.split(' ')
    const fields: Record<string, number | boolean> = {}
    for (let at = 0; at + 1 < tokens.length; at += 2) {
      const value = tokens[at + 1]
      fields[tokens[at] as string] = value === 'true' ? true : value === 'false' ? false : Number(value)
    }
    const { term } = fields
    return typePattern.test(type) &&
      typeof term === 'number' &&
      Object.values(fields).every(value => !Number.isNaN(value))
      ? [{ type, term, fields }]
      : []
  })
}
