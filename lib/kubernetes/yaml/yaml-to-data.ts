// Converts YAML text to the same plain data as upstream, which uses sigs.k8s.io/yaml on top of go-yaml v2.
//
// The dialect is YAML 1.1 with some exceptions. `9:30` and dates are strings, `0o400` and `0400` are octal, `y` and
// `on` are true, and keys become strings. Alias expansion is bounded.

import { Document, type Tags, visit } from 'yaml'
import { escapeForYaml } from '../../runtime/std/index.js'
import { checkSizeLimits, nestingMax, setOwn } from '../object/index.js'
import { YamlError } from './error.js'
import {
  type AliasNode,
  type CollectionNode,
  type ListItemListener,
  parseYamlTrees,
  type ScalarNode,
  type YamlNode
} from './parser.js'
import type { YamlDialect } from './read-scalars-from-text.js'
import { resolveScalar, type ScalarValue } from './scalar.js'

export interface YamlDocument {
  readonly value: unknown
  /** Upstream's error message for duplicate map keys, if there are any. The last value of a duplicate key wins. */
  readonly duplicates: string | undefined
}

export interface LocatedDocument extends YamlDocument {
  readonly line: number
}

/** Reads the first document. For invalid input, it throws an error with the reason and, where it is known, the line. */
export function readYaml(text: string, dialect: YamlDialect = 'file'): YamlDocument {
  const [{ value = null, duplicates = undefined } = {}] = readYamlDocuments(text, dialect)
  return { value, duplicates }
}

/** Yields every document in the text, including empty ones. */
export function* readYamlDocuments(
  input: string,
  dialect: YamlDialect = 'file',
  onListItem?: ListItemListener
): Generator<LocatedDocument> {
  const text = input.includes('\r') ? input.replace(/\r\n?/g, '\n') : input // Both CR and CRLF are line breaks in YAML.
  const invalidIndex = text.search(invalidCharacter)
  if (invalidIndex >= 0)
    throw new YamlError(text.slice(0, invalidIndex).split('\n').length, 'control characters are not allowed')
  for (const tree of parseYamlTrees(text, dialect, onListItem)) {
    const reader = new YamlReader()
    const value = reader.value(tree)
    const sizeError = checkSizeLimits(value)
    if (sizeError !== undefined) throw new Error(`yaml: ${sizeError}`)
    const { duplicateKeys } = reader
    yield {
      value,
      line: tree.line,
      duplicates:
        duplicateKeys.length === 0
          ? undefined
          : `yaml: unmarshal errors:\n${duplicateKeys.map(line => `  ${line}`).join('\n')}`
    }
  }
}

/** Converts a part of a document that a `ListItemListener` has received. */
export const valueOfNode = (node: YamlNode): unknown => new YamlReader().value(node)

/** Formats plain data as YAML, such that YAML 1.1 and 1.2 parsers read the same strings, numbers and booleans. */
export function formatYaml(value: unknown): string {
  const document = new Document(value, { version: '1.1', customTags: withoutMerge, sortMapEntries: true })
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value !== 'string') return
      const isText = resolveScalar(node.value, true, undefined).kind === 'string' && node.value !== '<<'
      // A block scalar takes its indentation from its first line, so that line must not start with whitespace.
      const isBadBlock = /^\s/.test(node.value) && node.value.includes('\n')
      if (!isText || isBadBlock || escapeForYaml(node.value) !== node.value) node.type = 'QUOTE_DOUBLE'
    }
  })
  return escapeForYaml(
    document.toString({ lineWidth: 0, doubleQuotedMinMultiLineLength: Number.POSITIVE_INFINITY, indentSeq: false })
  )
}

/** Removes the merge tag, because with it the library never quotes the string `<<`. */
const withoutMerge = (tags: Tags): Tags => tags.filter(tag => typeof tag === 'string' || tag.tag !== mergeTag)
const mergeTag = 'tag:yaml.org,2002:merge'

