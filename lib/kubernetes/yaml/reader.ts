// YAML reader: a text in YAML as the plain data that upstream makes of it: sigs.k8s.io/yaml over go-yaml v2.
//
// That is YAML 1.1 with exceptions: `9:30` and dates are text, `0o400` and `0400` are octal, `y` and `on` are true, keys become text. The
// package `yaml` reads the syntax; what a scalar means is decided here.

import {
  type Alias,
  Composer,
  Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  Parser,
  type Scalar,
  visit,
  type YAMLMap
} from 'yaml'
import { setOwn } from '../object/index.js'
import { type ScalarValue, scalarOf } from './scalar.js'

export interface ReadYaml {
  readonly value: unknown
  /** Keys that stand twice in a map, as upstream words them; the last one counts. */
  readonly duplicates: string | undefined
}

/** The first document. Throws an Error that says what is wrong, and in which line. */
export function readYaml(text: string): ReadYaml {
  const [first] = take(documentsIn(text))
  return first ?? { value: null, duplicates: undefined }
}

/** Each document of the text, empty ones too. */
export function* documentsIn(given: string): Generator<ReadYaml> {
  const text = given.includes('\r') ? given.replace(/\r\n?/g, '\n') : given // Each ends a line in YAML.
  const foreign = text.search(unreadable)
  if (foreign >= 0) throw new Error(`yaml: line ${text.slice(0, foreign).split('\n').length}: control characters are not allowed`)
  const lines = new LineCounter()
  const composer = new Composer({
    schema: 'failsafe',
    version: '1.1',
    uniqueKeys: false,
    merge: false,
    logLevel: 'silent',
    lineCounter: lines
  })
  for (const document of composer.compose(new Parser(lines.addNewLine).parse(text), true)) {
    const [fault] = document.errors
    if (fault !== undefined) throw new Error(`yaml: line ${lines.linePos(fault.pos[0]).line}: ${fault.message.split('\n')[0]}`)
    const reader = new YamlReader(lines)
    const value = reader.value((document.contents ?? undefined) as Node | undefined)
    const { doubles } = reader
    yield {
      value,
      duplicates: doubles.length === 0 ? undefined : `yaml: unmarshal errors:\n${doubles.map(line => `  ${line}`).join('\n')}`
    }
  }
}

