import * as fc from 'fast-check'
import t from 'tap'
import { ObjectDeduplicator } from '../../../../lib/kubernetes/client/structural-sharing.js'

const isDeeplyFrozen = (value: unknown): boolean =>
  typeof value !== 'object' || value === null || (Object.isFrozen(value) && Object.values(value).every(isDeeplyFrozen))

t.test('structural sharing preserves the value of each object and freezes it', async t => {
  const name = fc.constantFrom('a', 'b', '0', 'length', '__proto__', 'constructor')
  const { value } = fc.letrec<{ value: unknown }>(tie => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(null, 0, 'a', 'a text of some length'),
      fc.array(tie('value'), { maxLength: 2 }),
      fc.array(fc.tuple(name, tie('value')), { maxLength: 2 }).map(Object.fromEntries)
    )
  }))
  const preservesValues = (specs: unknown[]): boolean => {
    const sharing = new ObjectDeduplicator()
    const texts = specs.map(spec => JSON.stringify({ kind: 'A', spec }))
    const objects = texts.map(text => sharing.deduplicate(JSON.parse(text)))
    return objects.every((object, index) => JSON.stringify(object) === texts[index] && isDeeplyFrozen(object))
  }
  await t.resolves(fc.assert(fc.property(fc.array(value), preservesValues), { seed: 1, numRuns: 1000 }))
})

t.test('equal subtrees of two objects become the same instance', async t => {
  const sharing = new ObjectDeduplicator()
  const pod = (name: string) =>
    sharing.deduplicate({ kind: 'Pod', volumes: [{ name, projected: { sources: [{}] } }], labels: { app: 'a' } })
  const [a, b] = [pod('a'), pod('b')]
  t.equal(a.labels, b.labels)
  t.equal(a.volumes[0]?.projected, b.volumes[0]?.projected)
  t.equal(b.volumes[0]?.name, 'b')
})
