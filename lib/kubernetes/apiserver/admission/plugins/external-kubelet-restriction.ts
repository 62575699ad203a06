// The StandIns plugin is specific to kabuki, for clusters that other machines can join. An external kubelet may not
// impersonate one of kabuki's nodes, and must have a compatible version. While real nodes are expected, kabuki's own
// nodes are tainted on creation.

import type { Gates } from '../../../feature-gates/index.js'
import { type CertificateSigningRequest, type Node, parseCertificateRequest } from '../../../kinds/index.js'
import { isKabukiNodeName, standInLabel } from '../../../names/index.js'
import { nodeOfUser } from '../../authorization/node/node-authorizer.js'
import { recordCsrSourceAddress } from '../../real-nodes/serving-csr-approval.js'
import { isStandInTaintEnabled, needsStandInTaint, withStandInTaint } from '../../real-nodes/taint-simulated-nodes.js'
import { checkKubeletVersionSkew } from '../../real-nodes/version-skew.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin } from '../plugin.js'

export const standIns: AdmissionPlugin = {
  name: 'StandIns',
  isOptional: true,
  handles: [
    { operations: ['CREATE', 'UPDATE'], group: '', resources: ['nodes', 'nodes/status'] },
    { operations: ['CREATE'], group: 'certificates.k8s.io', resources: ['certificatesigningrequests'] }
  ],
  admit(reader, { call, operation, object }) {
    if (call.target.resource !== 'nodes')
      return recordCsrSourceAddress(object as CertificateSigningRequest, call.remoteAddress)
    const node = object as Node
    if (operation !== 'CREATE' || !needsStandInTaint(node) || isStandInTaintEnabled(reader) !== true) return
    const { annotations, taints } = withStandInTaint(node)
    node.metadata.annotations = annotations
    node.spec = { ...node.spec, taints }
  },
  validate({ gates }, admission) {
    if (admission.call.isInternal) return
    const reason =
      admission.call.target.resource === 'nodes'
        ? checkNode(admission, gates)
        : checkCertificateRequest(admission, gates)
    if (reason !== undefined) throw admissionForbidden(admission, reason)
  }
}

const checkNodeName = (name: string): string | undefined =>
  isKabukiNodeName(name)
    ? `names such as ${name} are reserved for kabuki's own nodes: choose another with kubeadm join --node-name`
    : undefined

function checkNode({ call, object, old }: Admission, gates: Gates): string | undefined {
  const name = nodeOfUser(call.user)
  if (name === undefined) return undefined
  const [node, oldNode] = [object as Node, old as Node | undefined]
  if (node.metadata.labels?.[standInLabel] !== oldNode?.metadata.labels?.[standInLabel])
    return `the label ${standInLabel} is reserved for kabuki`
  const version = node.status?.nodeInfo?.kubeletVersion
  return (
    checkNodeName(name) ??
    (version === oldNode?.status?.nodeInfo?.kubeletVersion ? undefined : checkKubeletVersionSkew(version ?? '', gates))
  )
}

/**
 * The certificate request is a kubelet's first write. If it is rejected, nothing has changed, and kubeadm does not
 * report a successful join.
 */
function checkCertificateRequest({ call, object }: Admission, gates: Gates): string | undefined {
  const { signerName, request } = (object as CertificateSigningRequest).spec
  const parsed = parseCertificateRequest(request)
  if (signerName !== 'kubernetes.io/kube-apiserver-client-kubelet' || !parsed.ok) return undefined
  const [nameError] = parsed.commonNames.flatMap(name => checkNodeName(name.replace(/^system:node:/, '')) ?? [])
  return nameError ?? checkKubeletVersionSkew(/^kubelet\/(\S+)/.exec(call.userAgent)?.[1] ?? '', gates)
}
