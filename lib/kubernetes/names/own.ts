// The names in kabuki's own API group. Its objects are not stored, but are views of state in the main thread.

export const ownGroup = 'kabuki.dev'
export const ownVersion = 'v1'

export const ownNames = {
  actors: { kind: 'Actor', verbs: ['delete', 'get', 'list', 'watch'] },
  faults: { kind: 'Fault', verbs: ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch'] }
} as const

export type OwnPlural = keyof typeof ownNames
