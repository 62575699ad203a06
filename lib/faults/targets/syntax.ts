// Parses a target without checking that it exists. docs/reference/faults.md lists the forms.

import { parseLabelSelector, type Selector } from '../../kubernetes/object/index.js'
import { FaultError } from '../fault.js'

/** A comma-separated target consists either entirely of pods or entirely of other names. */
export type ParsedTarget =
  | { readonly of: 'parts'; readonly names: readonly string[] }
  | { readonly of: 'pods'; readonly pods: readonly PodTerm[] }

export type PodTerm =
  | { readonly namespace: string; readonly name: string }
  | { readonly namespace: string; readonly selector: string; readonly parsed: Selector }

export const targetLengthMax = 4_096

const podPrefix = /^pods?\//
/** A namespace never contains a dot, which distinguishes it from the prefix of most label keys. */
const namespacePrefix = /^([a-z0-9][-a-z0-9]*)\/(.*)$/s

/** Throws a `FaultError` if the syntax is invalid. */
export function parseTarget(text: string, defaultNamespace = 'default'): ParsedTarget {
  if (text.length > targetLengthMax) throw new FaultError(`a target has at most ${targetLengthMax} characters`)
  if (isLabelTarget(text)) return { of: 'pods', pods: [parseLabelTerm(text, defaultNamespace)] }
  const names = text.split(',')
  if (!names.every(name => /^[!-~]+$/.test(name) && !name.endsWith('/')))
    throw new FaultError(
      `${JSON.stringify(text)} is not a valid target: write scheduler, worker-1, zone/a, pod/web-0, or a comma-separated list`
    )
  const pods = names.filter(name => podPrefix.test(name))
  if (pods.length === 0) return { of: 'parts', names: names.map(toPartName) }
  if (pods.length < names.length)
    throw new FaultError(`${text} mixes pods with other targets: write pod/ before each, or use two faults`)
  return { of: 'pods', pods: pods.map(name => splitNamespace(name, defaultNamespace)) }
}

/** Parses a text that may be something other than a target. Returns undefined if it is. */
export function tryParseTarget(text: string, defaultNamespace?: string): ParsedTarget | undefined {
  try {
    return parseTarget(text, defaultNamespace)
  } catch (error) {
    if (error instanceof FaultError) return undefined
    throw error
  }
}

/** Accepts a node as kubectl names it, and a component as the `holderIdentity` of its Lease names it. */
const toPartName = (name: string): string =>
  name.replace(/^nodes?\//, '').replace(/(?<=\/(scheduler|controller-manager))_[\w-]+$/, '')

function splitNamespace(text: string, defaultNamespace: string): { namespace: string; name: string } {
  const rest = text.replace(podPrefix, '')
  const [, namespace = defaultNamespace, name = rest] = namespacePrefix.exec(rest) ?? []
  return { namespace, name }
}

function parseLabelTerm(text: string, defaultNamespace: string): PodTerm {
  const { namespace, name: selector } = splitNamespace(text, defaultNamespace)
  const result = parseLabelSelector(selector)
  if (!result.ok) throw new FaultError(`${JSON.stringify(selector)} is not a valid label selector: ${result.fault}`)
  return { namespace, selector, parsed: result.selector }
}

export const isLabelTarget = (text: string): boolean => podPrefix.test(text) && /[=!(]/.test(text)

/** Splits a name such as `store:leader`. A bare `leader` or `follower` is one of the store. */
export const splitRole = (name: string): string[] =>
  name === 'leader' || name === 'follower' ? ['store', name] : name.split(':')

export const isGlob = (name: string): boolean => /[*?]/.test(name)
