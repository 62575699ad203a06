// Builds a container's environment and expands `$(NAME)` in its command, like upstream's makeEnvironmentVariables. The
// functions are pure: the caller fetches the required ConfigMaps and Secrets and passes them in.

import { decodeUtf8, joinHostPort } from '../../runtime/std/index.js'
import type { ConfigMap, Container, EnvVar, Pod, Secret, Service } from '../kinds/index.js'
import { setOwn } from '../object/index.js'
import { type DownwardApiContext, fallbackLimits, fieldValue, resourceValue } from './downward-api.js'

export interface EnvSourceLookup {
  configMap(name: string): ConfigMap | undefined
  secret(name: string): Secret | undefined
  readonly fileValues?: ReadonlyMap<EnvVar, string>
}

export type EnvironmentResult =
  | { readonly ok: true; readonly env: Readonly<Record<string, string>> }
  | { readonly ok: false; readonly message: string }

class MissingValueError extends Error {}

/** Returns the names of the ConfigMaps and Secrets that a container's environment refers to. */
export function environmentSources(container: Container): {
  readonly configMaps: Set<string>
  readonly secrets: Set<string>
} {
  const configMaps = new Set<string>()
  const secrets = new Set<string>()
  const add = (to: Set<string>, name: string | undefined): void => {
    if (name !== undefined && name !== '') to.add(name)
  }
  for (const { configMapRef, secretRef } of container.envFrom ?? []) {
    add(configMaps, configMapRef?.name)
    add(secrets, secretRef?.name)
  }
  for (const { valueFrom } of container.env ?? []) {
    add(configMaps, valueFrom?.configMapKeyRef?.name)
    add(secrets, valueFrom?.secretKeyRef?.name)
  }
  return { configMaps, secrets }
}

export function buildEnvironment(
  pod: Pod,
  container: Container,
  services: Readonly<Record<string, string>>,
  sources: EnvSourceLookup,
  facts: DownwardApiContext
): EnvironmentResult {
  try {
    const env: Record<string, string> = { ...services, ...fromSources(container, sources) }
    for (const variable of container.env ?? []) {
      const { name, value, valueFrom } = variable
      const found =
        valueFrom === undefined
          ? expandVariables(value ?? '', env)
          : variableValue(pod, container, variable, sources, facts)
      if (found !== undefined) setOwn(env, name, found)
    }
    return { ok: true, env }
  } catch (error) {
    if (error instanceof MissingValueError) return { ok: false, message: error.message }
    throw error
  }
}

function fromSources(container: Container, sources: EnvSourceLookup): Record<string, string> {
  const env: Record<string, string> = {}
  for (const { configMapRef, secretRef, prefix = '' } of container.envFrom ?? []) {
    const data =
      configMapRef !== undefined
        ? configMapData(configMapRef, sources)
        : secretRef !== undefined
          ? secretData(secretRef, sources)
          : {}
    for (const [name, value] of Object.entries(data)) setOwn(env, prefix + name, value)
  }
  return env
}

function configMapData(
  { name = '', optional }: { name?: string; optional?: boolean },
  sources: EnvSourceLookup
): Record<string, string> {
  const found = sources.configMap(name)
  if (found === undefined && optional !== true) throw new MissingValueError(`configmap "${name}" not found`)
  return found?.data ?? {}
}

function secretData(
  { name = '', optional }: { name?: string; optional?: boolean },
  sources: EnvSourceLookup
): Record<string, string> {
  const found = sources.secret(name)
  if (found === undefined && optional !== true) throw new MissingValueError(`secret "${name}" not found`)
  return Object.fromEntries(Object.entries(found?.data ?? {}).map(([key, value]) => [key, utf8(value)]))
}

