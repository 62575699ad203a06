// Builds small histories of entries for the tests of the story.

let revision = 0
const lastWrites = new Map()

export const entry = (atUs, address, fields) => ({
  what: 'history' as const,
  atUs,
  clusterMs: atUs / 1000,
  address,
  entry: fields
})

export const fault = (atUs, text, effect, targets, more = {}) =>
  entry(atUs, 'root/main', {
    type: 'fault',
    phase: 'began',
    id: 'kill-1',
    action: 'kill',
    text,
    effect,
    targets,
    ...more
  })

export const action = (atUs, text, more = {}) =>
  entry(atUs, 'root/main', { type: 'action', id: 'a', action: 'scale', text, targets: [], ...more })

export const component = (atUs, address, event, more = {}) =>
  entry(atUs, 'root/a', { type: 'component', component: address, event, ...more })

export const decision = (atUs, address, object, words, causes = []) =>
  entry(atUs, address, { type: 'decision', id: `${atUs}`, object, action: words, why: { causes } })

export const election = (atUs, address, term, causes = []) =>
  decision(atUs, address, 'store', `became the leader for term ${term}`, causes)

/** A write follows the last one to its object, unless its `changes` have `created`. */
export function write(atUs, object, changes, state, more = {}) {
  const previous = changes.includes('created') ? 0 : (lastWrites.get(object) ?? 1)
  revision += 2
  lastWrites.set(object, revision)
  const resource = object.startsWith('Lease') ? 'leases' : 'others'
  return entry(atUs, 'a/apiserver', { type: 'write', object, resource, revision, previous, changes, state, ...more })
}
