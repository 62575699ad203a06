// This module implements the Common Expression Language (CEL) as Kubernetes uses it. It is pure: the result of an
// expression depends only on its inputs.

export { AdmissionEnvironment } from './admission/environment.js'
export { AdmissionEvaluator, type AdmissionVariables, BudgetExceeded } from './admission/evaluation.js'
export { type AuthConfigExpression, compileAuthConfigExpression } from './auth-config-expression.js'
export type { Type } from './checking/static-datatype-definitions.js'
export type { CompiledExpression } from './compile.js'
export { admissionCostMax, matchConditionsCostMax, objectCostMax } from './cost-limits.js'
export { validateCrdRules } from './crd-rule-validation.js'
export { type CompiledDeviceSelector, compileDeviceSelector } from './device-selector.js'
export { type ObjectRules, rulesOf } from './evaluate-validation-rules.js'
export { type AccessCheckRequest, Authorizer } from './library/authorization.js'
export { compileRegex, RegexCache } from './library/regex-cache.js'
export type { RuleSchema, ValidationRuleSpec } from './schema/json-schema.js'
export { typeOfModel, typeOfSchema } from './schema/openapi-models.js'
export { compileRule } from './validation-rule.js'
export { findTypeNameError, MessageValue, valueToJson } from './values/object-literal.js'
