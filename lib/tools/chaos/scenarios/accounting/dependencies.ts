// Calls, from the pods of each workload, every Service of the manifests that they name. That a pod needs what it names
// is a guess. So each finding says that, none advises opening a policy, and what stays unclear is only listed.

import {
  buildEnvironment,
  expandVariables,
  isClusterFirst
} from '../../../../kubernetes/container-environment/index.js'
import type { ConfigMap, Container, Pod, Secret, Service, ServicePort } from '../../../../kubernetes/kinds/index.js'
import { firstNames } from '../../../../runtime/std/index.js'
import { objectName, serviceName, workloadName } from '../../diagnosis/index.js'
import { runConcurrently, type Task } from '../../experiment/index.js'
import type { ProbeCallResult } from '../../probe/index.js'
import type { Mistake } from './ledger.js'
import { findNamedHosts, findNamedService, isBuiltInHost, type NamedHost } from './named-hosts.js'
import { callUntilAnswered, type NetworkCheck } from './network-check.js'
import { dependsOnCluster, isInOwnNamespace, peersOn, policiesFor } from './policies.js'
import { portNumberOf, targetOf } from './target-ports.js'

export interface PodInputs {
  readonly configMaps: readonly ConfigMap[]
  readonly secrets: readonly Secret[]
  readonly isSimulated: (container: Container) => boolean
}

interface PodHost extends NamedHost {
  /** True if it stands in a variable that `envFrom` also gives to another workload, which may be the one to use it. */
  readonly isInherited: boolean
  /** True if it stands in a command that did not run. */
  readonly isUnmodelled: boolean
}

interface Dependency extends PodHost {
  readonly pod: Pod
  readonly service: Service
}

const listedNamesMax = 4
const listedHostsMax = 50
const guessNote = 'This rests on a guess: kabuki assumes that a pod calls each Service that it names.'
/** These usually hold the names of the program or of its callers, so their hosts are only listed. */
const uncalledVariable = /ALLOWED|TRUSTED|ADVERTISE|ORIGINS?$/i
const dnsPort = { number: 53, protocol: 'UDP' }

const containersOf = ({ spec }: Pod): Container[] => [...(spec.initContainers ?? []), ...spec.containers]
const isTcp = ({ protocol = 'TCP' }: ServicePort): boolean => protocol === 'TCP'

function isOnlyUdp({ spec }: Service, port: number | undefined): boolean {
  const matching = (spec.ports ?? []).filter(each => each.port === port)
  return matching.length > 0 && !matching.some(isTcp)
}

export function* checkDependencies(check: NetworkCheck, inputs: PodInputs): Task<void> {
  const { ledger, pods } = check
  const uncalled = new Set<string>()
  const unmodelled = new Set<string>()
  for (const pod of distinctClients(pods)) {
    const name = workloadName(pod)
    if (!ledger.isExercised(name)) continue
    checkProbeHosts(check, pod)
    const hosts = resolveHosts(check, pod, inputs)
    const dependencies = new Map<string, Dependency>()
    for (const { label, service, ...named } of hosts) {
      if (named.isLiveness === true && isElsewhere(check, pod, named.host, service))
        recordLivenessDependency(
          check,
          pod,
          service === undefined ? (label ?? 'a host from a Secret') : serviceName(service)
        )
      else if (named.isUnmodelled) unmodelled.add(`${name} on ${label ?? 'a host from a Secret'} (${named.source})`)
      const address = `${named.host}:${named.port}`
      if (service !== undefined && isCalled(check, { ...named, pod, service })) {
        if (dependencies.get(address)?.isInherited !== false) dependencies.set(address, { ...named, pod, service })
      } else if (!named.isUnmodelled && label !== undefined) uncalled.add(label)
    }
    if (dependencies.size > 0) ledger.assume('A pod needs each Service that its variables or commands name (--accept).')
    if (hosts.length === 0 || !(yield* checkDns(check, pod, [...dependencies.values()]))) continue
    yield* runConcurrently([...dependencies.values()].map(dependency => checkDependency(check, dependency)))
  }
  const list = (names: ReadonlySet<string>): string => firstNames([...names], listedHostsMax)
  if (unmodelled.size > 0)
    check.warnings.push(
      `Simulated containers run no commands, so these dependencies were not tested: ${list(unmodelled)}.`
    )
  if (uncalled.size > 0) check.warnings.push(`Pods name hosts that were not called: ${list(uncalled)}.`)
  if (check.policies.length > 0)
    check.warnings.push('NetworkPolicies were tested only for the Services that pods name.')
}

