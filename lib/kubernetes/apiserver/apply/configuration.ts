// Parses the body of a server-side apply request. It has only the fields that the client manages, so it is plain data
// instead of a complete object.

import { savedText } from '../../../runtime/std/index.js'
import type { Gates } from '../../gates/index.js'
import { errors } from '../../object/index.js'
import type { ReadYaml } from '../../yaml/index.js'
import type { Expected, FieldValidation } from '../request/decoding.js'
import { parseYaml } from '../request/yaml.js'

export type Configuration = Record<string, unknown> & { metadata?: Record<string, unknown> }

/** Throws if the body is malformed or has the wrong kind. Duplicate keys are reported in `warnings`. */
export function readConfiguration(
  body: Uint8Array,
  expected: Expected,
  validation: FieldValidation,
  warnings: string[],
  gates: Gates
): Configuration {
  const subject = gates.has('EarlyPatchDecoding') ? 'patch' : 'YAML'
  const { value, duplicates } = parse(body, subject)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw undecodable(subject, 'the configuration must be a map')
  const stated = value as Configuration
  const { apiVersion, kind, metadata } = stated
  if (apiVersion !== expected.apiVersion || kind !== expected.kind) {
    throw errors.badRequest(`invalid object type: ${typeText(textOf(apiVersion), textOf(kind))}`)
  }
  if (metadata?.managedFields !== undefined && metadata.managedFields !== null)
    throw errors.badRequest('metadata.managedFields must be nil')
  if (duplicates !== undefined && validation !== 'Ignore') {
    const why = `error converting YAML to JSON: ${duplicates}`
    if (validation === 'Strict') throw errors.badRequest(`error strict decoding ${subject}: ${why}`)
    warnings.push(why)
  }
  return stated
}

function parse(body: Uint8Array, subject: 'patch' | 'YAML'): ReadYaml {
  try {
    return parseYaml(savedText(body))
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error)
    // Upstream fails earlier with another message, because it converts the body for the audit log unless it looks like JSON.
    if (subject === 'patch' && !/^\s*\{/.test(new TextDecoder().decode(body))) throw errors.badRequest(`error encoding patch: ${why}`)
    throw undecodable(subject, `error converting YAML to JSON: ${why}`)
  }
}

const undecodable = (subject: string, why: string) => errors.badRequest(`error decoding ${subject}: ${why}`)

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')

/** Returns text such as `apps/v1, Kind=Deployment`. The core group is written as an empty string. */
export const typeText = (apiVersion: string, kind: string): string =>
  `${apiVersion.includes('/') ? apiVersion : `/${apiVersion}`}, Kind=${kind}`
