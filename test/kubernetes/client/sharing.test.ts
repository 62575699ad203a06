import fc from 'fast-check'
import t from 'tap'
import { Sharing } from '../../../lib/kubernetes/client/sharing.js'

const isFrozen = (value: unknown): boolean =>
  typeof value !== 'object' || value === null || (Object.isFrozen(value) && Object.values(value).every(isFrozen))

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
  const holds = (specs: unknown[]): boolean => {
    const sharing = new Sharing()
    const texts = specs.map(spec => JSON.stringify({ kind: 'A', spec }))
    const objects = texts.map(text => sharing.of(JSON.parse(text)))
    return objects.every((object, at) => JSON.stringify(object) === texts[at] && isFrozen(object))
  }
  t.doesNotThrow(() => fc.assert(fc.property(fc.array(value), holds), { seed: 1, numRuns: 1000 }))
})

t.test('equal subtrees of two objects become the same instance', async t => {
  const sharing = new Sharing()
  const pod = (name: string) => sharing.of({ kind: 'Pod', volumes: [{ name, projected: { sources: [{}] } }], labels: { app: 'a' } })
  const [a, b] = [pod('a'), pod('b')]
  t.equal(a.labels, b.labels)
  t.equal(a.volumes[0]?.projected, b.volumes[0]?.projected)
  t.equal(b.volumes[0]?.name, 'b')
})
