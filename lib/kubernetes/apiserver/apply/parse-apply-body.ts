// Parses the body of a server-side apply request. It has only the fields that the client manages, so it is plain data
// instead of a complete object.

import { decodeTextFile } from '../../../runtime/std/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { errors } from '../../object/index.js'
import type { YamlDocument } from '../../yaml/index.js'
import type { ExpectedType, FieldValidation } from '../request/decoding.js'
import { parseYaml } from '../request/yaml.js'

export type ApplyConfiguration = Record<string, unknown> & { metadata?: Record<string, unknown> }

/**
 * Throws if the body is malformed, has the wrong kind, or sets managedFields. Depending on `validation`, duplicate keys
 * are ignored, added to `warnings`, or rejected.
 */
export function readConfiguration(
  body: Uint8Array,
  expected: ExpectedType,
  validation: FieldValidation,
  warnings: string[],
  gates: Gates
): ApplyConfiguration {
  const subject = gates.has('EarlyPatchDecoding') ? 'patch' : 'YAML'
  const { value, duplicates } = parse(body, subject)
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw decodeError(subject, 'the configuration must be a map')
  const configuration = value as ApplyConfiguration
  const { apiVersion, kind, metadata } = configuration
  if (apiVersion !== expected.apiVersion || kind !== expected.kind) {
    throw errors.badRequest(`invalid object type: ${formatGroupVersionKind(textOf(apiVersion), textOf(kind))}`)
  }
  if (metadata?.managedFields !== undefined && metadata.managedFields !== null)
    throw errors.badRequest('metadata.managedFields must be nil')
  if (duplicates !== undefined && validation !== 'Ignore') {
    const reason = `error converting YAML to JSON: ${duplicates}`
    if (validation === 'Strict') throw errors.badRequest(`error strict decoding ${subject}: ${reason}`)
    warnings.push(reason)
  }
  return configuration
}

function parse(body: Uint8Array, subject: 'patch' | 'YAML'): YamlDocument {
  try {
    return parseYaml(decodeTextFile(body))
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    // Upstream fails earlier with another message, because it converts the body for the audit log unless it looks like
    // JSON.
    if (subject === 'patch' && !/^\s*\{/.test(new TextDecoder().decode(body)))
      throw errors.badRequest(`error encoding patch: ${reason}`)
    throw decodeError(subject, `error converting YAML to JSON: ${reason}`)
  }
}

const decodeError = (subject: string, reason: string) => errors.badRequest(`error decoding ${subject}: ${reason}`)

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')

/** Returns text such as `apps/v1, Kind=Deployment`. The core group is written as an empty string. */
export const formatGroupVersionKind = (apiVersion: string, kind: string): string =>
  `${apiVersion.includes('/') ? apiVersion : `/${apiVersion}`}, Kind=${kind}`