/** A word without a dot that names no Service may not be a host at all. */
function isElsewhere(check: NetworkCheck, pod: Pod, host: string, service: Service | undefined): boolean {
  return service === undefined ? host.includes('.') : !isOwnService(check, pod, service)
}

const isOwnService = ({ backends }: NetworkCheck, pod: Pod, service: Service): boolean =>
  backends.get(service)?.some(backend => workloadName(backend) === workloadName(pod)) === true

/** No scenario keeps a whole Service down for as long as a liveness probe needs to fail. */
function recordLivenessDependency({ ledger }: NetworkCheck, pod: Pod, called: string): void {
  const name = workloadName(pod)
  const text = `The liveness probe of ${name} calls ${called}, and no scenario tests an outage of that. It may restart every pod of ${name}: make the probe check only its own container.`
  ledger.untested(name, text, 'liveness')
}

function recordGuess({ ledger }: NetworkCheck, pod: Pod, mistake: Omit<Mistake, 'cause'>): void {
  ledger.broken(workloadName(pod), {
    ...mistake,
    cause: 'unreachable-dependency',
    text: `${mistake.text} ${guessNote}`
  })
}

/**
 * NetworkPolicies select by labels, so one pod stands for those with the same labels. A StatefulSet's pods all differ.
 */
function distinctClients(pods: readonly Pod[]): Iterable<Pod> {
  const keyOf = (pod: Pod): string => JSON.stringify([workloadName(pod), pod.metadata.labels])
  const running = pods.filter(({ status }) => status?.phase === 'Running')
  return new Map(running.map(pod => [keyOf(pod), pod])).values()
}

function hostsOf(pod: Pod, pods: readonly Pod[], { configMaps, secrets, isSimulated }: PodInputs): PodHost[] {
  const named = (name: string) => (object: ConfigMap | Secret) =>
    object.metadata.name === name && object.metadata.namespace === pod.metadata.namespace
  const sources = {
    configMap: (name: string) => configMaps.find(named(name)),
    secret: (name: string) => secrets.find(named(name))
  }
  const facts = { nodeName: '', hostIp: pod.status?.hostIP ?? '', podIp: pod.status?.podIP ?? '', allocatable: {} }
  const neighbours = pods.filter(
    other => other.metadata.namespace === pod.metadata.namespace && workloadName(other) !== workloadName(pod)
  )
  const shared = new Set(neighbours.flatMap(containersOf).flatMap(({ envFrom = [] }) => envFrom.map(sourceKey)))
  const environmentOf = (container: Container): Record<string, string> => {
    const built = buildEnvironment(pod, container, {}, sources, facts)
    return built.ok ? built.env : {}
  }
  return containersOf(pod).flatMap(container => {
    const env = environmentOf(container)
    const own = environmentOf({
      ...container,
      envFrom: container.envFrom?.filter(source => !shared.has(sourceKey(source))) ?? []
    })
    return findNamedHosts(container, new Map(Object.entries(env)), text => expandVariables(text, env)).map(each => ({
      ...each,
      isInherited: each.variable !== undefined && !Object.hasOwn(own, each.variable),
      isUnmodelled: each.variable === undefined && isSimulated(container)
    }))
  })
}

const sourceKey = ({ configMapRef, secretRef }: NonNullable<Container['envFrom']>[number]): string =>
  `${configMapRef?.name}/${secretRef?.name}`

