// Finds the object that a user means by `KIND/NAME`. It uses only the history, so it works while the API is down.

import { names } from '../../../kubernetes/names/index.js'
import { firstNames } from '../../../runtime/std/index.js'
import type { History } from './history.js'
import { leaderSubjects } from './leaders.js'
import { type ObjectName, parseObjectName } from './names.js'

export type SubjectResult =
  { readonly ok: true; readonly object: string } | { readonly ok: false; readonly error: string }

const crdKind = 'CustomResourceDefinition.apiextensions.k8s.io'
const suggestionsMax = 3

export function parseKindAndName(text: string): { readonly kind: string; readonly name: string } | undefined {
  const [, kind, name] = /^([^/\s]+)[/\s]+([^/\s]+)$/.exec(text) ?? []
  return kind === undefined || name === undefined ? undefined : { kind, name }
}

export function findSubject(history: History, target: string, namespace = 'default'): SubjectResult {
  const text = target.trim()
  const role = text.toLowerCase().replace(/^kube-|:leader$/g, '')
  const leader = leaderSubjects.get(role === 'etcd' || role === 'leader' ? 'store' : role)
  if (leader !== undefined) return { ok: true, object: leader }
  const { kind, name } = parseKindAndName(text) ?? {}
  if (kind === undefined || name === undefined)
    return {
      ok: false,
      error: `${JSON.stringify(target)} is neither KIND/NAME, such as pod/web-0, nor a machine or component: \`kabuki chaos list\` shows those`
    }
  const ofKind = objectsOfKind(history, kind.toLowerCase(), name)
  const isInScope = (object: ObjectName): boolean => object.namespace === '' || object.namespace === namespace
  const named = ofKind.filter(object => object.name === name)
  const found = named.filter(isInScope)
  // As in kubectl, a kind without a group is the core one if there is such a kind.
  const match = found.find(({ group }) => group === '') ?? found[0]
  if (match !== undefined) return { ok: true, object: match.object }
  const missing = `the record has no change of ${kind}/${name}`
  if (named.length > 0)
    return { ok: false, error: `${missing} in the namespace ${namespace}: add \`-n ${named[0]?.namespace}\`` }
  const similar = ofKind
    .filter(object => isInScope(object) && object.name.startsWith(name.toLowerCase()))
    .map(object => object.name)
  if (similar.length > 0)
    return { ok: false, error: `${missing}: it has ${firstNames(similar.reverse(), suggestionsMax)}` }
  const reach = 'It begins when the cluster starts, and drops the oldest changes when it is full'
  return { ok: false, error: `${missing}. ${reach}. \`kubectl get ${kind} -A\` shows whether the object exists` }
}

/** Returns the objects of a kind whose names contain `part`. */
function objectsOfKind(history: History, kind: string, part: string): (ObjectName & { readonly object: string })[] {
  const matches = new Map<string, boolean>()
  const found = []
  const lowerCasePart = part.toLowerCase()
  for (const object of history.objects()) {
    if (!object.includes(part) && !object.includes(lowerCasePart)) continue
    const groupKind = object.slice(0, object.indexOf('/'))
    const isMatch = matches.getOrInsertComputed(groupKind, () => spellingsOf(history, object).includes(kind))
    if (isMatch) found.push({ ...parseObjectName(object), object })
  }
  return found
}

/** Returns the words by which kubectl accepts an object's kind. */
function spellingsOf(history: History, object: string): string[] {
  const { kind, group } = parseObjectName(object)
  const builtIn = Object.values(names).find(row => row.kind === kind && row.group === group)
  const plural = builtIn?.plural ?? history.lastWriteOf(object)?.entry.resource ?? ''
  const shortNames =
    builtIn?.shortNames ??
    history.lastWriteOf(`${crdKind}//${plural}.${group}`)?.entry.state?.shortNames?.split(',') ??
    []
  return [kind.toLowerCase(), plural, ...shortNames].flatMap(word => [word, `${word}.${group}`])
}
