// Translates the actions on objects. A request that changed nothing is left out, because a rejected one would end the
// experiment.

import { formatTime } from '../../../kubernetes/object/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import type { ObjectAction } from '../actions/index.js'
import { formatKindAndName, type ObjectRef, readObjects, restartPatch } from '../manifests/index.js'
import { findEffects, type ObjectRequest } from './request-effects.js'
import { leaveOut, type TimedAction, type Translation } from './step.js'

const changedNothing = 'it was rejected, or has changed nothing'
/** People share the file, so it has no Secret. */
const noSecrets = 'a saved file holds no Secret: add it to `manifests` yourself'

type TimedObjectAction = TimedAction<ObjectAction>

export function translateObjectActions(
  history: ClusterHistory,
  actions: readonly TimedObjectAction[]
): Map<TimedAction, Translation> {
  const requestsByAction = new Map(actions.map(action => [action, requestsOf(history, action)]))
  const effects = findEffects(history, [...requestsByAction.values()].flat())
  const translations = new Map<TimedAction, Translation>()
  for (const [action, requests] of requestsByAction) {
    const objects = requests.map(({ object }) => object)
    const changed = requests.flatMap(request => (effects.has(request) ? request.object : []))
    const { step, omission } = translateObjectAction(history, action, objects, changed)
    const versions = requests.flatMap(request => effects.get(request) ?? [])
    const effect = versions.sort((a, b) => a.revision - b.revision).at(-1)
    translations.set(action, { ...(step && effect && { step: { ...step, effect } }), ...(omission && { omission }) })
  }
  return translations
}

function requestsOf(history: ClusterHistory, action: TimedObjectAction): ObjectRequest[] {
  const { atUs, deed } = action
  const isWritten = deed.action === 'apply' || deed.action === 'edit'
  return objectsOf(history, action).map(object => {
    if (deed.action === 'remove') return { atUs, object, fields: undefined, isWritten }
    return { atUs, object, fields: deed.action === 'apply' ? object : patchOf(history, deed, atUs), isWritten }
  })
}

function translateObjectAction(
  history: ClusterHistory,
  { atUs, deed }: TimedObjectAction,
  objects: readonly ObjectRef[],
  changed: readonly ObjectRef[]
): Translation {
  if (objects.length === 0)
    return leaveOut(deed.action === 'apply' ? changedNothing : 'the playground no longer has that object')
  const [first] = changed
  if (first === undefined) return leaveOut(changedNothing)
  if (deed.action === 'apply') return translateApply(objects, changed)
  const { name, namespace = 'default' } = first.metadata
  const scope = namespace === 'default' ? {} : { namespace }
  const pattern = patternOf(first as TracedObject)
  const target = `${resourceOf(first)}/${pattern ?? name}`
  const comment = pattern && { comment: `This was ${name}.` }
  if (deed.action === 'remove')
    return { step: { words: ['delete', pattern ?? name], fields: { delete: target, ...scope }, ...comment } }
  if (first.kind === 'Secret') return leaveOut(noSecrets)
  const fields = { patch: target, ...scope, with: patchOf(history, deed, atUs) }
  return { step: { words: [deed.action, pattern ?? name], fields, ...comment } }
}

function patchOf(history: ClusterHistory, action: ObjectAction, atUs: number): object {
  if (action.action === 'edit') return action.patch
  if (action.action === 'scale') return { spec: { replicas: action.replicas } }
  // The playground's own time gives the new ReplicaSet the same name, on which later steps may rely.
  return restartPatch(formatTime(history.time.msAt(atUs)))
}

function translateApply(objects: readonly ObjectRef[], changed: readonly ObjectRef[]): Translation {
  const kept = changed.filter(({ kind }) => kind !== 'Secret')
  const reasons = [
    ...(changed.length < objects.length ? [changedNothing] : []),
    ...(kept.length < changed.length ? [noSecrets] : [])
  ]
  const reason = reasons.join(', or ')
  const [first] = kept
  if (first === undefined) return leaveOut(reason)
  const part = objects.flatMap(object => (kept.includes(object) ? [] : formatKindAndName(object))).join(', ')
  const step = { words: ['apply', first.metadata.name], fields: { apply: kept } }
  return { step, ...(part !== '' && { omission: { part, reason } }) }
}

/** A generated name differs in each run, so a step needs a pattern for it. */
export const patternOf = ({ metadata: { generateName, name, labels } }: TracedObject): string | undefined =>
  typeof generateName === 'string' && name.length === generateName.length + suffixLength && !isOfStatefulSet(labels)
    ? `${generateName}*`
    : undefined

const suffixLength = 5

const isOfStatefulSet = (labels: unknown): boolean => Object.hasOwn(labels ?? {}, 'statefulset.kubernetes.io/pod-name')

function objectsOf(history: ClusterHistory, { atUs, deed }: TimedObjectAction): readonly ObjectRef[] {
  const found = deed.action === 'apply' ? readObjects(deed.text) : [history.objectAt(deed.key, atUs) ?? []].flat()
  return typeof found === 'string' ? [] : found
}

/** Names a kind as kubectl does. A custom kind needs its group, because a built-in one may have the same name. */
function resourceOf({ apiVersion, kind }: ObjectRef): string {
  const [, group = ''] = apiVersion.split('/').reverse()
  const isBuiltIn = !group.includes('.') || group.endsWith('.k8s.io')
  return isBuiltIn ? kind.toLowerCase() : `${kind.toLowerCase()}.${group}`
}
