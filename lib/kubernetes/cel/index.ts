// This module implements the Common Expression Language (CEL) as Kubernetes uses it. It is pure: the result of an
// expression depends only on its inputs.

export { Environment } from './admission/environment.js'
export { BudgetExceeded, Evaluation, type Subject } from './admission/evaluation.js'
export type { Type } from './checking/typing.js'
export type { Compiled } from './compile.js'
export { definitionFaults } from './definition.js'
export { type CompiledSelector, compileDeviceSelector } from './device.js'
export { type AccessQuestion, Authorizer } from './library/authorization.js'
export { compileProgram, Programs } from './library/programs.js'
export { admissionCostMax, matchCostMax, objectCostMax } from './limits.js'
export { type ObjectRules, rulesOf } from './object-rules.js'
export { compileRule } from './rule.js'
export type { RuleSchema, RuleText } from './schema/json-schema.js'
export { typeOfSchema, typeOfSchemas } from './schema/models.js'
export { compileSettingExpression, type SettingExpression } from './setting-expression.js'
export { jsonOf, Message, misnamed } from './values/message.js'
