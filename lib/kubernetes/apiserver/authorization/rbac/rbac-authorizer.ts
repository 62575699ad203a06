// The RBAC authorizer allows requests based on roles and bindings. It never denies a request explicitly.

import { type Authorizer, noOpinion } from '../authorizer.js'

export const rbacAuthorizer: Authorizer = {
  name: 'RBAC',
  decide(user, attributes, { roles }) {
    const verdict = roles.decide(user, attributes)
    if ('decision' in verdict) return verdict
    const missing = [...new Set(verdict.missing)]
    if (missing.length === 0) return noOpinion
    return { ...noOpinion, reason: `RBAC: ${missing.length === 1 ? missing[0] : `[${missing.join(', ')}]`}` }
  },
  rules(user, namespace, { roles }) {
    const rules = roles.rulesOf(user, namespace)
    return {
      resourceRules: rules.filter(({ resources = [] }) => resources.length > 0),
      nonResourceRules: rules.filter(({ nonResourceURLs = [] }) => nonResourceURLs.length > 0)
    }
  }
}
