// Compiles the CEL expressions in kube-apiserver's authentication and authorization configuration files. An expression
// reads the claims of a token, the user derived from them, or the request being authorized (apiserver,
// pkg/authentication/cel and pkg/authorization/cel).
//
// Every evaluation terminates. A failed evaluation returns an error, and never yields a user or a permission.

import { getOwn } from '../../runtime/std/index.js'
import { listOf, mapOf, type Type, types } from './checking/static-datatype-definitions.js'
import { compileExpression } from './compile.js'
import { evaluationCostMax } from './cost-limits.js'
import { untypedJsonToValue } from './schema/schemaless-json-to-value.js'
import { CostExceeded, CostMeter } from './values/cost-meter.js'
import { valueToJson } from './values/object-literal.js'
import { ErrorValue } from './values/value.js'

const { string, dyn } = types
const objectType = (name: string, fields: Readonly<Record<string, Type>>): Type => ({
  kind: 'object',
  name: `kubernetes.${name}`,
  parameters: [],
  field: field => getOwn(fields, field)
})

const stringList = listOf(string)
const extra = mapOf(string, stringList)
const selector = objectType('SelectorAttributes', {
  rawSelector: string,
  requirements: listOf(objectType('SelectorRequirement', { key: string, operator: string, values: stringList }))
})

const variableTypes = {
  claims: mapOf(string, dyn),
  user: objectType('UserInfo', { username: string, uid: string, groups: stringList, extra }),
  request: objectType('SubjectAccessReviewSpec', {
    resourceAttributes: objectType('ResourceAttributes', {
      ...Object.fromEntries(
        ['namespace', 'verb', 'group', 'version', 'resource', 'subresource', 'name'].map(name => [name, string])
      ),
      fieldSelector: selector,
      labelSelector: selector
    }),
    nonResourceAttributes: objectType('NonResourceAttributes', { path: string, verb: string }),
    user: string,
    groups: stringList,
    extra,
    uid: string
  })
} satisfies Readonly<Record<string, Type>>

export interface AuthConfigExpression {
  /** Returns the result as a JSON value, or an error message. */
  evaluate(input: object): { readonly value: unknown } | { readonly fault: string }
}

/** Returns an error message if the expression does not compile. */
export function compileAuthConfigExpression(
  expression: string,
  variableName: keyof typeof variableTypes,
  resultKind?: 'bool'
): AuthConfigExpression | string {
  const options = {
    variables: { [variableName]: variableTypes[variableName] },
    sizeAt: () => undefined,
    ...(resultKind !== undefined && { resultKind })
  }
  const result = compileExpression(expression, options)
  if (!result.ok) return result.error
  const { program } = result.compiled
  return {
    evaluate(input) {
      try {
        const value = valueToJson(
          program.run({ [variableName]: untypedJsonToValue(input) }, new CostMeter(evaluationCostMax))
        )
        return value instanceof ErrorValue ? { fault: value.text } : { value }
      } catch (error) {
        if (error instanceof CostExceeded) return { fault: error.message }
        throw error
      }
    }
  }
}
