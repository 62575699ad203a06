// Splits a TypeScript file into words, strings, numbers, punctuation and comments.
//
// The tokenizer is deliberately simple. It handles comments, strings, nested templates and regular expressions, but
// knows no grammar and cannot distinguish types from values. A `/` after an operand is a division, and otherwise starts
// a regular expression.

export interface Token {
  readonly kind: 'word' | 'string' | 'number' | 'punctuation' | 'comment'
  readonly text: string // The text of a string excludes its quotes. The text of a comment includes its markers.
  readonly line: number
}

const beforeExpression = new Set([
  'return',
  'typeof',
  'case',
  'in',
  'of',
  'void',
  'delete',
  'throw',
  'new',
  'yield',
  'await',
  'else',
  'do'
])
const pattern =
  /\s+|\/\/[^\n]*|\/\*[\s\S]*?\*\/|'(?:[^'\\\n]|\\[\s\S])*'|"(?:[^"\\\n]|\\[\s\S])*"|[\p{ID_Start}$_#@][\p{ID_Continue}$]*|\d[\w.]*|=>|\?\.|\.\.\.|[\s\S]/uy
const regularExpression = /\/(?:[^/\\[\n]|\\.|\[(?:[^\]\\\n]|\\.)*\])+\/[a-z]*/y

export function tokenize(source: string): Token[] {
  const tokens: Token[] = []
  const templates: number[] = [] // For each open `${`, the depth of braces inside it.
  let line = 1
  let at = 0
  const take = (kind: Token['kind'] | undefined, raw: string, text = raw): void => {
    if (kind !== undefined) tokens.push({ kind, text, line })
    for (const char of raw) if (char === '\n') line++
    at += raw.length
  }
  const template = (): void => {
    const end = templateEnd(source, at + 1)
    const raw = source.slice(at, end)
    if (raw.endsWith('${')) templates.push(0)
    take('string', raw, raw.slice(1, raw.endsWith('${') ? -2 : -1))
  }
  while (at < source.length) {
    const char = source[at] as string
    const depth = templates.at(-1)
    if (char === '`') template()
    else if (char === '}' && depth === 0) {
      templates.pop()
      template()
    } else if (char === '/' && !/[/*]/.test(source[at + 1] ?? '') && expressionMayBegin(tokens)) {
      take('string', match(regularExpression, source, at) ?? char)
    } else {
      if (depth !== undefined && (char === '{' || char === '}'))
        templates[templates.length - 1] = depth + (char === '{' ? 1 : -1)
      const raw = match(pattern, source, at) as string
      const kind = kindOf(raw)
      take(kind, raw, kind === 'string' ? raw.slice(1, -1) : raw)
    }
  }
  return tokens
}

/** Returns the offset after a template's closing backtick, or after the `${` that opens its next expression. */
function templateEnd(source: string, from: number): number {
  for (let at = from; at < source.length; at++) {
    if (source[at] === '\\') at++
    else if (source[at] === '`') return at + 1
    else if (source[at] === '$' && source[at + 1] === '{') return at + 2
  }
  return source.length
}

function match(expression: RegExp, source: string, at: number): string | undefined {
  expression.lastIndex = at
  return expression.exec(source)?.[0]
}

function kindOf(raw: string): Token['kind'] | undefined {
  if (/^\s/.test(raw)) return undefined
  if (raw.length > 1 && raw.startsWith('/')) return 'comment'
  if (raw.length > 1 && /^['"]/.test(raw)) return 'string'
  if (/^\d/.test(raw)) return 'number'
  return /^[\p{ID_Start}$_#@]/u.test(raw) ? 'word' : 'punctuation'
}

function expressionMayBegin(tokens: readonly Token[]): boolean {
  const last = tokens.findLast(token => token.kind !== 'comment')
  if (last === undefined) return true
  if (last.kind === 'word') return beforeExpression.has(last.text)
  return last.kind === 'punctuation' && ![')', ']', '}', '<'].includes(last.text) // `</` starts a closing JSX tag.
}

export interface Import {
  readonly from: string
  readonly typeOnly: boolean
  readonly line: number
}

/** Returns every module that a file refers to with `import`, `export ... from`, or `import(...)` with a literal. */
export function importsOf(tokens: readonly Token[]): Import[] {
  const code = tokens.filter(token => token.kind !== 'comment')
  const imports: Import[] = []
  for (let i = 0; i < code.length; i++) {
    const { kind, text, line } = code[i] as Token
    if (kind !== 'word' || (text !== 'import' && text !== 'export') || code[i - 1]?.text === '.') continue
    const next = code[i + 1]
    if (text === 'import' && next?.kind === 'string') imports.push({ from: next.text, typeOnly: false, line })
    else if (text === 'import' && next?.text === '(') {
      const argument = code[i + 2]
      // The type form `import('x').Y` is rare, so we count it as a value import.
      if (argument?.kind === 'string') imports.push({ from: argument.text, typeOnly: false, line })
    } else {
      const from = clauseSource(code, i + 1)
      if (from !== undefined) imports.push({ from, typeOnly: typesOnly(code, i + 1), line })
    }
  }
  return imports
}

/** Returns the module name after `from`, if the statement is an import or a re-export. */
function clauseSource(code: readonly Token[], start: number): string | undefined {
  let depth = 0
  for (let i = start; i < code.length; i++) {
    const { kind, text } = code[i] as Token
    if (text === 'from' && kind === 'word' && depth === 0 && code[i + 1]?.kind === 'string')
      return (code[i + 1] as Token).text
    if (text === '{') depth++
    else if (text === '}') depth--
    else if (kind !== 'word' && text !== ',' && text !== '*') return undefined
    else if (depth === 0 && ['const', 'function', 'class', 'interface', 'abstract', 'default', 'let'].includes(text))
      return undefined
  }
  return undefined
}

/** Returns true for `import type {...}`, and for braces in which every name is marked `type`. */
function typesOnly(code: readonly Token[], start: number): boolean {
  if (code[start]?.text === 'type' && code[start + 1]?.text !== 'from') return true
  if (code[start]?.text !== '{') return false
  for (let i = start + 1; code[i] !== undefined && code[i]?.text !== '}'; i++) {
    const opensName = code[i - 1]?.text === '{' || code[i - 1]?.text === ','
    if (opensName && code[i]?.text !== 'type') return false
  }
  return true
}
