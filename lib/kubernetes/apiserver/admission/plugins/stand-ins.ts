// The StandIns plugin is specific to kabuki, for clusters that other machines can join. An external kubelet may not
// impersonate one of kabuki's nodes, and must have a compatible version. While real nodes are expected, kabuki's own
// nodes are tainted on creation.

import type { Gates } from '../../../gates/index.js'
import { type CertificateSigningRequest, type Node, parseRequest } from '../../../kinds/index.js'
import { isOwnNodeName, standInLabel } from '../../../names/index.js'
import { nodeOfUser } from '../../authorization/node/node-authorizer.js'
import { recordSource } from '../../real-nodes/serving-request.js'
import { isTainting, needsTaint, tainted } from '../../real-nodes/stand-in-taint.js'
import { skewFault } from '../../real-nodes/version-skew.js'
import type { Admission, Plugin } from '../plugin.js'
import { refusal } from '../refusal.js'

export const standIns: Plugin = {
  name: 'StandIns',
  isOptional: true,
  handles: [
    { operations: ['CREATE', 'UPDATE'], group: '', resources: ['nodes', 'nodes/status'] },
    { operations: ['CREATE'], group: 'certificates.k8s.io', resources: ['certificatesigningrequests'] }
  ],
  admit(reader, { call, operation, object }) {
    if (call.target.resource !== 'nodes') return recordSource(object as CertificateSigningRequest, call.remoteAddress)
    const node = object as Node
    if (operation !== 'CREATE' || !needsTaint(node) || isTainting(reader) !== true) return
    const { annotations, taints } = tainted(node)
    node.metadata.annotations = annotations
    node.spec = { ...node.spec, taints }
  },
  validate({ gates }, admission) {
    if (admission.call.inside) return
    const why = admission.call.target.resource === 'nodes' ? faultOfNode(admission, gates) : faultOfRequest(admission, gates)
    if (why !== undefined) throw refusal(admission, why)
  }
}

const faultOfName = (name: string): string | undefined =>
  isOwnNodeName(name)
    ? `names such as ${name} are reserved for kabuki's own nodes: choose another with kubeadm join --node-name`
    : undefined

function faultOfNode({ call, object, old }: Admission, gates: Gates): string | undefined {
  const name = nodeOfUser(call.user)
  if (name === undefined) return undefined
  const [node, before] = [object as Node, old as Node | undefined]
  if (node.metadata.labels?.[standInLabel] !== before?.metadata.labels?.[standInLabel])
    return `the label ${standInLabel} is reserved for kabuki`
  const version = node.status?.nodeInfo?.kubeletVersion
  return faultOfName(name) ?? (version === before?.status?.nodeInfo?.kubeletVersion ? undefined : skewFault(version ?? '', gates))
}

/**
 * The certificate request is a kubelet's first write. If it is rejected, nothing has changed, and kubeadm does not
 * report a successful join.
 */
function faultOfRequest({ call, object }: Admission, gates: Gates): string | undefined {
  const { signerName, request } = (object as CertificateSigningRequest).spec
  const asked = parseRequest(request)
  if (signerName !== 'kubernetes.io/kube-apiserver-client-kubelet' || !asked.ok) return undefined
  const [ofName] = asked.commonNames.flatMap(name => faultOfName(name.replace(/^system:node:/, '')) ?? [])
  return ofName ?? skewFault(/^kubelet\/(\S+)/.exec(call.userAgent)?.[1] ?? '', gates)
}
