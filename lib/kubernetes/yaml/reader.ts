// Converts YAML text to the same plain data as upstream, which uses sigs.k8s.io/yaml on top of go-yaml v2.
//
// The dialect is YAML 1.1 with some exceptions. `9:30` and dates are strings, `0o400` and `0400` are octal, `y` and
// `on` are true, and keys become strings. Alias expansion is bounded.

import { Document, type Tags, visit } from 'yaml'
import { escapeForYaml } from '../../runtime/std/index.js'
import { nestingMax, setOwn, sizeFault } from '../object/index.js'
import type { Dialect } from './cursor.js'
import { YamlError } from './error.js'
import { type AliasNode, type CollectionNode, type ScalarNode, treesOf, type YamlNode } from './parser.js'
import { type ScalarValue, scalarOf } from './scalar.js'

export interface ReadYaml {
  readonly value: unknown
  /** Upstream's error message for duplicate map keys, if there are any. The last value of a duplicate key wins. */
  readonly duplicates: string | undefined
}

/** Reads the first document. For invalid input, it throws an error with the reason and the line. */
export function readYaml(text: string, dialect: Dialect = 'file'): ReadYaml {
  const [first] = documentsIn(text, dialect)
  return first ?? { value: null, duplicates: undefined }
}

/** Yields every document in the text, including empty ones. */
export function* documentsIn(given: string, dialect: Dialect = 'file'): Generator<ReadYaml> {
  const text = given.includes('\r') ? given.replace(/\r\n?/g, '\n') : given // Both CR and CRLF are line breaks in YAML.
  const foreign = text.search(unreadable)
  if (foreign >= 0) throw new YamlError(text.slice(0, foreign).split('\n').length, 'control characters are not allowed')
  for (const tree of treesOf(text, dialect)) {
    const reader = new YamlReader()
    const value = reader.value(tree)
    const fault = sizeFault(value)
    if (fault !== undefined) throw new Error(`yaml: ${fault}`)
    const { doubles } = reader
    yield {
      value,
      duplicates: doubles.length === 0 ? undefined : `yaml: unmarshal errors:\n${doubles.map(line => `  ${line}`).join('\n')}`
    }
  }
}

/** Formats plain data as YAML, such that YAML 1.1 and 1.2 parsers read the same strings, numbers and booleans. */
export function formatYaml(value: unknown): string {
  const document = new Document(value, { version: '1.1', customTags: withoutMerge, sortMapEntries: true })
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value !== 'string') return
      const isText = scalarOf(node.value, true, undefined).kind === 'string' && node.value !== '<<'
      // A block scalar takes its indentation from its first line, so that line must not start with whitespace.
      const isBadBlock = /^\s/.test(node.value) && node.value.includes('\n')
      if (!isText || isBadBlock || escapeForYaml(node.value) !== node.value) node.type = 'QUOTE_DOUBLE'
    }
  })
  return escapeForYaml(document.toString({ lineWidth: 0, doubleQuotedMinMultiLineLength: Number.POSITIVE_INFINITY, indentSeq: false }))
}

/** Removes the merge tag, because with it the library never quotes the string `<<`. */
const withoutMerge = (tags: Tags): Tags => tags.filter(tag => typeof tag === 'string' || tag.tag !== mergeTag)
const mergeTag = 'tag:yaml.org,2002:merge'

