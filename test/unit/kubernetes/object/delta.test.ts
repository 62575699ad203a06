// Tests JSON member indexes, excerpts and deltas by comparing them with a full parse.

import * as fc from 'fast-check'
import t from 'tap'
import { applyDelta, deltaOf, excerptOf, JsonMembers, withoutNulls } from '../../../../lib/kubernetes/object/index.js'

const name = fc.constantFrom('a', 'ab', 'name', 'data', 'managedFields', '__proto__', 'constructor', '7', 'é"},\\')
const struct = (value: fc.Arbitrary<unknown>) =>
  fc.array(fc.tuple(name, value), { maxLength: 4 }).map(Object.fromEntries)
const plain = fc.constantFrom<unknown>(null, 0, true, '', 'n', '"}],{\\', 'é'.repeat(40), [], [{ a: null }, 'b'], {
  a: { b: [1] }
})
const member = fc.oneof(plain, struct(plain))
const object = fc.tuple(struct(plain), struct(member)).map(([metadata, rest]) => ({ kind: 'A', metadata, ...rest }))
/** Generates an object and its state after a write. */
const states = fc.tuple(object, object, fc.boolean()).map(([before, change, isMerged]) => {
  const merged = Object.entries(change).map(([key, value]) => {
    const old = Object.hasOwn(before, key) ? before[key] : undefined
    return [
      key,
      [old, value].every(part => typeof part === 'object' && !Array.isArray(part))
        ? { ...old, ...(value as object) }
        : value
    ]
  })
  return [before, isMerged ? { ...before, ...Object.fromEntries(merged) } : change]
})

const membersOf = (value: unknown, indent = 0): JsonMembers =>
  new JsonMembers(Buffer.from(JSON.stringify(value, undefined, indent)))
const parsed = (text: string) => withoutNulls(JSON.parse(text), '":null')
const read = (bytes: Uint8Array) => parsed(Buffer.from(bytes).toString())
function expectedExcerpt({ metadata: { managedFields: _, ...metadata }, kind, ...rest }: any, isMetadataOnly = false) {
  return parsed(JSON.stringify({ kind, metadata, ...(isMetadataOnly ? {} : rest) }))
}

t.test('fields and excerpts extracted from JSON text match the original object', async t => {
  const property = (value: any, indent: number, isMetadataOnly: boolean): void => {
    const members = membersOf(value, indent)
    for (const outer of ['a', 'ab', 'metadata', 'none']) {
      const part = value[outer] ?? null
      if (JSON.stringify(JSON.parse(members.text(members.find(outer)))) !== JSON.stringify(part)) throw new Error(outer)
      const inner = JSON.parse(members.text(members.findIn(members.find(outer), 'a')))
      if (JSON.stringify(inner) !== JSON.stringify(part?.a ?? null)) throw new Error(`${outer}.a`)
    }
    const excerpt = read(excerptOf(members, isMetadataOnly ? [] : undefined))
    if (JSON.stringify(excerpt) !== JSON.stringify(expectedExcerpt(value, isMetadataOnly))) throw new Error('excerpt')
  }
  await t.resolves(
    fc.assert(fc.property(object, fc.constantFrom(0, 1), fc.boolean(), property), { seed: 1, numRuns: 1000 })
  )
})

t.test('applying a delta reproduces the later state, including its key order', async t => {
  let deltas = 0
  const property = ([before, after]: any[], indent: number, isMetadataOnly: boolean): boolean => {
    const delta = deltaOf(membersOf(before), membersOf(after, indent), isMetadataOnly ? [] : undefined)
    if (delta === undefined) return true
    deltas++
    return (
      JSON.stringify(applyDelta(expectedExcerpt(before, isMetadataOnly), read(delta))) ===
      JSON.stringify(expectedExcerpt(after, isMetadataOnly))
    )
  }
  await fc.assert(fc.property(states, fc.constantFrom(0, 0, 1), fc.boolean(), property), { seed: 1, numRuns: 3000 })
  t.ok(deltas > 500, `enough cases produced a delta: ${deltas}`)
})

t.test("a delta contains only the object's identity and its changes", async t => {
  const metadata = { resourceVersion: '1', managedFields: [1], name: 'a', namespace: 'b', uid: 'c' }
  const before = { kind: 'Pod', metadata, spec: { containers: [{}] }, status: { phase: 'Pending' } }
  const { managedFields: _, ...rest } = metadata
  const after = {
    ...before,
    metadata: { ...rest, resourceVersion: '2', managedFields: [2] },
    spec: { ...before.spec, nodeName: 'n' }
  }
  const delta = read(deltaOf(membersOf(before), membersOf(after)) as Uint8Array)
  t.strictSame(delta, {
    kind: 'Pod',
    metadata: { resourceVersion: '2', name: 'a', namespace: 'b' },
    spec: { nodeName: 'n' }
  })
  const old = expectedExcerpt(before)
  const next = applyDelta(old, delta)
  t.ok(
    next.status === old.status && next.spec.containers === old.spec.containers,
    'unchanged values are shared with the old object'
  )
  t.ok(Object.isFrozen(next) && Object.isFrozen(next.spec))
  const large = { ...after, status: { phase: 'x'.repeat(50_000) } }
  t.strictSame(read(deltaOf(membersOf(after), membersOf(large)) as Uint8Array).status, large.status)
})
