// Calls, from the pods of each workload, every Service of the manifests that they name.

import { buildEnvironment, expandVariables, isClusterFirst } from '../../../../kubernetes/container-environment/index.js'
import type { ConfigMap, Container, Pod, Secret, Service, ServicePort } from '../../../../kubernetes/kinds/index.js'
import { firstNames } from '../../../../runtime/std/index.js'
import { objectName, serviceName, workloadName } from '../../diagnosis/index.js'
import { runConcurrently, type Task } from '../../experiment/index.js'
import type { ProbeCallResult } from '../../probe/index.js'
import { classifyHost } from './host-classes.js'
import { findNamedHosts, type NamedHost } from './named-hosts.js'
import { callUntilAnswered, type NetworkCheck } from './network-check.js'
import { dependsOnCluster, isInOwnNamespace, peersOn, policiesFor } from './policies.js'
import { portNumberOf, targetOf } from './target-ports.js'

export interface PodInputs {
  readonly configMaps: readonly ConfigMap[]
  readonly secrets: readonly Secret[]
}

interface Dependency extends NamedHost {
  readonly pod: Pod
  readonly service: Service
}

const listedNamesMax = 4
const dnsPort = { number: 53, protocol: 'UDP' }

const containersOf = ({ spec }: Pod): Container[] => [...(spec.initContainers ?? []), ...spec.containers]
const isTcp = ({ protocol = 'TCP' }: ServicePort): boolean => protocol === 'TCP'

function isOnlyUdp({ spec }: Service, port: number | undefined): boolean {
  const matching = (spec.ports ?? []).filter(each => each.port === port)
  return matching.length > 0 && !matching.some(isTcp)
}

/** `routedHosts` are those that an Ingress has served. */
export function* checkDependencies(check: NetworkCheck, inputs: PodInputs, routedHosts: readonly string[]): Task<void> {
  const { ledger, pods } = check
  const unchecked = new Set<string>()
  let count = 0
  for (const pod of distinctClients(pods)) {
    if (!ledger.isExercised(workloadName(pod))) continue
    checkProbeHosts(check, pod)
    const { dependencies, otherHosts, skippedServices } = findDependencies(check, pod, inputs)
    for (const host of [...otherHosts, ...skippedServices]) if (!routedHosts.includes(host)) unchecked.add(host)
    count += dependencies.length
    if (dependencies.length + otherHosts.length === 0 || !(yield* checkDns(check, pod, dependencies))) continue
    yield* runConcurrently(dependencies.map(dependency => checkDependency(check, dependency)))
  }
  if (count > 0) ledger.assume('A pod needs each Service that its variables or commands name (--accept).')
  if (unchecked.size > 0) check.warnings.push(`Pods name hosts that were not called: ${firstNames([...unchecked], listedNamesMax)}.`)
  if (check.policies.length > 0) check.warnings.push('NetworkPolicies were tested only for the Services that pods name.')
}

/** NetworkPolicies select by labels, so one pod stands for those with the same labels. A StatefulSet's pods all differ. */
function distinctClients(pods: readonly Pod[]): Iterable<Pod> {
  const keyOf = (pod: Pod): string => JSON.stringify([workloadName(pod), pod.metadata.labels])
  const running = pods.filter(({ status }) => status?.phase === 'Running')
  return new Map(running.map(pod => [keyOf(pod), pod])).values()
}

