// Parses a request body whose content type is YAML.
//
// Go clients send JSON under that type, and a JSON parser is a hundred times faster. Upstream always uses go-yaml,
// which rejects or changes some valid JSON. The fast path therefore takes only the bodies on which both parsers are
// sure to agree.

import { checkSizeLimits, findDuplicateFields, mayHaveDuplicates, nestingMax, readJson } from '../../object/index.js'
import { keyCharactersMax, readYaml, type YamlDocument, YamlError } from '../../yaml/index.js'

/** Throws an error with go-yaml's message if the text is invalid. */
export function parseYaml(text: string): YamlDocument {
  const json = text.startsWith('{') && !textMayDiffer(text) ? tryParseJson(text) : undefined
  const problem = text.length > 2 * nestingMax ? checkSizeLimits(json) : undefined
  if (problem !== undefined) throw new Error(`yaml: ${problem}`)
  const canUseJson =
    json !== undefined &&
    !valueMayDiffer(json) &&
    !(mayHaveDuplicates(text, json) && findDuplicateFields(text).length > 0)
  try {
    return canUseJson ? { value: json, duplicates: undefined } : readYaml(text, 'body')
  } catch (error) {
    throw error instanceof YamlError ? new Error(error.upstreamMessage) : error
  }
}

/**
 * Matches text that YAML may parse differently from JSON. This covers control characters, Unicode line breaks, `\/`,
 * escaped surrogates, and a colon that may be too far from its key.
 */
const ambiguousTextPattern = /[\x7f-\x9f\u2028\u2029\ufffe\uffff]|\\(?:\/|u[dD][89a-fA-F])|"[ \t\r\n]+:/

/** YAML allows tabs between the braces, but not at the start of a line after the closing brace. */
const textMayDiffer = (text: string): boolean =>
  ambiguousTextPattern.test(text) || text.includes('\t', text.lastIndexOf('}'))

/** A quoted key of this length is within YAML's limit, even if every character is written as a six-character escape. */
const safeKeyLengthMax = Math.floor((keyCharactersMax - 2) / 6)

/** Looks for a long key, and for a number such as 1e999, which YAML reads as a string. */
function valueMayDiffer(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return typeof value === 'number' && !Number.isFinite(value)
  if (Array.isArray(value)) return value.some(valueMayDiffer)
  for (const key in value)
    if (key.length > safeKeyLengthMax || valueMayDiffer((value as Record<string, unknown>)[key])) return true
  return false
}

function tryParseJson(text: string): object | undefined {
  try {
    return readJson(text) as object
  } catch {
    return undefined
  }
}
