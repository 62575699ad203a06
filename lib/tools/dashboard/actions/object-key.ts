// Reads the store keys that identify objects in actions, such as `deployments/default/web` or `minions/worker-1`.

import { names } from '../../../kubernetes/names/index.js'

export interface ObjectKey {
  readonly group: string
  readonly plural: string
  /** The key of a custom resource does not tell its kind. */
  readonly kind: string | undefined
  readonly namespace: string | undefined
  readonly name: string
}

/** Returns undefined if no object can have this key. */
export function parseObjectKey(key: string): ObjectKey | undefined {
  const builtIn = Object.values(names).find(({ storagePrefix }) => key.startsWith(`${storagePrefix}/`))
  const segments = key.split('/')
  const [group = '', plural = ''] = builtIn === undefined ? segments : [builtIn.group, builtIn.plural]
  const path = segments.slice(builtIn?.storagePrefix.split('/').length ?? 2)
  const name = path.at(-1)
  if (name === undefined || path.length > 2 || segments.includes('')) return undefined
  const namespace = path.length === 2 ? path[0] : undefined
  if (builtIn !== undefined && builtIn.namespaced !== (namespace !== undefined)) return undefined
  return { group, plural, kind: builtIn?.kind, namespace, name }
}

/** Names the object for a sentence, such as "Node worker-1" or "Deployment web in shop". */
export function describeObjectKey(key: string): string {
  const parsed = parseObjectKey(key)
  if (parsed === undefined) return key
  const { group, plural, kind = `${plural}.${group}`, namespace = 'default', name } = parsed
  return namespace === 'default' ? `${kind} ${name}` : `${kind} ${name} in ${namespace}`
}
