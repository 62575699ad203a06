// Parses the text of an nginx configuration into directives.
//
// As in nginx, a directive is a sequence of quoted or unquoted words that ends with `;` or `{`. A `#` starts a comment
// wherever a word could start.

export interface Directive {
  readonly name: string
  readonly args: readonly string[]
  readonly block: readonly Directive[] | undefined
  readonly at: string // The file and line, such as `/etc/nginx/nginx.conf:3`.
}

/** A fatal configuration error, which nginx logs as `[emerg] …` at startup. */
export class ConfigError extends Error {}

export const configError = (text: string, at?: string): ConfigError =>
  new ConfigError(at === undefined ? text : `${text} in ${at}`)

interface Token {
  readonly kind: 'word' | ';' | '{' | '}' | 'end'
  readonly text: string
  readonly line: number
}

export function parseConfiguration(text: string, file: string): readonly Directive[] {
  const tokens = tokenize(text, file)
  let at = 0
  const take = (): Token => tokens[at++] as Token
  const parseBlock = (depth: number): Directive[] => {
    const found: Directive[] = []
    for (;;) {
      const words: string[] = []
      const first = tokens[at] as Token
      let token = take()
      for (; token.kind === 'word'; token = take()) words.push(token.text)
      const location = `${file}:${token.line}`
      if (words.length === 0) {
        if (token.kind === 'end' && depth === 0) return found
        if (token.kind === '}' && depth > 0) return found
        throw configError(
          token.kind === 'end' ? 'unexpected end of file, expecting "}"' : `unexpected "${token.kind}"`,
          location
        )
      }
      if (token.kind === 'end') throw configError('unexpected end of file, expecting ";" or "}"', location)
      if (token.kind === '}') throw configError('unexpected "}"', location)
      const block = token.kind === '{' ? parseBlock(depth + 1) : undefined
      found.push({ name: words[0] as string, args: words.slice(1), block, at: `${file}:${first.line}` })
    }
  }
  return parseBlock(0)
}

function tokenize(text: string, file: string): Token[] {
  const tokens: Token[] = []
  let line = 1
  for (let i = 0; i < text.length;) {
    const char = text[i] as string
    if (char === '\n') line++
    if (/\s/.test(char)) i++
    else if (char === '#') while (i < text.length && text[i] !== '\n') i++
    else if (char === ';' || char === '{' || char === '}') {
      tokens.push({ kind: char, text: char, line })
      i++
    } else {
      const word = char === '"' || char === "'" ? readQuoted(text, i, char) : readUnquoted(text, i)
      if (word === undefined) throw configError(`unexpected end of file, expecting "${char}"`, `${file}:${line}`)
      tokens.push({ kind: 'word', text: word.text, line })
      for (const passed of text.slice(i, word.end)) if (passed === '\n') line++
      i = word.end
    }
  }
  tokens.push({ kind: 'end', text: '', line })
  return tokens
}

const escapes: Readonly<Record<string, string>> = { t: '\t', r: '\r', n: '\n', '"': '"', "'": "'", '\\': '\\' }

function readQuoted(text: string, from: number, quote: string): { text: string; end: number } | undefined {
  let word = ''
  for (let i = from + 1; i < text.length; i++) {
    const char = text[i] as string
    if (char === quote) return { text: word, end: i + 1 }
    const escaped = char === '\\' ? escapes[text[i + 1] ?? ''] : undefined
    word += escaped ?? char
    if (escaped !== undefined) i++
  }
  return undefined
}

function readUnquoted(text: string, from: number): { text: string; end: number } {
  let word = ''
  let end = from
  for (; end < text.length; end++) {
    const char = text[end] as string
    if (/[\s;]/.test(char) || (char === '{' && text[end - 1] !== '$')) break
    const escaped = char === '\\' ? escapes[text[end + 1] ?? ''] : undefined
    word += escaped ?? char
    if (escaped !== undefined) end++
  }
  return { text: word, end }
}
