// Fetches the Docker configurations in a pod's imagePullSecrets. Secrets of other types are ignored, as in upstream.

import type { Flow } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { Pod, Secret } from '../../kinds/index.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { pullSecretNamesOf } from './pod-object-cache.js'

const dataKeyBySecretType = new Map([
  ['kubernetes.io/dockerconfigjson', '.dockerconfigjson'],
  ['kubernetes.io/dockercfg', '.dockercfg']
])

export function* fetchPullSecrets(
  host: PodHost,
  pod: Pod
): Flow<{ readonly secrets: readonly string[]; readonly missing: readonly string[] }> {
  const names = pullSecretNamesOf(pod)
  const { found } = yield* host.podObjects.read<Secret>(pod, 'secrets', names)
  const secrets = [...found.values()].flatMap(({ type = '', data }) => {
    const text = data?.[dataKeyBySecretType.get(type) ?? '']
    return text === undefined ? [] : [decodeUtf8(Uint8Array.fromBase64(text))]
  })
  return { secrets, missing: [...names.difference(found)] }
}

export function warnOfMissingPullSecrets(host: PodHost, pod: Pod, missing: readonly string[]): void {
  if (missing.length === 0) return
  const message = `Unable to retrieve some image pull secrets (${missing.join(', ')}); attempting to pull the image may not succeed.`
  host.recorder.event(eventReferenceOf({ pod }), 'Warning', 'FailedToRetrieveImagePullSecret', message)
}
