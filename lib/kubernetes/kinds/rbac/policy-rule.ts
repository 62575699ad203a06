// A PolicyRule allows verbs either on resources of API groups or on non-resource URLs. `*` matches everything.

import type { Faults } from '../faults.js'

export const rbacGroup = 'rbac.authorization.k8s.io'

export interface PolicyRule {
  apiGroups?: string[]
  nonResourceURLs?: string[]
  /** If absent or empty, the rule applies to every object. */
  resourceNames?: string[]
  resources?: string[] // Examples are `pods`, `pods/status` and `*/scale`.
  verbs?: string[]
}

const none: readonly string[] = []

export function checkRule(faults: Faults, rule: PolicyRule, isNamespaced: boolean): void {
  const { verbs = none, nonResourceURLs: urls = none, apiGroups = none, resources = none, resourceNames = none } = rule
  if (verbs.length === 0) faults.required('verbs', 'verbs must contain at least one value')
  if (urls.length > 0) {
    if (isNamespaced) faults.invalid('nonResourceURLs', urls, 'namespaced rules cannot apply to non-resource URLs')
    if (apiGroups.length > 0 || resources.length > 0 || resourceNames.length > 0)
      faults.invalid('nonResourceURLs', urls, 'rules cannot apply to both regular resources and non-resource URLs')
    return
  }
  if (apiGroups.length === 0) faults.required('apiGroups', 'resource rules must supply at least one api group')
  if (resources.length === 0) faults.required('resources', 'resource rules must supply at least one resource')
}
