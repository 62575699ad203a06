// Tests how the schema of a custom kind prunes, defaults and validates values. In custom-values.txt, each schema is
// followed by values, where `A was B` means an update from B to A. Below each value are its stored form, if that
// differs, and its errors. `KABUKI_RECORD=1` rewrites the file with the current results, so review the diff afterwards.

import { readFileSync, writeFileSync } from 'node:fs'
import { setImmediate as turn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import t from 'tap'
import { parse } from 'yaml'
import { beforeCreate, beforeUpdate, customKinds, type Kind } from '../../../../lib/kubernetes/kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  createValidators,
  deepEqual,
  field,
  type Schema
} from '../../../../lib/kubernetes/object/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'

const path = 'test/unit/kubernetes/kinds/custom-values.txt'
const models: Record<string, Schema> = JSON.parse(
  readFileSync(new URL('../../../../resources/schemas.json', import.meta.url), 'utf8')
)
const validateObjectMeta = createValidators({ get: name => models[name] }).get(
  'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta'
)
const creation = { namespace: 'ns', nowMs: 0, uid: 'u', random: seededRandom(1) }

function kindOf(schema: object): Kind {
  const definition = definitionOf(schema)
  const [kind] = customKinds(definition, () => cloneJson(definition))
  return kind as Kind
}

function definitionOf(schema: object, more: readonly object[] = []) {
  const names = { plural: 'xs', singular: 'x', kind: 'X', listKind: 'XList' }
  const openAPIV3Schema = { type: 'object', properties: { v: schema } }
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }, ...more]
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'xs.example.com', generation: 1 },
    spec: { group: 'example.com', scope: 'Namespaced', names, versions },
    status: { acceptedNames: names }
  }
}

/** Decodes, defaults and validates a value as the server does. */
function evaluate(kind: Kind, text: string): string[] {
  const [input, before] = text.split(' was ').map(item => parse(item) as unknown)
  const objectOf = (v: unknown): ApiObject & { v?: unknown } => ({
    apiVersion: 'example.com/v1',
    kind: 'X',
    metadata: { name: 'a', namespace: 'ns', resourceVersion: '1' },
    ...(v === undefined ? {} : { v })
  })
  const object = objectOf(cloneJson(input))
  const decoded = validateObjectMeta === undefined ? undefined : kind.decoder?.(validateObjectMeta)(object)
  if (decoded?.failure !== undefined) return [`refused: ${decoded.failure.message}`]
  kind.defaults(object)
  const errors =
    before === undefined ? beforeCreate(kind, object, creation) : beforeUpdate(kind, object, objectOf(before))
  return [
    ...(deepEqual(object.v, input) ? [] : [`= ${JSON.stringify(object.v)}`]),
    ...(decoded?.unknown ?? []).map(name => `unknown: ${name}`),
    ...errors.map(field.fieldErrorText)
  ]
}

t.test('no combination of a schema and a value from custom-values.txt makes validation throw', async t => {
  const text = readFileSync(path, 'utf8')
  const schemas = [...text.matchAll(/^schema (.+)$/gm)].map(([, schema = '']) => kindOf(parse(schema) as object))
  const values = [...text.matchAll(/^ {2}(\S.*)$/gm)].map(([, value = '']) => value)
  let errors = 0
  for (const kind of schemas) for (const value of values) errors += evaluate(kind, value).length
  t.ok(errors > schemas.length)
})

t.test('custom resource values are stored and validated as recorded in custom-values.txt', async t => {
  const text = readFileSync(path, 'utf8')
  let kind: Kind | undefined
  const lines = text.split('\n').flatMap(line => {
    if (line.startsWith('schema ')) kind = kindOf(parse(line.slice('schema '.length)) as object)
    if (line.startsWith('    ')) return []
    return line.startsWith('  ') && kind !== undefined
      ? [line, ...evaluate(kind, line.trim()).map(item => `    ${item}`)]
      : [line]
  })
  const result = lines.join('\n')
  if (process.env.KABUKI_RECORD === '1') writeFileSync(path, result)
  const expected = text.split(/\n\n+/)
  for (const [index, found] of result.split(/\n\n+/).entries()) t.equal(found, expected[index])
})

t.test('a custom kind does not keep its CRD object in memory', async t => {
  const build = () => {
    const definition = definitionOf({ type: 'string' }, [{ name: 'v2', served: true, storage: false }])
    return { kinds: customKinds(definition, () => definitionOf({})), definition: new WeakRef(definition) }
  }
  const { kinds, definition } = build()
  await turn() // A new WeakRef keeps its target alive until the current event loop turn ends.
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  setFlagsFromString('--no-expose-gc')
  t.equal(definition.deref(), undefined)
  t.equal(kinds.length, 2)
})
