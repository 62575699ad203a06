// Parses YAML text into one tree per document. An alias points to its anchor's node. The types of scalars are resolved
// later.
//
// Time and memory are proportional to the length of the text, and a tree has the same size limits as any API object.
// The `yaml` package, which we use for writing, guarantees neither. It needs 12 s and a gigabyte for 3 MB, and it
// rejects files that go-yaml accepts.

import { nestingMax, valuesMax } from '../object/index.js'
import { YamlError } from './error.js'
import type { YamlDialect } from './read-scalars-from-text.js'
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

/**
 * Receives each item of a list as soon as it is parsed, and may throw to stop the parser. `ancestors` begins with the
 * document's root and ends with the list. They are incomplete: each map ends with the key whose value is being parsed.
 * If it returns `taken`, the tree does not keep the item, and the limit on its values begins anew.
 */
export type ListItemListener = (item: YamlNode, ancestors: readonly CollectionNode[]) => 'taken' | undefined

/** Parses the documents lazily. Throws at the first syntax error, with its line number. */
export function* parseYamlTrees(
  text: string,
  dialect: YamlDialect = 'file',
  onListItem?: ListItemListener
): Generator<YamlNode> {
  const scanner = new Scanner(text, dialect)
  for (let isFirst = true; ; isFirst = false) {
    while (!isFirst && scanner.peek().type === '...') scanner.take()
    if (scanner.peek().type === 'end') return
    const tree = new Parser(scanner, onListItem).parseDocument(isFirst)
    // Scan one more token, because a document that seems to end early is often followed by a syntax error.
    scanner.peek()
    yield tree
  }
}

/**
 * Tag prefixes are truncated to this length. A longer one cannot match a known tag, and would be copied into every tag
 * that uses it.
 */
const prefixCharactersMax = 64

type TokenTypes = readonly Token['type'][]

const documentEnds: TokenTypes = ['directive', '---', '...', 'end']
const itemEnds: TokenTypes = ['-', 'outdent']
const pairEnds: TokenTypes = ['?', ':', 'outdent']
const unindentedItemEnds: TokenTypes = ['-', ...pairEnds]
const flowEnds: TokenTypes = [':', ',', ']', '}']

const emptyScalar = (line: number, tag?: string): ScalarNode => ({ type: 'scalar', line, text: '', isPlain: true, tag })

/** Where a node appears. `value` means inside a block map, where a list need not be indented. */
type NodeContext = 'flow' | 'block' | 'value'

class Parser {
  readonly #scanner: Scanner
  readonly #anchors = new Map<string, ScalarNode | CollectionNode>()
  readonly #tagHandles = new Map<string, string>()
  readonly #onListItem: ListItemListener | undefined
  readonly #openCollections: CollectionNode[] = []
  #valueCount = 0

  constructor(scanner: Scanner, onListItem: ListItemListener | undefined) {
    this.#scanner = scanner
    this.#onListItem = onListItem
  }

  /** Only the first document may start without `---`. */
  parseDocument(isFirst: boolean): YamlNode {
    const { type } = this.#scanner.peek()
    if (isFirst && type !== 'directive' && type !== '---') return this.#parseNode('block')
    while (this.#scanner.peek().type === 'directive') this.#parseDirective(this.#scanner.take())
    this.#expect('---', '<document start>')
    return this.#parseOptionalNode('block', documentEnds)
  }

  #parseDirective({ text }: Token): void {
    const [name, handle, prefix] = text.split(/[ \t]+/, 3)
    if (name === '%TAG' && handle !== undefined && prefix !== undefined)
      this.#tagHandles.set(handle, prefix.slice(0, prefixCharactersMax))
  }

  #parseNode(context: NodeContext): YamlNode {
    if (this.#scanner.peek().type === 'alias') {
      const { text: name, line } = this.#scanner.take()
      const target = this.#anchors.get(name)
      if (target === undefined) throw new Error(`yaml: unknown anchor '${name}' referenced`)
      return { type: 'alias', line, name, target }
    }
    const leadingAnchor = this.#accept('anchor')
    const tagToken = this.#accept('tag')
    const anchor = (leadingAnchor ?? this.#accept('anchor'))?.text
    const tag = tagToken && this.#tagOf(tagToken)
    const { type, line, text } = this.#scanner.peek()
    const isBlock = context !== 'flow' && (type === 'list' || type === 'map')
    if (isBlock || type === '[' || type === '{' || (type === '-' && context === 'value'))
      return this.#parseCollection(type, line, anchor)
    const isScalar = type === 'plain' || type === 'text'
    if (isScalar) this.#scanner.take()
    else if (anchor === undefined && tag === undefined)
      throw YamlError.fromParser(line, 'did not find expected node content')
    const node: ScalarNode = isScalar
      ? { type: 'scalar', line, text, isPlain: type === 'plain', tag }
      : emptyScalar(line, tag)
    if (anchor !== undefined) this.#anchors.set(anchor, node)
    return node
  }

