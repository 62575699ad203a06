// Tests CEL validation rules in a CRD: how the rules in a schema are checked, and how they are evaluated on creates and
// updates.

import t from 'tap'
import {
  compileRule,
  type RuleSchema,
  rulesOf,
  type ValidationRuleSpec,
  validateCrdRules
} from '../../../../lib/kubernetes/cel/index.js'
import { field } from '../../../../lib/kubernetes/object/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { randomExpression, schema, self } from './fixture-generate-random-expressions.js'

const budget = 10_000_000
const integer: RuleSchema = { type: 'integer' }
const text: RuleSchema = { type: 'string' }
const withRules = (inputSchema: RuleSchema, ...rules: readonly ValidationRuleSpec[]): RuleSchema => ({
  ...inputSchema,
  'x-kubernetes-validations': rules
})
const object = (properties: Readonly<Record<string, RuleSchema>>): RuleSchema => ({ type: 'object', properties })

t.test('a CRD with an invalid rule is rejected with the path of that rule', async t => {
  const advice =
    '(try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)'
  const nested = (rule: string, limits = {}): RuleSchema =>
    object({ a: { type: 'array', ...limits, items: withRules({ type: 'array', ...limits, items: text }, { rule }) } })
  const table: readonly (readonly [RuleSchema, ...string[]])[] = [
    [
      withRules(object({ a: integer }), {
        rule: 'self.a > 0',
        message: 'must be positive',
        reason: 'FieldValueInvalid',
        fieldPath: '.a'
      })
    ],
    [withRules(object({}), { rule: ' ' }), 's.x-kubernetes-validations[0].rule: Required value: rule is not specified'],
    [
      withRules(object({}), { rule: 'true\n' }, { rule: 'true &&\ntrue' }),
      's.x-kubernetes-validations[1].message: Required value: message must be specified if rule contains line breaks'
    ],
    [
      withRules(object({}), { rule: 'true', reason: 'Why' }),
      's.x-kubernetes-validations[0].reason: Unsupported value: "Why": supported values: "FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired"'
    ],
    [
      withRules(object({}), { rule: 'true', fieldPath: '.b' }),
      's.x-kubernetes-validations[0].fieldPath: Invalid value: ".b": must be a valid path'
    ],
    [
      object({ a: withRules(integer, { rule: 'self' }) }),
      's.properties[a].x-kubernetes-validations[0].rule: Invalid value: {"Rule":"self","Message":"","MessageExpression":"","Reason":null,"FieldPath":"","OptionalOldSelf":null}: cel expression must evaluate to a bool'
    ],
    [
      withRules(integer, { rule: 'true', messageExpression: '1' }),
      's.x-kubernetes-validations[0].messageExpression: Invalid value: {"Rule":"true","Message":"","MessageExpression":"1","Reason":null,"FieldPath":"","OptionalOldSelf":null}: messageExpression must evaluate to a string'
    ],
    [
      withRules(integer, { rule: 'true', optionalOldSelf: true }),
      's.x-kubernetes-validations[0].optionalOldSelf: Invalid value: true: may not be set if oldSelf is not used in rule'
    ],
    [
      object({ a: { type: 'array', items: withRules(integer, { rule: 'self == oldSelf' }) } }),
      's.properties[a].items.x-kubernetes-validations[0].rule: Invalid value: "self == oldSelf": oldSelf cannot be used on the uncorrelatable portion of the schema within s.properties[a]'
    ],
    [
      nested("self.all(x, x.contains('a'))", { maxItems: 100 }),
      `s.properties[a].items.x-kubernetes-validations[0].rule: Forbidden: estimated rule cost exceeds budget by factor of more than 100x ${advice}`,
      `s.properties[a].items.x-kubernetes-validations[0].rule: Forbidden: contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema`,
      `s: Forbidden: x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema exceeds budget by factor of 31.5x ${advice}`
    ],
    [nested('self.all(x, true)', { maxItems: 100 })]
  ]
  for (const [inputSchema, ...errors] of table)
    t.strictSame(validateCrdRules(inputSchema, 's').map(field.fieldErrorText), errors)
})

