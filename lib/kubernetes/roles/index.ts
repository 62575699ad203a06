// A notation for RBAC rules, and upstream's roles of the controllers. The API server and the controllers both use them.

export { controllerRoleRules } from './controller-roles.js'
export { before, enabledRules, events, type GatedRule, paths, type RulesByRole, rule, when } from './rule-builders.js'
