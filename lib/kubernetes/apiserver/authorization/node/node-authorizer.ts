// The Node authorizer gives kubelets upstream's node permissions, and access to their own Lease only
// (plugin/pkg/auth/authorizer/node).
//
// A kubelet can read its own Node and pods, and the Secrets, ConfigMaps, claims and service accounts that those pods
// reference. It can get any volume by name, because it removes a volume's directory when the volume is deleted, which
// may be long after its pods.

import { nodesGroup, type User } from '../../authentication/user.js'
import {
  type AuthorizationAttributes,
  type AuthorizationVerdict,
  type Authorizer,
  allowed,
  noOpinion
} from '../authorizer.js'
import { clusterRoleRules } from '../rbac/default-roles.js'
import { allowsObject } from '../rbac/rule-match.js'
import type { PodRelations, RelatedResource } from './pod-relations.js'

const prefix = 'system:node:'
const leaseNamespace = 'kube-node-lease'
const certificateRequests = 'podcertificaterequests'
const readVerbs = ['get', 'list', 'watch']
const rules = clusterRoleRules['system:node'] ?? []

/**
 * Returns a user's node name, as upstream's node identifier does. Returns '' for a node user without a name, and
 * undefined for other users.
 */
export function nodeOfUser({ name, groups }: User): string | undefined {
  return groups.includes(nodesGroup) && name.startsWith(prefix) ? name.slice(prefix.length) : undefined
}

export const nodeAuthorizer: Authorizer = {
  name: 'Node',
  decide(user, attributes, { relations, roles: { gates } }) {
    const node = nodeOfUser(user)
    if (node === undefined || attributes.path !== undefined) return noOpinion
    if (node === '') return { ...noOpinion, reason: `unknown node for user ${JSON.stringify(user.name)}` }
    const { group, resource, subresource, verb } = attributes
    if (group === 'certificates.k8s.io' && resource === certificateRequests && gates?.has('PodCertificateRequest'))
      return authorizeCertificateRequest(node, attributes, relations)
    const isReadOnly = group === '' && (resource === 'secrets' || resource === 'configmaps')
    if (isReadOnly && !readVerbs.includes(verb)) return { ...noOpinion, reason: 'can only read resources of this type' }
    const fullName = subresource === '' ? resource : `${resource}/${subresource}`
    const found = rules.find(rule => rule.resources?.includes(fullName) === true && allowsObject(rule, attributes))
    if (found === undefined || (found.gate !== undefined && !gates?.has(found.gate))) return noOpinion
    return authorizeResource(node, attributes, relations)
  },
  rules: user =>
    nodeOfUser(user) === undefined
      ? { ...noRules }
      : { ...noRules, incomplete: 'node authorizer does not support user rule resolution' }
}

const noRules = { resourceRules: [], nonResourceRules: [] }

/** Whether a denial may be caused by a pod that is not in this server's cache yet. */
export const isNoRelationshipError = ({ message }: Error): boolean => message.includes(noRelationshipMessage)

const noRelationshipMessage = 'no relationship found between node '

function authorizeResource(
  node: string,
  attributes: AuthorizationAttributes,
  relations: PodRelations
): AuthorizationVerdict {
  const { group, resource, subresource, verb, namespace, name } = attributes
  const notAllowed = (reason: string): AuthorizationVerdict => ({ ...noOpinion, reason })
  const allowIfRelated = (kind: RelatedResource): AuthorizationVerdict =>
    relations.isReferenced(node, kind, namespace, name)
      ? allowed
      : notAllowed(`${noRelationshipMessage}'${node}' and this object`)
  if (group === '' && (resource === 'secrets' || resource === 'configmaps')) {
    if (namespace === '') return notAllowed('can only read namespaced object of this type')
    return name === '' ? notAllowed('No Object name found') : allowIfRelated(resource)
  }
  if (group === '' && resource === 'serviceaccounts') return allowIfRelated('serviceaccounts')
  if (group === '' && resource === 'persistentvolumeclaims') return allowIfRelated('claims')
  if (group === '' && subresource === '' && readVerbs.includes(verb)) {
    if (resource === 'nodes' && name !== node) {
      return notAllowed(
        `node '${node}' cannot read ${name === '' ? 'all nodes' : `'${name}'`}, only its own Node object`
      )
    }
    if (resource === 'pods' && !selectsNode(attributes, node)) {
      if (name === '') return notAllowed('can only list/watch pods with spec.nodeName field selector')
      return relations.hostsPod(node, namespace, name)
        ? allowed
        : notAllowed(`${noRelationshipMessage}'${node}' and this object`)
    }
  }
  if (resource !== 'leases') return allowed
  if (namespace !== leaseNamespace)
    return notAllowed(`can only access leases in the "${leaseNamespace}" system namespace`)
  // On creation, the NodeRestriction plugin checks the Lease's name instead.
  return verb === 'create' || name === node
    ? allowed
    : notAllowed('can only access node lease with the same name as the requesting node')
}

function authorizeCertificateRequest(
  node: string,
  attributes: AuthorizationAttributes,
  relations: PodRelations
): AuthorizationVerdict {
  const { subresource, verb, namespace, name } = attributes
  const allowIf = (isAllowed: boolean, reason: string): AuthorizationVerdict =>
    isAllowed ? allowed : { ...noOpinion, reason }
  if (subresource !== '') return allowIf(false, 'nodes may not access the status subresource of PodCertificateRequests')
  if (verb === 'get')
    return allowIf(
      relations.ownsCertificateRequest(node, namespace, name),
      `${noRelationshipMessage}'${node}' and this object`
    )
  if (readVerbs.includes(verb))
    return allowIf(
      selectsNode(attributes, node),
      `can only list/watch ${certificateRequests} with nodeName field selector`
    )
  return allowIf(verb === 'create', `nodes may not ${verb} ${certificateRequests}`)
}

const selectsNode = ({ verb, selector = '' }: AuthorizationAttributes, node: string): boolean =>
  verb !== 'get' && selector.split(',').some(term => /^spec\.nodeName==?(.*)$/.exec(term)?.[1] === node)
