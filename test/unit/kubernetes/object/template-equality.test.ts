// Controllers compare pod templates with `templatesEqual`, which uses no schema. This test checks, field by field, that
// it agrees with a comparison that uses the schema.

import t from 'tap'
import {
  createValidators,
  semanticEqual,
  templatesEqual,
  withSpellingOf,
  withZeros
} from '../../../../lib/kubernetes/object/index.js'
import { sampleOf, valueByName } from '../../../compare/fields/samples.js'
import { fieldsOf, valueAt, withValue } from '../../../compare/fields/schema-fields.js'
import { kindOf } from '../kinds/kind-lookup.js'
import { models } from '../kinds/random-objects.js'

const schemas = { get: (name: string) => models[name] }
const ref = 'io.k8s.api.core.v1.PodTemplateSpec'
const decode = createValidators(schemas).get(ref)
const kind = kindOf('v1', 'PodTemplate')

function isValid(template: object): boolean {
  const object = structuredClone({ metadata: { name: 'x' }, template })
  kind.defaults(object)
  return kind.validate(object).length === 0
}

t.test('`templatesEqual` agrees with a schema-based comparison on valid templates', async t => {
  const mismatches: string[] = []
  const counts = { true: 0, false: 0 }
  for (const { path, schema } of fieldsOf({ ref })) {
    // The feature gate of `fileKeyRef` is disabled here, so the field is not validated.
    if (path.includes('fileKeyRef')) continue
    const sample = sampleOf({ ref }, path)
    for (const names of ['absent empty', 'valid other']) {
      const decoded = names
        .split(' ')
        .map(name => decode(withValue(sample, path, valueByName(name, schema, valueAt(sample, path)))))
      if (!decoded.every(({ object, failure }) => failure === undefined && isValid(object))) continue
      const [a, b] = decoded.map(({ object }) => object)
      const [stored, other] = [a, b].map(template => withZeros(schemas, ref, template))
      const expected = semanticEqual(withSpellingOf(schemas, ref, stored, other), other)
      counts[`${expected}`]++
      const isRight =
        templatesEqual(a, b, 'semantic') === expected &&
        templatesEqual(a, b, 'serialized') === semanticEqual(stored, other)
      if (!isRight || !templatesEqual(a, stored, 'serialized')) mismatches.push(`${path.join('.')}: ${names}`)
    }
  }
  t.strictSame(mismatches, [])
  t.ok(counts.true > 200 && counts.false > 500, JSON.stringify(counts))
})