const unreadable = /[^\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u

// These constants guard against excessive alias expansion. They limit the fraction of values in a large document that
// may come from aliases (go-yaml's `allowedAliasRatio`).
const fewValues = 1000
const fewAliased = 100
const ratioFalls = { from: 400_000, to: 4_000_000 }

const allowedRatio = (values: number): number => {
  const { from, to } = ratioFalls
  return 0.99 - 0.89 * Math.min(1, Math.max(0, (values - from) / (to - from)))
}

/**
 * The maximum JSON size that aliases may add, which equals the limit for a request body. The ratio does not bound this,
 * since one value can be a megabyte.
 */
const aliasedBytesMax = 3 << 20
const valueBytes = 3 // Two quotes or brackets, and a comma.
const doublesMax = 100
const shownKeyCharactersMax = 256

type JsonMap = Record<string, unknown>

class YamlReader {
  readonly doubles: string[] = []
  /** The targets of the aliases that are being followed. */
  readonly #open = new Set<YamlNode>()
  #values = 0
  #aliased = 0
  #aliasedBytes = 0
  #depth = 0

  value(node: YamlNode): unknown {
    this.#count(node)
    if (node.type === 'alias') return this.#behind(node, target => this.value(target))
    if (node.type === 'scalar') return jsonOf(scalarAt(node))
    this.#enter()
    const value = node.type === 'list' ? node.items.map(item => this.value(item)) : this.#fill({}, node)
    this.#depth--
    return value
  }

  /** Checks the depth again, because aliases can nest a value more deeply than the source text does. */
  #enter(): void {
    if (++this.#depth > nestingMax) throw new Error(`yaml: exceeded max depth of ${nestingMax}`)
  }

  /** Adds the entries in source order, so a merge (`<<`) also overwrites keys that precede it. */
  #fill(map: JsonMap, { items, line }: CollectionNode): JsonMap {
    for (let at = 0; at < items.length; at += 2) {
      const [key, value] = [items[at] as YamlNode, items[at + 1] as YamlNode]
      if (isMergeKey(key)) {
        this.#count(key)
        // Merge in reverse order, because earlier maps in the list take precedence.
        for (const item of value.type === 'list' ? [...value.items].reverse() : [value]) this.#merge(map, item, line)
        continue
      }
      const name = this.#keyOf(key)
      const inner = this.value(value)
      if (Object.hasOwn(map, name) && this.doubles.length < doublesMax) {
        this.doubles.push(`line ${value.line}: key ${JSON.stringify(name.slice(0, shownKeyCharactersMax))} already set in map`)
      }
      setOwn(map, name, inner)
    }
    return map
  }

  #merge(map: JsonMap, node: YamlNode, line: number): void {
    this.#count(node)
    if (node.type === 'alias') return this.#behind(node, target => this.#merge(map, target, line))
    if (node.type !== 'map') throw new YamlError(line, 'map merge requires map or sequence of maps as the value')
    this.#enter()
    this.#fill(map, node)
    this.#depth--
  }

  #behind<T>({ name, target }: AliasNode, read: (target: YamlNode) => T): T {
    if (this.#open.has(target)) throw new Error(`yaml: anchor '${name}' value contains itself`)
    this.#open.add(target)
    const value = read(target)
    this.#open.delete(target)
    return value
  }

  #keyOf(node: YamlNode): string {
    this.#count(node)
    if (node.type === 'alias') return this.#behind(node, target => this.#keyOf(target))
    if (node.type !== 'scalar') throw new YamlError(node.line, 'invalid map key: a map or a list')
    const value = scalarAt(node)
    if (value.kind === 'null') throw new YamlError(node.line, 'unsupported map key: null')
    return value.asKey
  }

  #count(node: YamlNode): void {
    this.#values++
    if (this.#open.size === 0) return
    this.#aliased++
    this.#aliasedBytes += valueBytes + (node.type === 'scalar' ? node.text.length + (node.tag?.length ?? 0) : 0)
    const isMostly = this.#aliased > fewAliased && this.#values > fewValues && this.#aliased / this.#values > allowedRatio(this.#values)
    if (isMostly || this.#aliasedBytes > aliasedBytesMax) throw new Error('yaml: document contains excessive aliasing')
  }
}

function scalarAt({ text, isPlain, tag, line }: ScalarNode): ScalarValue {
  try {
    return scalarOf(text, isPlain, tag)
  } catch (error) {
    throw new YamlError(line, error instanceof Error ? error.message : String(error))
  }
}

const isMergeKey = (key: YamlNode): boolean =>
  key.type === 'scalar' && key.text === '<<' && ((key.isPlain && key.tag === undefined) || key.tag === mergeTag)

function jsonOf({ kind, value }: ScalarValue): unknown {
  if (kind === 'float' && !Number.isFinite(value as number)) throw new Error(`json: unsupported value: ${value}`)
  return value
}
