// Parses the names of objects and actors in the history, and turns them into the words of a sentence.

export interface ObjectName {
  /** The kind without its group. */
  readonly kind: string
  readonly group: string
  readonly namespace: string
  readonly name: string
}

export function parseObjectName(object: string): ObjectName {
  const [groupKind = '', namespace = '', ...name] = object.split('/')
  const [kind = '', ...group] = groupKind.split('.')
  return { kind, group: group.join('.'), namespace, name: name.join('/') }
}

export const nodeNamed = (name: string): string => `Node//${name}`

export const machineOf = (address: string): string => address.split('/')[0] as string
export const actorOf = (address: string): string => address.slice(address.indexOf('/') + 1)

const otherControllers = /(?:garbage-collector|-autoscaler|-binder|-provisioner)$/
export const isController = (address: string): boolean =>
  address.endsWith('-controller') || otherControllers.test(address)

/**
 * Names an actor as the subject of a sentence. Only one instance of a controller works at a time, so its machine is
 * left out.
 */
export function describeActor(address: string): string {
  const actor = actorOf(address)
  if (isController(address)) return actor
  if (actor === 'kubelet') return `${machineOf(address)}'s kubelet`
  return actor === 'reconciler' ? machineOf(address) : address
}

/** Names an object in a sentence about `subject`, which the reader already knows. */
export function describeObject(object: string, subject: string): string {
  const { kind, namespace, name } = parseObjectName(object)
  if (name === '') return `the ${object}`
  if (kind === 'Node') return name
  const noun = kind === 'Pod' ? 'pod' : kind
  if (object === subject) return `the ${noun}`
  const subjectNamespace = parseObjectName(subject).namespace
  const isElsewhere = namespace !== '' && namespace !== (subjectNamespace || 'default') && kind !== 'Lease'
  return `${noun} ${isElsewhere ? `${namespace}/` : ''}${name}`
}

/** Replaces the first `{}` with an object's name. Later ones may be part of an error message. */
export const fillIn = (text: string, object: string, subject: string): string =>
  text.replace('{}', () => describeObject(object, subject))
