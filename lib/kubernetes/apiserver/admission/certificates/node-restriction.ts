// Implements the NodeRestriction rules for PodCertificateRequests. A node may only request certificates for its own
// pods, with matching details, and from signers that those pods reference. As upstream, mismatches that a stale cache
// could cause get status 500.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import type { Pod, PodCertificateRequest } from '../../../kinds/index.js'
import { type ApiObject, errors, field } from '../../../object/index.js'
import { decide } from '../../authorization/authorizer.js'
import { getCachedCoreObject } from '../../remote/service-endpoints.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, PluginContext } from '../plugin.js'

const kind = 'PodCertificateRequest'
const quote = (text = ''): string => field.quote(text)

export function* restrictCertificateRequest(context: PluginContext, admission: Admission, node: string): Flow<void> {
  const { operation, call, object } = admission
  const forbid = (reason: string): Error => admissionForbidden(admission, reason)
  if (operation !== 'CREATE') throw forbid(`unexpected operation ${operation}`)
  const {
    nodeName,
    nodeUID,
    podName = '',
    podUID,
    serviceAccountName: account = '',
    serviceAccountUID,
    signerName = ''
  } = (object as PodCertificateRequest).spec
  if (nodeName !== node)
    throw forbid(`${kind}.Spec.NodeName=${quote(nodeName)}, which is not the requesting node ${quote(node)}`)
  yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
  const { group, namespace } = call.target
  const podDescription = `pod ${quote(`${namespace}/${podName}`)}`
  const staleError = (reason: string): Error => errors.unclassified(`${kind} for ${podDescription} ${reason}`)

  const { uid } = find(context, 'node', '', node).metadata
  if (uid !== nodeUID)
    throw staleError(`names node UID ${quote(nodeUID)}, inconsistent with the running node (${quote(uid)})`)
  const { metadata, spec } = find(context, 'pod', namespace, podName) as Pod
  if (metadata.uid !== podUID)
    throw staleError(`contains pod UID (${quote(podUID)}) which differs from running pod ${quote(metadata.uid)}`)
  if (spec.nodeName !== node)
    throw forbid(`${podDescription} is not running on node ${quote(node)} named in the ${kind}`)
  if (metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined)
    throw forbid(`${podDescription} is a mirror pod`)
  if (spec.serviceAccountName !== account) {
    const running = quote(spec.serviceAccountName)
    throw forbid(
      `${kind} for ${podDescription} contains serviceAccountName (${quote(account)}) that differs from running pod (${running})`
    )
  }
  const accountUid = find(context, 'service account', namespace, account).metadata.uid
  if (accountUid !== serviceAccountUID) {
    throw staleError(
      `names service account UID ${quote(serviceAccountUID)}, which differs from the running service account (${quote(accountUid)})`
    )
  }

  if (
    spec.volumes?.some(({ projected }) =>
      projected?.sources?.some(source => source.podCertificate?.signerName === signerName)
    )
  )
    return
  const [verb, resource] = ['request-serviceaccounts-podcertificate-signer', signerName.replaceAll('/', ':')]
  const { decision } = yield* decide(context.authorization, call.user, {
    verb,
    group,
    resource,
    subresource: '',
    namespace,
    name: account
  })
  if (decision !== 'allow')
    throw forbid(`${podDescription} does not mount a podCertificate projected volume for signer ${quote(signerName)}`)
}

function find(context: PluginContext, noun: string, namespace: string, name: string): ApiObject {
  const singular = noun.replace(' ', '')
  const found = getCachedCoreObject(context, `${singular}s`, namespace, name)
  if (found !== undefined) return found
  const key = quote(namespace === '' ? name : `${namespace}/${name}`)
  throw errors.unclassified(
    `while retrieving ${noun} ${key} named in the ${kind}: ${singular} ${quote(name)} not found`
  )
}