  #tagOf({ text, line }: Token): string {
    if (text.startsWith('!<')) return text.slice(2, -1)
    const handle = /^![\w-]*!/.exec(text)?.[0] ?? '!'
    if (handle !== '!' && text === handle) throw YamlError.fromScanner(line, 'did not find expected tag URI')
    const prefix =
      this.#tagHandles.get(handle) ?? (handle === '!!' ? 'tag:yaml.org,2002:' : handle === '!' ? '!' : undefined)
    if (prefix === undefined) throw YamlError.fromParser(line, 'found undefined tag handle')
    return text === '!' ? text : prefix + text.slice(handle.length)
  }

  /** `opening` is the collection's first token. It is `?` for a single key-value pair inside a flow sequence. */
  #parseCollection(opening: Token['type'], line: number, anchor: string | undefined): CollectionNode {
    if (this.#openCollections.length >= nestingMax)
      throw YamlError.fromScanner(line, `exceeded max depth of ${nestingMax}`)
    const items: YamlNode[] = []
    const node: CollectionNode = {
      type: opening === 'map' || opening === '{' || opening === '?' ? 'map' : 'list',
      line,
      items
    }
    if (anchor !== undefined) this.#anchors.set(anchor, node)
    this.#openCollections.push(node)
    if (opening !== '-') this.#scanner.take()
    if (opening === '[' || opening === '{') this.#parseFlowItems(items, opening === '[' ? ']' : '}')
    else if (opening === '?') this.#parsePair(items, 'flow', flowEnds)
    else if (opening === 'map') {
      while (this.#accept('?')) this.#parsePair(items, 'value', pairEnds)
      this.#expect('outdent', 'key')
    } else {
      while (this.#accept('-'))
        this.#add(items, this.#parseOptionalNode('block', opening === '-' ? unindentedItemEnds : itemEnds))
      if (opening === 'list') this.#expect('outdent', "'-' indicator")
    }
    this.#openCollections.pop()
    return node
  }

  #parseFlowItems(items: YamlNode[], closing: ']' | '}'): void {
    while (!this.#accept(closing)) {
      const { type, line } = this.#scanner.peek()
      if (closing === ']')
        this.#add(items, type === '?' ? this.#parseCollection('?', line, undefined) : this.#parseNode('flow'))
      else if (this.#accept('?')) this.#parsePair(items, 'flow', flowEnds)
      else {
        items.push(this.#parseNode('flow'))
        this.#add(items, emptyScalar(line))
      }
      if (this.#scanner.peek().type !== closing) this.#expect(',', `',' or '${closing}'`)
    }
  }

  #parsePair(items: YamlNode[], context: NodeContext, ends: TokenTypes): void {
    const key = this.#parseOptionalNode(context, ends)
    items.push(key)
    this.#add(items, this.#accept(':') ? this.#parseOptionalNode(context, ends, key.line) : emptyScalar(key.line))
  }

  #add(items: YamlNode[], value: YamlNode): void {
    if (++this.#valueCount > valuesMax)
      throw YamlError.fromScanner(value.line, `exceeded max number of ${valuesMax} values`)
    items.push(value)
    if (this.#openCollections.at(-1)?.type !== 'list') return
    if (this.#onListItem?.(value, this.#openCollections) !== 'taken') return
    items.pop()
    this.#valueCount = 0
  }

  /** Parses a node, or returns an empty scalar if the next token is one of `ends`. */
  #parseOptionalNode(context: NodeContext, ends: TokenTypes, emptyLine?: number): YamlNode {
    const { type, line } = this.#scanner.peek()
    return ends.includes(type) ? emptyScalar(emptyLine ?? line) : this.#parseNode(context)
  }

  #accept(type: Token['type']): Token | undefined {
    return this.#scanner.peek().type === type ? this.#scanner.take() : undefined
  }

  #expect(type: Token['type'], expected: string): void {
    if (this.#accept(type) === undefined)
      throw YamlError.fromParser(this.#scanner.peek().line, `did not find expected ${expected}`)
  }
}
