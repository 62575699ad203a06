// Parses YAML text into one tree per document. An alias points to its anchor's node. The types of scalars are resolved
// later.
//
// Time and memory are proportional to the length of the text, and a tree has the same size limits as any API object.
// The `yaml` package, which we use for writing, guarantees neither. It needs 12 s and a gigabyte for 3 MB, and it
// rejects files that go-yaml accepts.

import { nestingMax, valuesMax } from '../object/index.js'
import type { Dialect } from './cursor.js'
import { YamlError } from './error.js'
import { Scanner, type Token } from './scanner.js'

export interface ScalarNode {
  readonly type: 'scalar'
  readonly line: number
  readonly text: string
  readonly isPlain: boolean
  readonly tag: string | undefined
}

export interface CollectionNode {
  readonly type: 'list' | 'map'
  readonly line: number
  /** In a map, keys and values alternate. */
  readonly items: YamlNode[]
}

export interface AliasNode {
  readonly type: 'alias'
  readonly line: number
  readonly name: string
  readonly target: ScalarNode | CollectionNode
}

export type YamlNode = ScalarNode | CollectionNode | AliasNode

/** Parses the documents lazily. Throws at the first syntax error, with its line number. */
export function* treesOf(text: string, dialect: Dialect = 'file'): Generator<YamlNode> {
  const scanner = new Scanner(text, dialect)
  for (let isFirst = true; ; isFirst = false) {
    while (!isFirst && scanner.peek().type === '...') scanner.take()
    if (scanner.peek().type === 'end') return
    const tree = new Parser(scanner).document(isFirst)
    scanner.peek() // Scan one more token, because a document that seems to end early is often followed by a syntax error.
    yield tree
  }
}

/**
 * Tag prefixes are truncated to this length. A longer one cannot match a known tag, and would be copied into every tag
 * that uses it.
 */
const prefixCharactersMax = 64

type Types = readonly Token['type'][]

const documentEnds: Types = ['directive', '---', '...', 'end']
const itemEnds: Types = ['-', 'outdent']
const pairEnds: Types = ['?', ':', 'outdent']
const flushItemEnds: Types = ['-', ...pairEnds]
const flowEnds: Types = [':', ',', ']', '}']

const empty = (line: number, tag?: string): ScalarNode => ({ type: 'scalar', line, text: '', isPlain: true, tag })

/** Where a node appears. `value` means inside a block map, where a list need not be indented. */
type Place = 'flow' | 'block' | 'value'

class Parser {
  readonly #scanner: Scanner
  readonly #anchors = new Map<string, ScalarNode | CollectionNode>()
  readonly #handles = new Map<string, string>()
  #depth = 0
  #values = 0

  constructor(scanner: Scanner) {
    this.#scanner = scanner
  }

  /** Only the first document may start without `---`. */
  document(isFirst: boolean): YamlNode {
    const { type } = this.#scanner.peek()
    if (isFirst && type !== 'directive' && type !== '---') return this.#node('block')
    while (this.#scanner.peek().type === 'directive') this.#directive(this.#scanner.take())
    this.#expect('---', '<document start>')
    return this.#optional('block', documentEnds)
  }

  #directive({ text }: Token): void {
    const [name, handle, prefix] = text.split(/[ \t]+/, 3)
    if (name === '%TAG' && handle !== undefined && prefix !== undefined) this.#handles.set(handle, prefix.slice(0, prefixCharactersMax))
  }

  #node(place: Place): YamlNode {
    if (this.#scanner.peek().type === 'alias') {
      const { text: name, line } = this.#scanner.take()
      const target = this.#anchors.get(name)
      if (target === undefined) throw new Error(`yaml: unknown anchor '${name}' referenced`)
      return { type: 'alias', line, name, target }
    }
    const before = this.#taken('anchor')
    const tagged = this.#taken('tag')
    const anchor = (before ?? this.#taken('anchor'))?.text
    const tag = tagged && this.#tagOf(tagged)
    const { type, line, text } = this.#scanner.peek()
    const isBlock = place !== 'flow' && (type === 'list' || type === 'map')
    if (isBlock || type === '[' || type === '{' || (type === '-' && place === 'value')) return this.#collection(type, line, anchor)
    const isScalar = type === 'plain' || type === 'text'
    if (isScalar) this.#scanner.take()
    else if (anchor === undefined && tag === undefined) throw YamlError.ofParser(line, 'did not find expected node content')
    const node: ScalarNode = isScalar ? { type: 'scalar', line, text, isPlain: type === 'plain', tag } : empty(line, tag)
    if (anchor !== undefined) this.#anchors.set(anchor, node)
    return node
  }

