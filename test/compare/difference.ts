// Difference: where what two servers say differs in meaning.
//
// What each server draws or counts for itself is replaced by a word, so that it still counts whether it is there. `null`, `{}` and a field
// that is left out are three different things, as they are for a client that reads JSON.

export type Json = null | boolean | number | string | Json[] | { [name: string]: Json }

export interface Difference {
  /** `body.spec.type` */
  readonly path: string
  readonly real: Json | undefined
  readonly own: Json | undefined
}

/** Fields whose whole value is a server's own. */
const drawnFields = new Set(['resourceVersion', 'nodePort', 'healthCheckNodePort', 'continue', 'token', 'ca.crt'])

const drawnTexts: readonly (readonly [RegExp, string])[] = [
  [/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, 'UID'],
  [/\b20[2-9]\d-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z/g, 'TIME'],
  [/\b(?:10|127)\.\d+\.\d+\.\d+\b/g, 'ADDRESS'],
  [/\b(kube-api-access|generated)-[a-z0-9]{5}\b/g, '$1-*'],
  [/(ResourceVersion in (?:record|object meta):? \(?|current: )\d+/g, '$1VERSION']
]

/** Lists whose order means nothing, with what tells their items apart. */
const identities: Readonly<Record<string, (item: any) => string>> = {
  conditions: item => item?.type,
  managedFields: item => [item?.manager, item?.operation, item?.subresource].filter(Boolean).join(' ')
}

export function plain(value: unknown, field = ''): Json {
  if (drawnFields.has(field) && typeof value !== 'object' && value !== '' && value !== 0) return field.toUpperCase()
  if (typeof value === 'string') return plainText(value)
  if (typeof value !== 'object' || value === null) return (value ?? null) as Json
  if (!Array.isArray(value)) return Object.fromEntries(Object.entries(value).map(([name, part]) => [plain(name), plain(part, name)]))
  const items = value.map(item => plain(item))
  const given = Object.hasOwn(identities, field) ? value.map(item => identities[field]?.(item)) : []
  // One manager has an entry for each version that it writes in.
  const names = new Set(given).size === given.length ? given : given.map((name, index) => `${name} ${value[index]?.apiVersion}`)
  const isKeyed = names.length > 0 && new Set(names).size === names.length
  return isKeyed ? Object.fromEntries(names.map((name, index) => [`[${name}]`, items[index] as Json])) : items
}

const plainText = (text: string): string =>
  /[\d-]/.test(text) ? drawnTexts.reduce((rest, [pattern, word]) => rest.replace(pattern, word), text) : text

/** Whether `differences` would find none between the plain forms. It is much faster, since most values need no plain form. */
export function areAlike(real: any, own: any, field = ''): boolean {
  if (real === own) return true
  if (real?.constructor === own?.constructor && typeof real === 'object' && real !== null) {
    const names = Object.keys(real)
    if (names.length === Object.keys(own).length && names.every(name => name in own && areAlike(real[name], own[name], name))) return true
  }
  return differences(plain(real, field), plain(own, field)).length === 0
}

export function differences(real: Json | undefined, own: Json | undefined, path = ''): Difference[] {
  if (real === own) return []
  if (typeof real !== 'object' || typeof own !== 'object' || real === null || own === null || Array.isArray(real) !== Array.isArray(own)) {
    return [{ path, real, own }]
  }
  const [left, right] = [new Map(Object.entries(real)), new Map(Object.entries(own))]
  return [...new Set([...left.keys(), ...right.keys()])].flatMap(name =>
    differences(left.get(name), right.get(name), path === '' || name.startsWith('[') ? path + name : `${path}.${name}`)
  )
}

/** `body.spec.type: "A" | "B"`, the real one first. */
export const textOf = ({ path, real, own }: Difference): string =>
  `${path}: ${JSON.stringify(real) ?? 'absent'} | ${JSON.stringify(own) ?? 'absent'}`
