// Names the fields of API objects that are private: the data of Secrets, and whatever containers have produced.

import type { TracedObject } from '../record.js'
import { concealEventMessage, concealOutput, quotingEventReasons } from './kubelet-messages.js'
import { type Conceal, hiddenText, hide } from './private-text.js'

type Fields = Readonly<Record<string, any>>

const statusLists = ['initContainerStatuses', 'containerStatuses', 'ephemeralContainerStatuses']
/** An init container may have copied a Secret into the file that a variable comes from. */
const secretVariablePattern = /"(?:secretKeyRef|secretRef|fileKeyRef)":/

/** If the JSON of an object matches the pattern of its kind, the object may have a private field. */
const privateFieldPatterns = new Map([
  ['Secret', /^/],
  ['Pod', /"(?:terminated|waiting)":\{[^{}]*"message":/],
  ['Event', new RegExp(`"reason":"(?:${quotingEventReasons.join('|')})"`)]
])

/** Most objects have nothing to redact, and need not be parsed. */
export const needsRedaction = (kind: string, json: string): boolean =>
  privateFieldPatterns.get(kind)?.test(json) === true

export const redactObject = (object: TracedObject): TracedObject =>
  object.kind === 'Secret' ? redactSecret(object) : concealContainerText(object, hide)

/** Only the keys of the data remain. Annotations go too, because kubectl and other tools keep the manifest in one. */
function redactSecret({ data, stringData, metadata, ...rest }: TracedObject): TracedObject {
  const { annotations: _, ...publicMetadata } = metadata ?? {}
  return {
    ...rest,
    metadata: publicMetadata as TracedObject['metadata'],
    ...(data !== undefined && { data: hideValues(data) }),
    ...(stringData !== undefined && { stringData: hideValues(stringData) })
  }
}

const hideValues = (data: unknown): Fields =>
  Object.fromEntries(Object.keys(isFields(data) ? data : {}).map(key => [key, hiddenText]))

const isFields = (value: unknown): value is Fields => typeof value === 'object' && value !== null

export function concealContainerText(object: TracedObject, conceal: Conceal): TracedObject {
  if (object.kind === 'Pod') return concealPod(object, conceal)
  if (object.kind !== 'Event') return object
  const concealMessage: Conceal = message => concealEventMessage(object.reason, message, conceal)
  return mapText(mapText(object, 'message', concealMessage), 'note', concealMessage)
}

function concealPod(pod: TracedObject, conceal: Conceal): TracedObject {
  if (!isFields(pod.status)) return pod
  const hasSecretVariables = (): boolean => secretVariablePattern.test(JSON.stringify(pod.spec ?? {}))
  const concealState = (state: Fields): Fields => {
    const name = isFields(state.terminated) ? 'terminated' : 'waiting'
    const details = state[name]
    if (details?.message === undefined || !isPrivateState(name, String(details.reason), hasSecretVariables))
      return state
    return { ...state, [name]: mapText(details, 'message', message => concealOutput(message, conceal)) }
  }
  const concealStatus = (container: Fields): Fields => ({
    ...container,
    ...(isFields(container?.state) && { state: concealState(container.state) }),
    ...(isFields(container?.lastState) && { lastState: concealState(container.lastState) })
  })
  const status = { ...pod.status }
  for (const list of statusLists) if (Array.isArray(status[list])) status[list] = status[list].map(concealStatus)
  return { ...pod, status }
}

/** Before a program has run, a message can only quote the variables of its container. */
function isPrivateState(name: 'terminated' | 'waiting', reason: string, hasSecretVariables: () => boolean): boolean {
  if (/^(?:Start|RunContainer|CreateContainer(?:Config)?)Error$/.test(reason)) return hasSecretVariables()
  return name === 'terminated' || reason.endsWith('HookError')
}

const mapText = <F extends Fields>(fields: F, name: string, map: Conceal): F =>
  typeof fields[name] === 'string' ? { ...fields, [name]: map(fields[name]) } : fields