/** Plain data as YAML in which every reader, of 1.1 or 1.2, finds the same text, numbers and booleans. */
export function formatYaml(value: unknown): string {
  const document = new Document(value, { version: '1.1', merge: false, sortMapEntries: true })
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value !== 'string') return
      const isText = scalarOf(node.value, true, undefined).kind === 'string' && node.value !== '<<'
      if (!isText || node.value.search(escaped) >= 0) node.type = 'QUOTE_DOUBLE'
    }
  })
  return document
    .toString({ lineWidth: 0, indentSeq: false })
    .replace(escaped, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Breaks and marks of which YAML would make something else, even within quotes. */
const escaped = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g

const unreadable = /[^\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufefe\uff00-\ufffd\u{10000}-\u{10ffff}]/u

/** The first, and nothing of those after it. */
function* take<T>(items: Iterable<T>): Generator<T> {
  for (const item of items) {
    yield item
    return
  }
}

// Against documents that unfold without end: how many of all values may come from aliases, once there are many (go-yaml's allowedAliasRatio).
const fewValues = 1000
const fewAliased = 100
const ratioFalls = { from: 400_000, to: 4_000_000 }

const allowedRatio = (values: number): number => {
  const { from, to } = ratioFalls
  return 0.99 - 0.89 * Math.min(1, Math.max(0, (values - from) / (to - from)))
}

type JsonMap = Record<string, unknown>

class YamlReader {
  readonly doubles: string[] = []
  readonly #lines: LineCounter
  readonly #anchors = new Map<string, Node>()
  readonly #open = new Set<Node>()
  #values = 0
  #aliased = 0
  #aliasDepth = 0

  constructor(lines: LineCounter) {
    this.#lines = lines
  }

  value(node: Node | null | undefined): unknown {
    this.#count()
    if (node === null || node === undefined) return null
    if (isAlias(node)) return this.#behind(node, target => this.value(target))
    if ('anchor' in node && node.anchor !== undefined) this.#anchors.set(node.anchor, node)
    if (isScalar(node)) return jsonOf(this.#scalar(node))
    if (isSeq<Node>(node)) return node.items.map(item => this.value(item))
    const map: JsonMap = {}
    this.#fill(map, node as YAMLMap<Node, Node | null>)
    return map
  }

  #scalar(node: Scalar): ScalarValue {
    try {
      return scalarOf(node.value as string, node.type === 'PLAIN', node.tag)
    } catch (error) {
      throw new Error(`yaml: line ${this.#lineOf(node)}: ${error instanceof Error ? error.message : String(error)}`)
    }
  }

  /** In the order of the text: what is merged also replaces what stands before it. */
  #fill(map: JsonMap, node: YAMLMap<Node, Node | null>): void {
    const merged = node.items.length > 0 ? this.#lineOf(node) : 0
    for (const { key, value } of node.items) {
      if (isMergeKey(key)) {
        this.#merge(map, value, merged)
        continue
      }
      const name = this.#keyOf(key)
      const inner = this.value(value)
      if (Object.hasOwn(map, name)) this.doubles.push(`line ${this.#lineOf(value ?? key)}: key ${JSON.stringify(name)} already set in map`)
      setOwn(map, name, inner as never)
    }
  }

  #merge(map: JsonMap, node: Node | null, line: number): void {
    if (isSeq<Node>(node)) {
      // Earlier ones take precedence.
      for (const item of [...node.items].reverse()) this.#mergeOne(map, item, line)
    } else this.#mergeOne(map, node, line)
  }

  #mergeOne(map: JsonMap, node: Node | null, line: number): void {
    this.#count()
    if (isAlias(node)) this.#behind(node, target => this.#mergeOne(map, target, line))
    else if (isMap<Node, Node | null>(node)) {
      if (node.anchor !== undefined) this.#anchors.set(node.anchor, node)
      this.#fill(map, node)
    } else throw new Error(`yaml: line ${line}: map merge requires map or sequence of maps as the value`)
  }

  #behind<T>(alias: Alias, read: (target: Node) => T): T {
    const target = this.#anchors.get(alias.source)
    if (target === undefined) throw new Error(`yaml: unknown anchor '${alias.source}' referenced`)
    if (this.#open.has(target)) throw new Error(`yaml: anchor '${alias.source}' value contains itself`)
    this.#open.add(target)
    this.#aliasDepth++
    const value = read(target)
    this.#aliasDepth--
    this.#open.delete(target)
    return value
  }

  #keyOf(key: Node | null): string {
    this.#count()
    const node = isAlias(key) ? this.#anchors.get(key.source) : key
    if (node === null || node === undefined) throw new Error('yaml: unsupported map key: null')
    if (!isScalar(node)) throw new Error(`yaml: line ${this.#lineOf(node)}: invalid map key: a map or a list`)
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, node)
    const value = this.#scalar(node)
    if (value.kind === 'null') throw new Error(`yaml: line ${this.#lineOf(node)}: unsupported map key: null`)
    return value.asKey
  }

  #count(): void {
    this.#values++
    if (this.#aliasDepth > 0) this.#aliased++
    if (this.#aliased > fewAliased && this.#values > fewValues && this.#aliased / this.#values > allowedRatio(this.#values)) {
      throw new Error('yaml: document contains excessive aliasing')
    }
  }

  #lineOf = (node: Node): number => this.#lines.linePos(node.range?.[0] ?? 0).line
}

const isMergeKey = (key: Node | null): boolean =>
  isScalar(key) && key.value === '<<' && ((key.type === 'PLAIN' && key.tag === undefined) || key.tag === 'tag:yaml.org,2002:merge')

function jsonOf({ kind, value }: ScalarValue): unknown {
  if (kind === 'float' && !Number.isFinite(value as number)) throw new Error(`json: unsupported value: ${value}`)
  return value
}