function variableValue(
  pod: Pod,
  container: Container,
  variable: EnvVar,
  sources: EnvSourceLookup,
  facts: DownwardApiContext
): string | undefined {
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef } = variable.valueFrom ?? {}
  if (fieldRef !== undefined) {
    const value = fieldValue(pod, fieldRef.fieldPath, facts)
    if (value === undefined) throw new MissingValueError(`unsupported fieldPath: ${fieldRef.fieldPath}`)
    return value
  }
  if (resourceFieldRef !== undefined) {
    const referenced = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].find(
      ({ name }) => name === resourceFieldRef.containerName
    )
    const value = resourceValue(
      referenced ?? container,
      resourceFieldRef.resource,
      resourceFieldRef.divisor,
      fallbackLimits(pod, facts)
    )
    if (value === undefined)
      throw new MissingValueError(`unsupported container resource : ${resourceFieldRef.resource}`)
    return value
  }
  if (configMapKeyRef !== undefined)
    return keyOf('ConfigMap', configMapKeyRef, configMapData(configMapKeyRef, sources), pod)
  if (secretKeyRef !== undefined) return keyOf('Secret', secretKeyRef, secretData(secretKeyRef, sources), pod)
  return sources.fileValues?.get(variable)
}

function keyOf(
  kind: 'ConfigMap' | 'Secret',
  reference: { key: string; name?: string; optional?: boolean },
  data: Readonly<Record<string, string>>,
  pod: Pod
): string | undefined {
  const value = Object.hasOwn(data, reference.key) ? data[reference.key] : undefined
  if (value !== undefined || reference.optional === true) return value
  throw new MissingValueError(
    `couldn't find key ${reference.key} in ${kind} ${pod.metadata.namespace}/${reference.name}`
  )
}

/**
 * Replaces `$(NAME)` with the variable's value, and `$$(NAME)` with the literal `$(NAME)`. Unknown variables are left
 * unchanged.
 */
export function expandVariables(text: string, env: Readonly<Record<string, string>>): string {
  return text.replace(/\$\$|\$\(([^()]*)\)/g, (whole, name: string | undefined) => {
    if (name === undefined) return '$'
    return Object.hasOwn(env, name) ? (env[name] as string) : whole
  })
}

/**
 * Returns variables in the style of Docker links for the `kubernetes` Service and, if `enableLinks` is true, for the
 * Services in the pod's namespace. Services without a cluster IP or ports are skipped.
 */
export function serviceVariables(
  services: Iterable<Service>,
  enableLinks: boolean,
  namespace: string
): Record<string, string> {
  const env: Record<string, string> = {}
  for (const service of services) {
    const { name = '', namespace: serviceNamespace } = service.metadata
    const isApiService = serviceNamespace === 'default' && name === 'kubernetes'
    const ip = service.spec?.clusterIP
    if (
      (!isApiService && !(enableLinks && serviceNamespace === namespace)) ||
      ip === undefined ||
      ip === '' ||
      ip === 'None'
    )
      continue
    const prefix = name.toUpperCase().replaceAll('-', '_')
    const ports = service.spec?.ports ?? []
    const first = ports[0]
    if (first === undefined) continue
    env[`${prefix}_SERVICE_HOST`] = ip
    env[`${prefix}_SERVICE_PORT`] = String(first.port)
    for (const port of ports) {
      if (port.name !== undefined && port.name !== '') {
        env[`${prefix}_SERVICE_PORT_${port.name.toUpperCase().replaceAll('-', '_')}`] = String(port.port)
      }
    }
    env[`${prefix}_PORT`] = `${(first.protocol ?? 'TCP').toLowerCase()}://${joinHostPort(ip, first.port)}`
    for (const { port, protocol = 'TCP' } of ports) {
      const portPrefix = `${prefix}_PORT_${port}_${protocol.toUpperCase()}`
      env[portPrefix] = `${protocol.toLowerCase()}://${joinHostPort(ip, port)}`
      env[`${portPrefix}_PROTO`] = protocol.toLowerCase()
      env[`${portPrefix}_PORT`] = String(port)
      env[`${portPrefix}_ADDR`] = ip
    }
  }
  return env
}

const utf8 = (base64: string): string => decodeUtf8(Uint8Array.fromBase64(base64))
