// Encodes and decodes version 2 of the Redis protocol (RESP). It also accepts inline commands, which can be typed into `nc`.

export type Reply = string | number | null | Fault | Simple | readonly Reply[]

/** A status reply such as `+OK`. */
export class Simple {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export class Fault {
  readonly text: string // For example, `ERR unknown command …`.

  constructor(text: string) {
    this.text = text
  }
}

export const commandBytesMax = 1 << 20

/** Encodes a reply. Each character represents one byte, so lengths are correct for any value. */
export function encodeReply(reply: Reply): string {
  if (reply === null) return '$-1\r\n'
  if (typeof reply === 'number') return `:${reply}\r\n`
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`
  if (reply instanceof Simple) return `+${reply.text}\r\n`
  if (reply instanceof Fault) return `-${reply.text}\r\n`
  return `*${reply.length}\r\n${reply.map(encodeReply).join('')}`
}

export const encodeCommand = (words: readonly string[]): string => encodeReply(words)

/** Returns the first command and the remaining input, or undefined if the command is incomplete. */
export function decodeCommand(text: string): { readonly words: readonly string[]; readonly rest: string } | undefined {
  const end = text.indexOf('\r\n') < 0 ? text.indexOf('\n') : text.indexOf('\r\n')
  if (end < 0) return undefined
  const [line, after] = [text.slice(0, end), text.slice(end + (text[end] === '\r' ? 2 : 1))]
  if (!line.startsWith('*')) return { words: line.split(/\s+/).filter(word => word !== ''), rest: after }
  const words: string[] = []
  let rest = after
  for (let left = Number(line.slice(1)); left > 0; left--) {
    const [, size] = /^\$(\d+)\r\n/.exec(rest) ?? []
    if (size === undefined) return undefined
    const from = size.length + 3
    if (rest.length < from + Number(size) + 2) return undefined
    words.push(rest.slice(from, from + Number(size)))
    rest = rest.slice(from + Number(size) + 2)
  }
  return { words, rest }
}

/** Formats a reply as `redis-cli` does. Returns undefined if the reply is incomplete. */
export function showReply(text: string, isForPeople: boolean): string | undefined {
  const read = (at: number, indent: string): { shown: string; end: number } | undefined => {
    const line = text.indexOf('\r\n', at)
    if (line < 0) return undefined
    const [kind, value, end] = [text[at], text.slice(at + 1, line), line + 2]
    if (kind === '+' || kind === '-') return { shown: `${kind === '-' && isForPeople ? '(error) ' : ''}${value}`, end }
    if (kind === ':') return { shown: isForPeople ? `(integer) ${value}` : value, end }
    if (Number(value) < 0) return { shown: isForPeople ? '(nil)' : '', end }
    if (kind === '$') {
      const content = text.slice(end, end + Number(value))
      return { shown: isForPeople ? JSON.stringify(content) : content, end: end + Number(value) + 2 }
    }
    const items: string[] = []
    let next = end
    for (let i = 0; i < Number(value); i++) {
      const item = read(next, `${indent}   `)
      if (item === undefined) return undefined
      items.push(isForPeople ? `${i === 0 ? '' : indent}${i + 1}) ${item.shown}` : item.shown)
      next = item.end
    }
    return { shown: items.length === 0 && isForPeople ? '(empty array)' : items.join('\n'), end: next }
  }
  return read(0, '')?.shown
}
