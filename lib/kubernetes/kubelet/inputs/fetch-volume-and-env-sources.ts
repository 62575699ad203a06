// Flows that fetch the ConfigMaps, Secrets, tokens and Services needed for the volumes and environment of a pod's
// containers. A failure is returned as upstream's error message, and the caller retries.

import type { Flow } from '../../../runtime/actor/index.js'
import { resourcePath, resources } from '../../client/index.js'
import type { DownwardApiContext } from '../../container-environment/index.js'
import {
  buildEnvironment,
  type EnvironmentResult,
  environmentSources,
  serviceVariables
} from '../../container-environment/index.js'
import type { ConfigMap, Container, Pod, Secret } from '../../kinds/index.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import type { TokenSpec } from '../volumes/volume-files.js'
import { fetchDeviceEnv } from './device-env-variables.js'
import { fetchFileValues } from './env-files.js'

const tokenAgeMsMax = 24 * 3_600_000
const renewalJitterMs = 10_000

export interface FetchedToken {
  readonly text: string
  /** When to renew the token, in cluster time. */
  readonly renewAtMs: number
}

/**
 * Fetches a container's environment. A simulated container does not wait for an env file, because the program that
 * should write the file is usually simulated too.
 */
export function* fetchEnvironment(
  host: PodHost,
  pod: Pod,
  container: Container,
  podIp: string,
  isSimulated: boolean
): Flow<EnvironmentResult> {
  const needed = environmentSources(container)
  const configMaps = yield* host.podObjects.read<ConfigMap>(pod, 'configMaps', needed.configMaps)
  if (configMaps.error !== undefined) return { ok: false, message: configMaps.error }
  const secrets = yield* host.podObjects.read<Secret>(pod, 'secrets', needed.secrets)
  if (secrets.error !== undefined) return { ok: false, message: secrets.error }
  const { namespace = '' } = pod.metadata
  const links = pod.spec.enableServiceLinks !== false
  const services = yield* host.services.list()
  if (services === undefined)
    return { ok: false, message: 'services have not yet been read at least once, cannot construct envvars' }
  const fileValues = yield* fetchFileValues(host, pod, container, isSimulated)
  if (typeof fileValues === 'string') return { ok: false, message: fileValues }
  const sources = {
    fileValues,
    configMap: (name: string) => configMaps.found.get(name),
    secret: (name: string) => secrets.found.get(name)
  }
  const devices = yield* fetchDeviceEnv(host, pod, container)
  if (!devices.ok) return devices
  const baseEnv = { ...serviceVariables(services, links, namespace), ...devices.env }
  return buildEnvironment(pod, container, baseEnv, sources, downwardApiContext(host, podIp))
}

export const downwardApiContext = ({ facts }: PodHost, podIp: string): DownwardApiContext => ({
  nodeName: facts.name,
  hostIp: facts.hostIp,
  podIp,
  twinPrefix: facts.secondaryPrefix,
  allocatable: { ...facts.capacity, ...facts.allocatable }
})

/** Returns undefined if the token request fails. */
export function* fetchToken(host: PodHost, pod: Pod, { audience, seconds }: TokenSpec): Flow<FetchedToken | undefined> {
  const issued = yield* requestToken(host, pod, audience, seconds)
  return issued && { text: issued.token, renewAtMs: host.ctx.clusterMs + renewalDelayMs(seconds, host.ctx.random) }
}

export interface IssuedToken {
  readonly token: string
  readonly expirationTimestamp?: string
}

export function* requestToken(
  { ctx, client }: Pick<PodHost, 'ctx' | 'client'>,
  pod: Pod,
  audience: string,
  seconds: number | undefined
): Flow<IssuedToken | undefined> {
  const { namespace, name, uid } = pod.metadata
  const account = pod.spec.serviceAccountName ?? 'default'
  const body = {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenRequest',
    spec: {
      audiences: audience === '' ? [] : [audience],
      ...(seconds !== undefined && { expirationSeconds: seconds }),
      boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid }
    }
  }
  const path = resourcePath(resources.serviceAccounts, { namespace, name: account }, 'token')
  const result = yield* client.call<{ status?: IssuedToken }>('POST', path, body)
  if (!result.ok) ctx.log('no token', { pod: `${namespace}/${name}`, message: result.error.message })
  return result.ok ? result.value.status : undefined
}

/**
 * As in upstream's token manager, a token is renewed after 80% of its lifetime or after a day, whichever is sooner.
 * Jitter spreads out the renewals.
 */
const renewalDelayMs = (seconds: number, random: () => number): number =>
  Math.min(seconds * 800, tokenAgeMsMax) - Math.floor(random() * renewalJitterMs)
