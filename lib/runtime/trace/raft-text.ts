// Raft text: what the members of a store tell each other, in words that can be read back: `vote term 2 lastIndex 30 lastTerm 1`.

const messagesMax = 6 // How many messages of one batch are described.

export interface RaftWords {
  readonly type: string
  readonly term: number
  /** Numbers and flags by name; of what is a list how long it is. */
  readonly fields: Readonly<Record<string, number | boolean>>
}

type Fields = Readonly<Record<string, unknown>>

/** Nobody reads them: they name a question to whoever asked it. */
const unsaid = new Set(['term', 'campaign', 'batch'])

/** Undefined: that is no batch of theirs. */
export function raftText(body: unknown): string | undefined {
  const messages = (body as { messages?: unknown } | null | undefined)?.messages
  if (!Array.isArray(messages) || messages.length === 0 || !messages.every(isRaft)) return undefined
  const said = messages.slice(0, messagesMax).map(sentence)
  return messages.length > messagesMax ? `${said.join('; ')}; …` : said.join('; ')
}

/** Whether somebody asks for votes there, or answers: that is rare, and always worth keeping. */
export const isOfElection = (body: unknown): boolean =>
  votes.has((body as { readonly messages?: readonly [{ readonly type?: unknown }] } | null | undefined)?.messages?.[0]?.type)

const votes = new Set<unknown>(['preVote', 'preVoteResponse', 'vote', 'voteResponse'])

const isRaft = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && typeof (value as Fields).type === 'string' && typeof (value as Fields).term === 'number'

function sentence(message: Fields): string {
  const parts = [`${message.type} term ${message.term}`]
  for (const [name, value] of Object.entries(message)) {
    if (unsaid.has(name)) continue
    if (typeof value === 'number' || typeof value === 'boolean') parts.push(`${name} ${value}`)
    else if (Array.isArray(value)) parts.push(`${name} ${value.length}`)
  }
  return parts.join(' ')
}

const word = /^[a-zA-Z]+$/

/** What such a text says; nothing if it is none. */
export function readRaftText(text: string): readonly RaftWords[] {
  return text.split('; ').flatMap(said => {
    const [type = '', ...words] = said.split(' ')
    const fields: Record<string, number | boolean> = {}
    for (let at = 0; at + 1 < words.length; at += 2) {
      const value = words[at + 1]
      fields[words[at] as string] = value === 'true' ? true : value === 'false' ? false : Number(value)
    }
    const { term } = fields
    return word.test(type) && typeof term === 'number' && Object.values(fields).every(value => !Number.isNaN(value))
      ? [{ type, term, fields }]
      : []
  })
}