/** Adds to each host its Service, and a `label` that can be printed because it has no part of a Secret. */
function resolveHosts({ pods, backends }: NetworkCheck, pod: Pod, inputs: PodInputs) {
  const blank = (secret: Secret): Secret => ({
    ...secret,
    data: Object.fromEntries(Object.keys(secret.data ?? {}).map(key => [key, '']))
  })
  const printable = new Set(hostsOf(pod, [], { ...inputs, secrets: inputs.secrets.map(blank) }).map(({ host }) => host))
  const aliases = (pod.spec.hostAliases ?? []).flatMap(({ hostnames }) => hostnames ?? [])
  return hostsOf(pod, pods, inputs).flatMap(named => {
    const services = aliases.includes(named.host) ? [] : [...backends.keys()]
    const service = findNamedService(named.host, pod.metadata.namespace ?? 'default', services)
    if (service === undefined && isBuiltInHost(named.host)) return []
    return { ...named, service, label: printable.has(named.host) ? named.host : service?.metadata.name }
  })
}

/** A pod that names its own Service usually only advertises it. */
function isCalled(check: NetworkCheck, { pod, service, port, variable = '' }: Dependency): boolean {
  return !isOwnService(check, pod, service) && !isOnlyUdp(service, port) && !uncalledVariable.test(variable)
}

/** The kubelet sends these probes from the node, whose resolver does not know the cluster's names. */
function checkProbeHosts(check: NetworkCheck, pod: Pod): void {
  const name = workloadName(pod)
  const probes = containersOf(pod).flatMap(each => [each.startupProbe, each.readinessProbe, each.livenessProbe])
  for (const probe of probes) {
    const host = (probe?.httpGet ?? probe?.tcpSocket)?.host
    if (!host) continue
    const service = findNamedService(host, pod.metadata.namespace ?? 'default', [...check.backends.keys()])
    const isExternal = service === undefined && !isBuiltInHost(host)
    const isLiveness = containersOf(pod).some(({ livenessProbe }) => livenessProbe === probe)
    if (isExternal && isLiveness) recordLivenessDependency(check, pod, host)
    else if (isExternal) check.warnings.push(`A probe of ${name} calls ${host}, whose failure was not tested.`)
    if (service === undefined) continue
    const text = `A probe of ${name} has the host ${host}, but a kubelet cannot look up Services. Remove \`host\`, or use a command.`
    check.ledger.broken(name, { cause: 'unreachable-dependency', part: serviceName(service), text })
  }
}

const callFrom = (
  check: NetworkCheck,
  { pod, service, host }: Pick<Dependency, 'pod' | 'service' | 'host'>,
  port: number
): Task<ProbeCallResult> =>
  callUntilAnswered(check.host, service, {
    port,
    host,
    protocol: 'tcp',
    from: { text: workloadName(pod), name: pod.metadata.name ?? '', namespace: pod.metadata.namespace ?? 'default' }
  })

/** Returns false if the pod cannot use the cluster's DNS. */
function* checkDns(check: NetworkCheck, pod: Pod, dependencies: readonly Dependency[]): Task<boolean> {
  const name = workloadName(pod)
  const needed = dependencies.find(({ isInherited }) => !isInherited)
  if (!isClusterFirst(pod.spec)) {
    const fix = pod.spec.hostNetwork === true ? 'ClusterFirstWithHostNet' : 'ClusterFirst'
    if (needed !== undefined && pod.spec.dnsPolicy !== 'None') {
      const fact = `${name} names ${serviceName(needed.service)} in ${needed.source}`
      recordGuess(check, pod, {
        part: 'dns',
        text: `${fact}, but asks its node's DNS, which does not know Services. Set dnsPolicy: ${fix}.`
      })
    } else if (dependencies.length > 0)
      check.warnings.push(`${name} does not ask the cluster's DNS, so its calls to Services were not tested.`)
    return false
  }
  const policies = policiesFor(pod, 'Egress', check.policies)
  if (policies.length === 0) return true
  const service = { metadata: { name: 'kubernetes', namespace: 'default' } } as Service
  const { failedAt } = yield* callFrom(check, { pod, service, host: 'kubernetes.default' }, 443)
  if (failedAt !== 'lookup') return true
  const fact = `${name} cannot look up names, because ${firstNames(policies.map(objectName), listedNamesMax)} blocks DNS`
  const mayMatchOwnDns = !peersOn(policies, 'Egress', dnsPort).every(isInOwnNamespace)
  if (mayMatchOwnDns || needed === undefined) check.warnings.push(`${fact} here, so its calls were not tested.`)
  else
    recordGuess(check, pod, {
      part: 'dns',
      text: `${fact}, although it names ${serviceName(needed.service)} in ${needed.source}.`
    })
  return false
}

