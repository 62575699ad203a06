// YAML: a body that its sender calls YAML. Clients in Go send JSON as that, and reading it as what it is takes a hundredth of the time.

import { findDuplicateFields, mayHaveDuplicates, nestingMax, readJson, sizeFault } from '../../object/index.js'
import { type ReadYaml, readYaml } from '../../yaml/index.js'

/** Throws an Error that says what is wrong, and in which line. */
export function parseYaml(text: string): ReadYaml {
  const json = text.startsWith('{') ? jsonOrNone(text) : undefined
  const fault = text.length > 2 * nestingMax ? sizeFault(json) : undefined
  if (fault !== undefined) throw new Error(`yaml: ${fault}`)
  const isPlain = json !== undefined && !(mayHaveDuplicates(text, json) && findDuplicateFields(text).length > 0)
  return isPlain ? { value: json, duplicates: undefined } : readYaml(text)
}

function jsonOrNone(text: string): object | undefined {
  try {
    return readJson(text) as object
  } catch {
    return undefined
  }
}