  #tagOf({ text, line }: Token): string {
    if (text.startsWith('!<')) return text.slice(2, -1)
    const handle = /^![\w-]*!/.exec(text)?.[0] ?? '!'
    if (handle !== '!' && text === handle) throw YamlError.ofScanner(line, 'did not find expected tag URI')
    const prefix = this.#handles.get(handle) ?? (handle === '!!' ? 'tag:yaml.org,2002:' : handle === '!' ? '!' : undefined)
    if (prefix === undefined) throw YamlError.ofParser(line, 'found undefined tag handle')
    return text === '!' ? text : prefix + text.slice(handle.length)
  }

  /** `opening` is the collection's first token. It is `?` for a single key-value pair inside a flow sequence. */
  #collection(opening: Token['type'], line: number, anchor: string | undefined): CollectionNode {
    if (++this.#depth > nestingMax) throw YamlError.ofScanner(line, `exceeded max depth of ${nestingMax}`)
    const items: YamlNode[] = []
    const node: CollectionNode = { type: opening === 'map' || opening === '{' || opening === '?' ? 'map' : 'list', line, items }
    if (anchor !== undefined) this.#anchors.set(anchor, node)
    if (opening !== '-') this.#scanner.take()
    if (opening === '[' || opening === '{') this.#flow(items, opening === '[' ? ']' : '}')
    else if (opening === '?') this.#pair(items, 'flow', flowEnds)
    else if (opening === 'map') {
      while (this.#taken('?')) this.#pair(items, 'value', pairEnds)
      this.#expect('outdent', 'key')
    } else {
      while (this.#taken('-')) this.#add(items, this.#optional('block', opening === '-' ? flushItemEnds : itemEnds))
      if (opening === 'list') this.#expect('outdent', "'-' indicator")
    }
    this.#depth--
    return node
  }

  #flow(items: YamlNode[], closing: ']' | '}'): void {
    while (!this.#taken(closing)) {
      const { type, line } = this.#scanner.peek()
      if (closing === ']') this.#add(items, type === '?' ? this.#collection('?', line, undefined) : this.#node('flow'))
      else if (this.#taken('?')) this.#pair(items, 'flow', flowEnds)
      else {
        items.push(this.#node('flow'))
        this.#add(items, empty(line))
      }
      if (this.#scanner.peek().type !== closing) this.#expect(',', `',' or '${closing}'`)
    }
  }

  #pair(items: YamlNode[], place: Place, ends: Types): void {
    const key = this.#optional(place, ends)
    items.push(key)
    this.#add(items, this.#taken(':') ? this.#optional(place, ends, key.line) : empty(key.line))
  }

  #add(items: YamlNode[], value: YamlNode): void {
    if (++this.#values > valuesMax) throw YamlError.ofScanner(value.line, `exceeded max number of ${valuesMax} values`)
    items.push(value)
  }

  /** Parses a node, or returns an empty scalar if the next token is one of `ends`. */
  #optional(place: Place, ends: Types, emptyLine?: number): YamlNode {
    const { type, line } = this.#scanner.peek()
    return ends.includes(type) ? empty(emptyLine ?? line) : this.#node(place)
  }

  #taken(type: Token['type']): Token | undefined {
    return this.#scanner.peek().type === type ? this.#scanner.take() : undefined
  }

  #expect(type: Token['type'], what: string): void {
    if (this.#taken(type) === undefined) throw YamlError.ofParser(this.#scanner.peek().line, `did not find expected ${what}`)
  }
}