function hostsOf(pod: Pod, { configMaps, secrets }: PodInputs): NamedHost[] {
  const named = (name: string) => (object: ConfigMap | Secret) =>
    object.metadata.name === name && object.metadata.namespace === pod.metadata.namespace
  const sources = { configMap: (name: string) => configMaps.find(named(name)), secret: (name: string) => secrets.find(named(name)) }
  const facts = { nodeName: '', hostIp: pod.status?.hostIP ?? '', podIp: pod.status?.podIP ?? '', allocatable: {} }
  const aliases = (pod.spec.hostAliases ?? []).flatMap(({ hostnames }) => hostnames ?? [])
  const hosts = containersOf(pod).flatMap(container => {
    const built = buildEnvironment(pod, container, {}, sources, facts)
    const env = built.ok ? built.env : {}
    return findNamedHosts(container, new Map(Object.entries(env)), text => expandVariables(text, env))
  })
  const byAddress = new Map(hosts.toReversed().map(each => [`${each.host}:${each.port}`, each]))
  return [...byAddress.values()].toReversed().filter(({ host }) => !aliases.includes(host))
}

/** `otherHosts` never has a part of a Secret, because it is printed. */
function findDependencies(check: NetworkCheck, pod: Pod, inputs: PodInputs) {
  const blank = (secret: Secret): Secret => ({ ...secret, data: Object.fromEntries(Object.keys(secret.data ?? {}).map(key => [key, ''])) })
  const printable = new Set(hostsOf(pod, { ...inputs, secrets: inputs.secrets.map(blank) }).map(({ host }) => host))
  const dependencies: Dependency[] = []
  const otherHosts: string[] = []
  const skippedServices: string[] = []
  const name = workloadName(pod)
  for (const named of hostsOf(pod, inputs)) {
    const found = classifyHost(named.host, pod.metadata.namespace ?? 'default', [...check.backends.keys()])
    if (found.is === 'other' && printable.has(named.host)) otherHosts.push(named.host)
    if (found.is === 'doubtful') {
      const service = serviceName(found.service)
      const text = `${name} names ${printable.has(named.host) ? named.host : 'a host'} in ${named.source}, which may mean ${service}. ${found.advice}`
      check.ledger.untested(name, text, service)
    }
    if (found.is !== 'service') continue
    // A pod that names its own Service usually only advertises it.
    const backends = check.backends.get(found.service) ?? []
    const isOwn = backends.some(backend => workloadName(backend) === name)
    if (isOwn || isOnlyUdp(found.service, named.port)) skippedServices.push(found.service.metadata.name ?? '')
    if (!isOwn) dependencies.push({ ...named, pod, service: found.service })
  }
  return { dependencies, otherHosts, skippedServices }
}

/** The kubelet sends these probes from the node, whose resolver does not know the cluster's names. */
function checkProbeHosts({ backends, ledger }: NetworkCheck, pod: Pod): void {
  const name = workloadName(pod)
  const probes = containersOf(pod).flatMap(each => [each.startupProbe, each.readinessProbe, each.livenessProbe])
  for (const host of probes.flatMap(probe => (probe?.httpGet ?? probe?.tcpSocket)?.host || [])) {
    const found = classifyHost(host, pod.metadata.namespace ?? 'default', [...backends.keys()])
    if (found.is !== 'service') continue
    const text = `A probe of ${name} has the host ${host}, but a kubelet cannot look up Services. Remove \`host\`, or use a command.`
    ledger.broken(name, { cause: 'unreachable-dependency', part: serviceName(found.service), text })
  }
}

const callFrom = (check: NetworkCheck, { pod, service, host }: Dependency, port: number): Task<ProbeCallResult> =>
  callUntilAnswered(check.host, service, {
    port,
    host,
    protocol: 'tcp',
    from: { text: workloadName(pod), name: pod.metadata.name ?? '', namespace: pod.metadata.namespace ?? 'default' }
  })

