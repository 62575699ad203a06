// Own: the API group of kabuki itself. Its objects are stored nowhere: they show what the main thread knows.

export const ownGroup = 'kabuki.dev'
export const ownVersion = 'v1'

export const ownNames = {
  actors: { kind: 'Actor', verbs: ['delete', 'get', 'list', 'watch'] },
  faults: { kind: 'Fault', verbs: ['create', 'delete', 'deletecollection', 'get', 'list', 'patch', 'update', 'watch'] }
} as const

export type OwnPlural = keyof typeof ownNames