function* checkDependency(check: NetworkCheck, dependency: Dependency): Task<boolean> {
  const { pod, service, port, source } = dependency
  const name = workloadName(pod)
  const called = serviceName(service)
  // A Service that cannot respond to anyone has its own entry.
  if (!check.ledger.isExercised(called)) return true
  const all = service.spec.ports ?? []
  const isHeadless = service.spec.clusterIP === 'None'
  if (port !== undefined && !isHeadless && !all.some(each => each.port === port)) {
    const text = `${name} calls ${called} on port ${port}, which that Service does not have. Correct ${source}, or the Service's port.`
    const evidence = [`${called} has the port ${all.map(each => each.port).join(', ')}`]
    recordGuess(check, pod, { part: called, text, evidence })
    return true
  }
  const [backend] = check.backends.get(service) ?? []
  const targetPortOf = (each: ServicePort): number => (backend && portNumberOf(backend, targetOf(each))) ?? each.port
  const offered = all.filter(isTcp).map(each => (isHeadless ? targetPortOf(each) : each.port))
  let failure: { readonly result: ProbeCallResult; readonly port: number } | undefined
  for (const number of port === undefined ? offered : [port]) {
    const result = yield* callFrom(check, dependency, number)
    if (result.isAnswered) {
      for (const policy of involvedPolicies(check, dependency).flat()) check.ledger.exercised(objectName(policy))
      return true
    }
    const servicePort = isHeadless ? undefined : all.find(each => each.port === number)
    failure ??= { result, port: servicePort === undefined ? number : targetPortOf(servicePort) }
  }
  if (failure !== undefined) recordFailure(check, dependency, failure.result, failure.port)
  return true
}

/** Returns the egress policies of the client, and the ingress policies of the server. */
function involvedPolicies({ policies, backends }: NetworkCheck, { pod, service }: Dependency) {
  const [backend] = backends.get(service) ?? []
  return [
    policiesFor(pod, 'Egress', policies),
    backend === undefined ? [] : policiesFor(backend, 'Ingress', policies)
  ] as const
}

function recordFailure(check: NetworkCheck, dependency: Dependency, result: ProbeCallResult, targetPort: number): void {
  const { pod, service, host, source } = dependency
  const name = workloadName(pod)
  const called = serviceName(service)
  const hasTimedOut = result.tookMs !== undefined
  if (result.failedAt === 'lookup' && !hasTimedOut) {
    const text = `${name} names ${host}, which does not resolve in its pods. Correct ${source}.`
    const evidence = [`the name of ${called} is ${service.metadata.name}.${service.metadata.namespace}.svc`]
    recordGuess(check, pod, { part: called, text, evidence })
    return
  }
  const [egress, ingress] = involvedPolicies(check, dependency)
  const [backend] = check.backends.get(service) ?? []
  const port = { number: targetPort, protocol: 'TCP', ...(backend && { pod: backend }) }
  const peers = [...peersOn(egress, 'Egress', port), ...peersOn(ingress, 'Ingress', port)]
  const policies = firstNames([...new Set([...egress, ...ingress].map(objectName))], listedNamesMax)
  const fact = `${name} names ${called} in ${source}, but cannot reach it`
  const untested = (reason: string): void =>
    void check.warnings.push(`${fact} here, so that call was not tested. ${reason}`)
  if (!hasTimedOut || policies === '') return untested(`It failed with: ${result.why}.`)
  if (dependency.isInherited)
    return untested(`It shares that variable with another workload, so ${policies} may block it on purpose.`)
  if (peers.some(dependsOnCluster))
    return untested(`An ipBlock or a namespace's label in ${policies} may allow it in your cluster.`)
  const text = `${fact}, because a NetworkPolicy blocks port ${targetPort}. If that is intended, accept this finding.`
  recordGuess(check, pod, { part: called, text, evidence: [`these select its client or its server: ${policies}`] })
}
