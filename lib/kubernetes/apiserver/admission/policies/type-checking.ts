// Type-checks a policy's expressions against the kinds that it matches, and writes warnings to its status (apiserver,
// policy/validating/typechecking.go). Upstream does this asynchronously in a controller. The warnings do not affect how
// the policy behaves.

import { AdmissionEnvironment, type RuleSchema, type Type, typeOfModel, typeOfSchema } from '../../../cel/index.js'
import type { Kind, ValidatingAdmissionPolicy } from '../../../kinds/index.js'
import type { AdmissionPlugin, PluginContext } from '../plugin.js'

const kindsMax = 10 // Upstream checks the same number of kinds.
const none: readonly never[] = []

export const policyTypes: AdmissionPlugin = {
  name: 'PolicyTypes',
  handles: [
    {
      operations: ['CREATE', 'UPDATE'],
      group: 'admissionregistration.k8s.io',
      resources: ['validatingadmissionpolicies']
    }
  ],
  txnPart(context, { object }) {
    const policy = object as ValidatingAdmissionPolicy
    const { generation = 1 } = policy.metadata
    if (policy.status?.observedGeneration === generation || context.isPlain) return undefined
    const expressionWarnings = warningsOf(context, policy)
    const typeChecking = expressionWarnings.length === 0 ? {} : { expressionWarnings }
    const written = { ...policy, status: { ...policy.status, observedGeneration: generation, typeChecking } }
    return { compares: none, ops: none, keys: none, object: written }
  }
}

interface Warning {
  readonly fieldRef: string
  readonly warning: string
}

function warningsOf(context: PluginContext, { spec }: ValidatingAdmissionPolicy): Warning[] {
  const { paramKind, variables = [], validations = [] } = spec
  const paramsKind = paramKind && context.catalogue.ofKind(paramKind.apiVersion ?? '', paramKind.kind ?? '')?.kind
  const params = paramsKind && typeOf(context, paramsKind)
  const environments = kindsOf(context, spec).flatMap(kind => {
    const object = typeOf(context, kind)
    if (object === undefined) return []
    const environment = new AdmissionEnvironment({
      hasParams: paramKind !== undefined,
      object,
      ...(params !== undefined && { params })
    })
    for (const { name = '', expression = '' } of variables) environment.define(name, expression)
    return [{ kind, environment }]
  })
  const check = (fieldRef: string, expression: string): Warning[] => {
    const typeErrors = environments.flatMap(({ kind: { group, version, kind }, environment }) => {
      const compiled = environment.compile(expression)
      const kindName = `${group === '' ? version : `${group}/${version}`}, Kind=${kind}`
      return typeof compiled === 'string' ? [`${kindName}: ${compiled.replace(/^compilation failed: /, '')}\n`] : []
    })
    return typeErrors.length === 0 ? [] : [{ fieldRef, warning: typeErrors.join('\n') }]
  }
  return validations.flatMap(({ expression = '', messageExpression = '' }, index) => [
    ...check(`spec.validations[${index}].expression`, expression),
    ...(messageExpression === '' ? [] : check(`spec.validations[${index}].messageExpression`, messageExpression))
  ])
}

const typeOf = ({ schemas }: PluginContext, { schema, openApi, schemaName }: Kind): Type | undefined => {
  if (schema === undefined) return typeOfModel(schemas, schemaName)
  const openApiSchema = openApi?.()
  return openApiSchema && typeOfSchema(openApiSchema as RuleSchema)
}

/** Returns the kinds that the policy's rules list without wildcards, up to `kindsMax`. */
function kindsOf(
  { catalogue }: PluginContext,
  { matchConstraints }: ValidatingAdmissionPolicy['spec']
): readonly Kind[] {
  const found = new Set<Kind>()
  for (const { apiGroups = [], apiVersions = [], resources = [] } of matchConstraints?.resourceRules ?? []) {
    for (const group of apiGroups) {
      for (const version of apiVersions) {
        for (const resource of resources) {
          const kind = catalogue.get(group, version, resource)?.kind
          if (kind !== undefined && found.size < kindsMax) found.add(kind)
        }
      }
    }
  }
  const nameOf = ({ group, version, kind }: Kind): string => `${group} ${version} ${kind}`
  return [...found].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1))
}
