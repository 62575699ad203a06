// Compiles the CEL expressions in kube-apiserver's authentication and authorization configuration files. An expression
// reads the claims of a token, the user derived from them, or the request being authorized (apiserver,
// pkg/authentication/cel and pkg/authorization/cel).
//
// Every evaluation terminates. A failed evaluation returns an error, and never yields a user or a permission.

import { getOwn } from '../../runtime/std/index.js'
import { listOf, mapOf, type Type, types } from './checking/typing.js'
import { compileExpression } from './compile.js'
import { evaluationCostMax } from './limits.js'
import { readUntyped } from './schema/untyped.js'
import { jsonOf } from './values/message.js'
import { CostExceeded, Meter } from './values/meter.js'
import { Failure } from './values/value.js'

const { string, dyn } = types
const structure = (name: string, fields: Readonly<Record<string, Type>>): Type => ({
  kind: 'object',
  name: `kubernetes.${name}`,
  parts: [],
  field: field => getOwn(fields, field)
})

const texts = listOf(string)
const extra = mapOf(string, texts)
const selector = structure('SelectorAttributes', {
  rawSelector: string,
  requirements: listOf(structure('SelectorRequirement', { key: string, operator: string, values: texts }))
})

const subjects = {
  claims: mapOf(string, dyn),
  user: structure('UserInfo', { username: string, uid: string, groups: texts, extra }),
  request: structure('SubjectAccessReviewSpec', {
    resourceAttributes: structure('ResourceAttributes', {
      ...Object.fromEntries(['namespace', 'verb', 'group', 'version', 'resource', 'subresource', 'name'].map(name => [name, string])),
      fieldSelector: selector,
      labelSelector: selector
    }),
    nonResourceAttributes: structure('NonResourceAttributes', { path: string, verb: string }),
    user: string,
    groups: texts,
    extra,
    uid: string
  })
} satisfies Readonly<Record<string, Type>>

export interface SettingExpression {
  /** Returns the result as a JSON value, or an error message. */
  evaluate(subject: object): { readonly value: unknown } | { readonly fault: string }
}

/** Returns an error message if the expression does not compile. */
export function compileSettingExpression(expression: string, about: keyof typeof subjects, gives?: 'bool'): SettingExpression | string {
  const purpose = { variables: { [about]: subjects[about] }, sizeAt: () => undefined, ...(gives !== undefined && { gives }) }
  const result = compileExpression(expression, purpose)
  if (!result.ok) return result.fault
  const { program } = result.compiled
  return {
    evaluate(subject) {
      try {
        const value = jsonOf(program.run({ [about]: readUntyped(subject) }, new Meter(evaluationCostMax)))
        return value instanceof Failure ? { fault: value.text } : { value }
      } catch (error) {
        if (error instanceof CostExceeded) return { fault: error.message }
        throw error
      }
    }
  }
}
