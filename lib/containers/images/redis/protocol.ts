// Encodes and decodes version 2 of the Redis protocol (RESP). It also accepts inline commands, which can be typed into
// `nc`.

export type RedisReply = string | number | null | ErrorReply | SimpleString | readonly RedisReply[]

/** A status reply such as `+OK`. */
export class SimpleString {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export class ErrorReply {
  readonly text: string // For example, `ERR unknown command …`.

  constructor(text: string) {
    this.text = text
  }
}

export const commandBytesMax = 1 << 20

/** Encodes a reply. Each character represents one byte, so lengths are correct for any value. */
export function encodeReply(reply: RedisReply): string {
  if (reply === null) return '$-1\r\n'
  if (typeof reply === 'number') return `:${reply}\r\n`
  if (typeof reply === 'string') return `$${reply.length}\r\n${reply}\r\n`
  if (reply instanceof SimpleString) return `+${reply.text}\r\n`
  if (reply instanceof ErrorReply) return `-${reply.text}\r\n`
  return `*${reply.length}\r\n${reply.map(encodeReply).join('')}`
}

export const encodeCommand = (args: readonly string[]): string => encodeReply(args)

/** Returns the first command and the remaining input, or undefined if the command is incomplete. */
export function decodeCommand(text: string): { readonly args: readonly string[]; readonly rest: string } | undefined {
  const end = text.indexOf('\r\n') < 0 ? text.indexOf('\n') : text.indexOf('\r\n')
  if (end < 0) return undefined
  const [line, after] = [text.slice(0, end), text.slice(end + (text[end] === '\r' ? 2 : 1))]
  if (!line.startsWith('*')) return { args: line.split(/\s+/).filter(word => word !== ''), rest: after }
  const args: string[] = []
  let rest = after
  for (let remaining = Number(line.slice(1)); remaining > 0; remaining--) {
    const [, size] = /^\$(\d+)\r\n/.exec(rest) ?? []
    if (size === undefined) return undefined
    const from = size.length + 3
    if (rest.length < from + Number(size) + 2) return undefined
    args.push(rest.slice(from, from + Number(size)))
    rest = rest.slice(from + Number(size) + 2)
  }
  return { args, rest }
}

/**
 * Formats a reply as `redis-cli` does. Returns undefined if the first line of the reply, or of one of its array
 * elements, is incomplete.
 */
export function formatReply(text: string, isInteractive: boolean): string | undefined {
  const read = (at: number, indent: string): { formatted: string; end: number } | undefined => {
    const line = text.indexOf('\r\n', at)
    if (line < 0) return undefined
    const [kind, value, end] = [text[at], text.slice(at + 1, line), line + 2]
    if (kind === '+' || kind === '-')
      return { formatted: `${kind === '-' && isInteractive ? '(error) ' : ''}${value}`, end }
    if (kind === ':') return { formatted: isInteractive ? `(integer) ${value}` : value, end }
    if (Number(value) < 0) return { formatted: isInteractive ? '(nil)' : '', end }
    if (kind === '$') {
      const content = text.slice(end, end + Number(value))
      return { formatted: isInteractive ? JSON.stringify(content) : content, end: end + Number(value) + 2 }
    }
    const items: string[] = []
    let next = end
    for (let i = 0; i < Number(value); i++) {
      const item = read(next, `${indent}   `)
      if (item === undefined) return undefined
      items.push(isInteractive ? `${i === 0 ? '' : indent}${i + 1}) ${item.formatted}` : item.formatted)
      next = item.end
    }
    return { formatted: items.length === 0 && isInteractive ? '(empty array)' : items.join('\n'), end: next }
  }
  return read(0, '')?.formatted
}
