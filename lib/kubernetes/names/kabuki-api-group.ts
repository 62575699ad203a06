// The names in kabuki's own API group. Its objects are not stored, but are views of state in the main thread.

export const kabukiGroup = 'kabuki.dev'
export const kabukiGroupVersion = 'v1'

export const kabukiResourceNames = {
  actors: { kind: 'Actor', verbs: ['delete', 'get', 'list', 'watch'] },
  faults: { kind: 'Fault', verbs: ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch'] }
} as const

export type KabukiPlural = keyof typeof kabukiResourceNames