const invalidCharacter = /[^\t\n\r\x20-\x7e\x85\xa0-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u

// These constants guard against excessive alias expansion. They limit the fraction of values in a large document that
// may come from aliases (go-yaml's `allowedAliasRatio`).
const ratioCheckValuesMin = 1000
const ratioCheckAliasedMin = 100
const aliasRatioRange = { from: 400_000, to: 4_000_000 }

const allowedAliasRatio = (values: number): number => {
  const { from, to } = aliasRatioRange
  return 0.99 - 0.89 * Math.min(1, Math.max(0, (values - from) / (to - from)))
}

/**
 * The maximum JSON size that aliases may add, which equals the limit for a request body. The ratio does not bound this,
 * since one value can be a megabyte.
 */
const aliasedBytesMax = 3 << 20
const valueOverheadBytes = 3 // Two quotes or brackets, and a comma.
const duplicateKeysMax = 100
const reportedKeyCharactersMax = 256

type JsonMap = Record<string, unknown>

class YamlReader {
  readonly duplicateKeys: string[] = []
  /** The targets of the aliases that are being followed. */
  readonly #activeAliasTargets = new Set<YamlNode>()
  #valueCount = 0
  #aliasedCount = 0
  #aliasedBytes = 0
  #depth = 0

  value(node: YamlNode): unknown {
    this.#count(node)
    if (node.type === 'alias') return this.#followAlias(node, target => this.value(target))
    if (node.type === 'scalar') return jsonOf(resolveScalarNode(node))
    this.#enter()
    const value = node.type === 'list' ? node.items.map(item => this.value(item)) : this.#fillMap({}, node)
    this.#depth--
    return value
  }

  /** Checks the depth again, because aliases can nest a value more deeply than the source text does. */
  #enter(): void {
    if (++this.#depth > nestingMax) throw new Error(`yaml: exceeded max depth of ${nestingMax}`)
  }

  /** Adds the entries in source order, so a merge (`<<`) also overwrites keys that precede it. */
  #fillMap(map: JsonMap, { items, line }: CollectionNode): JsonMap {
    for (let index = 0; index < items.length; index += 2) {
      const [key, value] = [items[index] as YamlNode, items[index + 1] as YamlNode]
      if (isMergeKey(key)) {
        this.#count(key)
        // Merge in reverse order, because earlier maps in the list take precedence.
        for (const item of value.type === 'list' ? value.items.toReversed() : [value]) this.#merge(map, item, line)
        continue
      }
      const name = this.#keyOf(key)
      const inner = this.value(value)
      if (Object.hasOwn(map, name) && this.duplicateKeys.length < duplicateKeysMax) {
        this.duplicateKeys.push(
          `line ${value.line}: key ${JSON.stringify(name.slice(0, reportedKeyCharactersMax))} already set in map`
        )
      }
      setOwn(map, name, inner)
    }
    return map
  }

  #merge(map: JsonMap, node: YamlNode, line: number): void {
    this.#count(node)
    if (node.type === 'alias') return this.#followAlias(node, target => this.#merge(map, target, line))
    if (node.type !== 'map') throw new YamlError(line, 'map merge requires map or sequence of maps as the value')
    this.#enter()
    this.#fillMap(map, node)
    this.#depth--
  }

  #followAlias<T>({ name, target }: AliasNode, read: (target: YamlNode) => T): T {
    if (this.#activeAliasTargets.has(target)) throw new Error(`yaml: anchor '${name}' value contains itself`)
    this.#activeAliasTargets.add(target)
    const value = read(target)
    this.#activeAliasTargets.delete(target)
    return value
  }

  #keyOf(node: YamlNode): string {
    this.#count(node)
    if (node.type === 'alias') return this.#followAlias(node, target => this.#keyOf(target))
    if (node.type !== 'scalar') throw new YamlError(node.line, 'invalid map key: a map or a list')
    const value = resolveScalarNode(node)
    if (value.kind === 'null') throw new YamlError(node.line, 'unsupported map key: null')
    return value.asKey
  }

  #count(node: YamlNode): void {
    this.#valueCount++
    if (this.#activeAliasTargets.size === 0) return
    this.#aliasedCount++
    this.#aliasedBytes += valueOverheadBytes + (node.type === 'scalar' ? node.text.length + (node.tag?.length ?? 0) : 0)
    const exceedsRatio =
      this.#aliasedCount > ratioCheckAliasedMin &&
      this.#valueCount > ratioCheckValuesMin &&
      this.#aliasedCount / this.#valueCount > allowedAliasRatio(this.#valueCount)
    if (exceedsRatio || this.#aliasedBytes > aliasedBytesMax)
      throw new Error('yaml: document contains excessive aliasing')
  }
}

function resolveScalarNode({ text, isPlain, tag, line }: ScalarNode): ScalarValue {
  try {
    return resolveScalar(text, isPlain, tag)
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
