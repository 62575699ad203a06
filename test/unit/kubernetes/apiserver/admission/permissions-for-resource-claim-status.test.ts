// Tests which permissions are needed to write each part of a ResourceClaim's status.

import t from 'tap'
import { deviceStatus } from '../../../../../lib/kubernetes/apiserver/admission/plugins/device-status-permissions.js'
import type { AuthorizationAttributes } from '../../../../../lib/kubernetes/apiserver/authorization/authorizer.js'

const allocation = {
  nodeSelector: { nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['n'] }] }] }
}
const reported = { allocation, devices: [{ driver: 'gpu' }] }

function write(status: object, permission: string, node = 'n'): void {
  const decide = (_user: unknown, { verb, subresource, name }: AuthorizationAttributes) => ({
    decision: `${verb} ${subresource} ${name}`.trim() === permission ? 'allow' : 'deny'
  })
  const call = {
    user: { name: 'system:serviceaccount:a:b', extra: { 'authentication.kubernetes.io/node-name': [node] } },
    target: { verb: 'patch', group: 'resource.k8s.io', resource: 'resourceclaims', namespace: 'a', name: 'c' },
    resource: { groupKind: { group: 'resource.k8s.io', kind: 'ResourceClaim' } }
  }
  deviceStatus
    .validate?.(
      { authorization: { authorizers: [{ decide }] } } as never,
      { call, object: { status }, old: { status: { allocation } } } as never
    )
    ?.next()
}

t.doesNotThrow(() => write({ allocation }, ''))
t.doesNotThrow(() => write({}, 'patch binding'))
t.throws(() => write({}, ''), /status.allocation: Forbidden: .*resourceclaims\/binding.* at the cluster scope/)
t.doesNotThrow(() => write(reported, 'associated-node:patch driver gpu'))
t.doesNotThrow(() => write(reported, 'arbitrary-node:patch driver gpu', 'other'))
t.throws(() => write(reported, 'associated-node:patch driver gpu', 'other'), /verb="\[arbitrary-node:patch\]"/)
t.throws(() => write(reported, 'arbitrary-node:patch driver nic'), /status.devices: Forbidden/)