/** Returns false if the pod cannot use the cluster's DNS. */
function* checkDns(check: NetworkCheck, pod: Pod, dependencies: readonly Dependency[]): Task<boolean> {
  const { ledger } = check
  const name = workloadName(pod)
  const [first] = dependencies
  if (!isClusterFirst(pod.spec)) {
    if (first === undefined) return false
    const { dnsPolicy, hostNetwork } = pod.spec
    const fact = `${name} names ${serviceName(first.service)} in ${first.source}`
    const fix = hostNetwork === true ? 'ClusterFirstWithHostNet' : 'ClusterFirst'
    const text = `${fact}, but asks its node's DNS, which does not know Services. Set dnsPolicy: ${fix}.`
    if (dnsPolicy === 'None') ledger.untested(name, `${fact}, but has its own name servers, which kabuki does not ask.`, 'dns')
    else ledger.broken(name, { cause: 'unreachable-dependency', part: 'dns', text })
    return false
  }
  const policies = policiesFor(pod, 'Egress', check.policies)
  if (policies.length === 0) return true
  const service = { metadata: { name: 'kubernetes', namespace: 'default' } } as Service
  const { failedAt } = yield* callFrom(check, { pod, service, host: 'kubernetes.default', port: 443, source: '' }, 443)
  if (failedAt !== 'lookup') return true
  const fact = `${name} cannot look up names, because ${firstNames(policies.map(objectName), listedNamesMax)} blocks DNS`
  const mayMatchOwnDns = !peersOn(policies, 'Egress', dnsPort).every(isInOwnNamespace)
  if (mayMatchOwnDns) ledger.untested(name, `${fact} here. Its rule for port 53 may match the DNS of your cluster.`, 'dns')
  else ledger.broken(name, { cause: 'unreachable-dependency', part: 'dns', text: `${fact}. Allow egress to port 53 in kube-system.` })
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
    check.ledger.broken(name, { cause: 'unreachable-dependency', part: called, text, evidence })
    return true
  }
  const [backend] = check.backends.get(service) ?? []
  const targetPortOf = (each: ServicePort): number => (backend && portNumberOf(backend, targetOf(each))) ?? each.port
  const offered = all.filter(isTcp).map(each => (isHeadless ? targetPortOf(each) : each.port))
  let failure: { readonly result: ProbeCallResult; readonly port: number } | undefined
  for (const number of isOnlyUdp(service, port) ? [] : port === undefined ? offered : [port]) {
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
  return [policiesFor(pod, 'Egress', policies), backend === undefined ? [] : policiesFor(backend, 'Ingress', policies)] as const
}

function recordFailure(check: NetworkCheck, dependency: Dependency, result: ProbeCallResult, targetPort: number): void {
  const { pod, service, host, source } = dependency
  const name = workloadName(pod)
  const called = serviceName(service)
  const mistake = { cause: 'unreachable-dependency', part: called }
  const hasTimedOut = result.tookMs !== undefined
  if (result.failedAt === 'lookup' && !hasTimedOut) {
    const text = `${name} names ${host}, which does not resolve in its pods. Correct ${source}.`
    const evidence = [`the name of ${called} is ${service.metadata.name}.${service.metadata.namespace}.svc`]
    check.ledger.broken(name, { ...mistake, text, evidence })
    return
  }
  const [egress, ingress] = involvedPolicies(check, dependency)
  const [backend] = check.backends.get(service) ?? []
  const port = { number: targetPort, protocol: 'TCP', ...(backend && { pod: backend }) }
  const peers = [...peersOn(egress, 'Egress', port), ...peersOn(ingress, 'Ingress', port)]
  const policies = firstNames([...new Set([...egress, ...ingress].map(objectName))], listedNamesMax)
  const fact = `${name} names ${called} in ${source}, but cannot reach it`
  if (!hasTimedOut || policies === '') check.ledger.untested(name, `${fact} here (${result.why}).`, called)
  else if (peers.some(dependsOnCluster))
    check.ledger.untested(name, `${fact} here. An ipBlock or a namespace's label in ${policies} may allow it in your cluster.`, called)
  else {
    const text = `${fact}, because a NetworkPolicy blocks port ${targetPort}. Allow that call.`
    check.ledger.broken(name, { ...mistake, text, evidence: [`these select its client or its server: ${policies}`] })
  }
}
