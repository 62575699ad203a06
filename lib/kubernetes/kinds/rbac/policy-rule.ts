// A PolicyRule allows verbs either on resources of API groups or on non-resource URLs. `*` matches everything.

import type { FieldValidator } from '../field-validator.js'

export const rbacGroup = 'rbac.authorization.k8s.io'

export interface PolicyRule {
  apiGroups?: string[]
  nonResourceURLs?: string[]
  /** If absent or empty, the rule applies to every object. */
  resourceNames?: string[]
  resources?: string[] // Examples are `pods`, `pods/status` and `*/scale`.
  verbs?: string[]
}

const emptyList: readonly string[] = []

export function checkPolicyRule(validator: FieldValidator, rule: PolicyRule, isNamespaced: boolean): void {
  const {
    verbs = emptyList,
    nonResourceURLs: urls = emptyList,
    apiGroups = emptyList,
    resources = emptyList,
    resourceNames = emptyList
  } = rule
  if (verbs.length === 0) validator.required('verbs', 'verbs must contain at least one value')
  if (urls.length > 0) {
    if (isNamespaced) validator.invalid('nonResourceURLs', urls, 'namespaced rules cannot apply to non-resource URLs')
    if (apiGroups.length > 0 || resources.length > 0 || resourceNames.length > 0)
      validator.invalid('nonResourceURLs', urls, 'rules cannot apply to both regular resources and non-resource URLs')
    return
  }
  if (apiGroups.length === 0) validator.required('apiGroups', 'resource rules must supply at least one api group')
  if (resources.length === 0) validator.required('resources', 'resource rules must supply at least one resource')
}
