// The Node authorizer gives kubelets upstream's node permissions, and access to their own Lease only
// (plugin/pkg/auth/authorizer/node).
//
// A kubelet can read its own Node and pods, and the Secrets, ConfigMaps, claims and service accounts that those pods
// reference. It can get any volume by name, because it removes a volume's directory when the volume is deleted, which
// may be long after its pods.

import { nodesGroup, type User } from '../../authentication/user.js'
import { type Attributes, type Authorizer, allowed, noOpinion, type Verdict } from '../authorizer.js'
import { clusterRoleRows } from '../rbac/default-roles.js'
import { allowsObject } from '../rbac/rule-match.js'
import type { PodRelations, Related } from './pod-relations.js'

const prefix = 'system:node:'
const leases = 'kube-node-lease'
const requests = 'podcertificaterequests'
const reading = ['get', 'list', 'watch']
const rules = clusterRoleRows['system:node'] ?? []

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
    if (group === 'certificates.k8s.io' && resource === requests && gates?.has('PodCertificateRequest'))
      return judgeRequest(node, attributes, relations)
    const isShown = group === '' && (resource === 'secrets' || resource === 'configmaps')
    if (isShown && !reading.includes(verb)) return { ...noOpinion, reason: 'can only read resources of this type' }
    const named = subresource === '' ? resource : `${resource}/${subresource}`
    const found = rules.find(rule => rule.resources?.includes(named) === true && allowsObject(rule, attributes))
    if (found === undefined || (found.gate !== undefined && !gates?.has(found.gate))) return noOpinion
    return judge(node, attributes, relations)
  },
  rules: user =>
    nodeOfUser(user) === undefined ? { ...nothing } : { ...nothing, incomplete: 'node authorizer does not support user rule resolution' }
}

const nothing = { resourceRules: [], nonResourceRules: [] }

/** Whether a denial may be caused by a pod that is not in this server's cache yet. */
export const mayBeRelated = ({ message }: Error): boolean => message.includes(unrelated)

const unrelated = 'no relationship found between node '

function judge(node: string, attributes: Attributes, relations: PodRelations): Verdict {
  const { group, resource, subresource, verb, namespace, name } = attributes
  const refused = (reason: string): Verdict => ({ ...noOpinion, reason })
  const related = (kind: Related): Verdict =>
    relations.relates(node, kind, namespace, name) ? allowed : refused(`${unrelated}'${node}' and this object`)
  if (group === '' && (resource === 'secrets' || resource === 'configmaps')) {
    if (namespace === '') return refused('can only read namespaced object of this type')
    return name === '' ? refused('No Object name found') : related(resource)
  }
  if (group === '' && resource === 'serviceaccounts') return related('serviceaccounts')
  if (group === '' && resource === 'persistentvolumeclaims') return related('claims')
  if (group === '' && subresource === '' && reading.includes(verb)) {
    if (resource === 'nodes' && name !== node) {
      return refused(`node '${node}' cannot read ${name === '' ? 'all nodes' : `'${name}'`}, only its own Node object`)
    }
    if (resource === 'pods' && !selectsNode(attributes, node)) {
      if (name === '') return refused('can only list/watch pods with spec.nodeName field selector')
      return relations.hosts(node, namespace, name) ? allowed : refused(`${unrelated}'${node}' and this object`)
    }
  }
  if (resource !== 'leases') return allowed
  if (namespace !== leases) return refused(`can only access leases in the "${leases}" system namespace`)
  // On creation, the NodeRestriction plugin checks the Lease's name instead.
  return verb === 'create' || name === node ? allowed : refused('can only access node lease with the same name as the requesting node')
}

function judgeRequest(node: string, attributes: Attributes, relations: PodRelations): Verdict {
  const { subresource, verb, namespace, name } = attributes
  const only = (isAllowed: boolean, reason: string): Verdict => (isAllowed ? allowed : { ...noOpinion, reason })
  if (subresource !== '') return only(false, 'nodes may not access the status subresource of PodCertificateRequests')
  if (verb === 'get') return only(relations.requests(node, namespace, name), `${unrelated}'${node}' and this object`)
  if (reading.includes(verb)) return only(selectsNode(attributes, node), `can only list/watch ${requests} with nodeName field selector`)
  return only(verb === 'create', `nodes may not ${verb} ${requests}`)
}

const selectsNode = ({ verb, selector = '' }: Attributes, node: string): boolean =>
  verb !== 'get' && selector.split(',').some(one => /^spec\.nodeName==?(.*)$/.exec(one)?.[1] === node)