t.test('a failed rule is reported according to its message, messageExpression, reason and fieldPath', async t => {
  const inputSchema = object({ a: integer, 'b.c': { type: 'object', additionalProperties: text } })
  const table: readonly (readonly [Omit<ValidationRuleSpec, 'rule'>, string])[] = [
    [{}, 'root: Invalid value: "object": failed rule: self.a > 1'],
    [{ message: ' too small ' }, 'root: Invalid value: "object": too small'],
    [{ messageExpression: '"is " + string(self.a)', message: 'too small' }, 'root: Invalid value: "object": is 1'],
    [{ messageExpression: '"a\\nb"', message: 'too small' }, 'root: Invalid value: "object": too small'],
    [{ messageExpression: 'string(1 / 0)', message: 'too small' }, 'root: Invalid value: "object": too small'],
    [{ fieldPath: '.a', reason: 'FieldValueForbidden' }, 'root.a: Forbidden: failed rule: self.a > 1'],
    [{ fieldPath: "['b.c'].d", reason: 'FieldValueRequired', message: 'no' }, 'root.b.c[d]: Required value: no'],
    [{ fieldPath: '.a', reason: 'FieldValueDuplicate' }, 'root.a: Duplicate value: "object"']
  ]
  for (const [rest, expected] of table) {
    const result = compileRule({ schema: inputSchema, rule: { rule: 'self.a > 1', ...rest } })
    const error = result.ok ? result.rule.evaluate({ self: { a: 1 }, budget, path: 'root' }).error : result.errors[0]
    t.equal(error && field.fieldErrorText(error), expected)
  }
  const result = compileRule({ schema: integer, rule: { rule: 'self > 1' } })
  t.equal(
    result.ok && result.rule.evaluate({ self: 1, budget }).error?.message,
    'Invalid value: "integer": failed rule: self > 1'
  )
})

t.test('transition rules and ratcheting compare an object with its old state', async t => {
  const mapList = { type: 'array', 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] }
  const growOnlyItem = withRules(object({ name: text, size: integer }), {
    rule: 'self.size >= oldSelf.size',
    message: 'may not shrink'
  })
  const rules = rulesOf(
    withRules(
      object({
        list: { ...mapList, items: growOnlyItem },
        once: withRules(text, {
          rule: 'oldSelf.hasValue() || self == "new"',
          optionalOldSelf: true,
          message: 'must begin as new'
        })
      }),
      {
        rule: "self.metadata.name.startsWith('a')",
        message: 'must be called a'
      }
    )
  )
  const named = (name: string, rest: object) => ({ apiVersion: 'v1', kind: 'A', metadata: { name }, ...rest })
  const list = (...sizes: readonly (readonly [string, number])[]) => ({
    list: sizes.map(([name, size]) => ({ name, size }))
  })
  const table: readonly (readonly [
    old: object | undefined,
    now: object,
    faults: readonly string[],
    warnings?: readonly string[]
  ])[] = [
    [undefined, named('a', list(['x', 1])), []],
    [undefined, named('b', {}), ['<nil>: Invalid value: "object": must be called a']],
    [
      named('a', list(['x', 2], ['y', 1])),
      named('a', list(['y', 1], ['x', 1], ['z', 0])),
      ['list[1]: Invalid value: "object": may not shrink']
    ],
    [undefined, named('a', { once: 'old' }), ['once: Invalid value: "string": must begin as new']],
    [named('a', { once: 'new' }), named('a', { once: 'old' }), []],
    [named('b', {}), named('b', {}), [], ['<nil>: Invalid value: "object": must be called a']],
    [named('b', {}), named('b', { once: 'new' }), ['<nil>: Invalid value: "object": must be called a']]
  ]
  for (const [old, updated, errors, warnings = []] of table) {
    const evaluation = rules?.evaluate({ object: updated, old, budget })
    t.strictSame(evaluation?.errors.map(field.fieldErrorText), errors)
    t.strictSame(evaluation?.warnings.map(field.fieldErrorText), warnings)
  }
  t.equal(rulesOf(object({ a: integer })), undefined)
})

t.test('all rule evaluations for one object share a cost budget', async t => {
  const rules = rulesOf(object({ a: { type: 'array', items: withRules(integer, { rule: 'self > 0' }) } }))
  const evaluation = rules?.evaluate({ object: { a: [1, 1, 1] }, budget: 5 })
  t.equal(evaluation?.budget, -1)
  t.match(evaluation?.errors, [
    { field: 'a[2]', message: /running out of cost budget, no further validation rules will be run/ }
  ])
})

t.test('compiling and evaluating random expressions never throws', async t => {
  const random = seededRandom(1)
  let valid = 0
  for (let round = 0; round < 1500; round++) {
    const text = randomExpression(random, 1 + (round % 4))
    const result = compileRule({ schema, rule: { rule: `dyn(${text}) == 1` } })
    if (!result.ok) continue
    valid++
    result.rule.evaluate({ self, oldSelf: self, budget })
  }
  t.ok(valid > 150, `more than 150 random expressions compile (actual: ${valid})`)
})
