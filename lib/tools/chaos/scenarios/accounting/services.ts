// Opens one connection to each port of a Service before any fault, and records what that shows.

import type { Pod, Service, ServicePort } from '../../../../kubernetes/kinds/index.js'
import { tryAtob } from '../../../../runtime/std/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { isSelectedBy, objectName, serviceName, workloadName } from '../../diagnosis/index.js'
import { awaitResult, type ExperimentHost, sleep, type Task } from '../../experiment/index.js'
import { type ProbeCallResult, servingContainerOf } from '../../probe/index.js'
import { objectsOf } from '../application.js'
import { inputsOf } from '../setup/placeholders.js'
import type { Setup } from '../setup/setup.js'
import { isFileServer } from '../start-failure.js'
import type { Ledger } from './ledger.js'
import { declaresPort, judgeTargetPort, portNumberOf, type TargetPortVerdict, targetOf } from './target-ports.js'

export interface ServiceCheck {
  readonly host: ExperimentHost
  readonly setup: Setup
  readonly ledger: Ledger
  readonly services: readonly Service[]
  /** Gets each target port on which a pod was only assumed to listen, such as `service/web:80`. */
  readonly assumedPorts: string[]
}

interface Target {
  readonly service: Service
  readonly port: ServicePort
  readonly pod: Pod
}

const timeoutMs = 3_000
const retryMs = 300
/** A program may open its ports one after another. Its first one has already responded, or has had its time. */
const listenWithinMs = { 'stand-in': 3_000, runc: 15_000 }
/** Each call may reach another pod, and a Service may also select pods that lack the port. */
const attemptsMin = 8

/** Returns the first of the pods that has the port, because the Service has endpoints only for those. */
const backendFor = (port: ServicePort, pods: readonly Pod[]): Pod | undefined =>
  pods.find(pod => declaresPort(pod, portNumberOf(pod, targetOf(port), port.protocol) ?? 0)) ??
  pods.find(pod => portNumberOf(pod, targetOf(port), port.protocol) !== undefined)

/** Whether any call to the Service could reach a pod. */
export const hasEndpointPort = ({ spec }: Service, pods: readonly Pod[]): boolean =>
  spec.ports?.some(port => backendFor(port, pods) !== undefined) === true

/** `pods` are those behind the Service, and there is at least one. Returns true if a port responded. */
export function* checkService(check: ServiceCheck, service: Service, pods: readonly Pod[]): Task<boolean> {
  const { ledger } = check
  const name = serviceName(service)
  const ports = service.spec.ports ?? []
  const uncalled: string[] = []
  let hasResponded = false
  for (const port of ports) {
    const pod = backendFor(port, pods)
    if (pod === undefined) recordUnnamedPort(ledger, { service, port, pod: pods[0] as Pod })
    else if ((port.protocol ?? 'TCP') === 'TCP')
      hasResponded = (yield* checkPort(check, { service, port, pod })) || hasResponded
    else {
      recordVerdict(check, { service, port, pod })
      uncalled.push(`${port.port}/${port.protocol}`)
    }
  }
  // Without ports, a headless Service only publishes the addresses of its pods.
  if (hasResponded || ports.length === 0) ledger.exercised(name)
  if (uncalled.length === 0) return hasResponded
  const text = `kabuki calls only TCP ports, so it did not call ${name} on ${uncalled.join(', ')}.`
  if (hasResponded) ledger.leftOut(name, text)
  else ledger.untested(name, text)
  return hasResponded
}

function* checkPort(check: ServiceCheck, target: Target): Task<boolean> {
  const { setup, ledger } = check
  const { service, port, pod } = target
  const name = serviceName(service)
  const { isAnswered, why } = yield* connect(check, target)
  const container = servingContainerOf(pod, targetOf(port))
  if (setup.settings.host === 'simulator' || setup.simulatedImages.includes(container.image ?? '')) {
    const isPlausible = recordVerdict(check, target)
    if (isPlausible && !isAnswered)
      ledger.untested(name, `Port ${port.port} of ${name} did not respond (${why}).`, String(port.port))
    return isAnswered
  }
  if (isAnswered) return true
  const placeholder = inputsOf(pod as unknown as ManifestObject).find(
    input => /^(secret|configmap)\//.test(input) && setup.placeholders.includes(input)
  )
  const isFaithful = setup.settings.runtime === 'runc' || isFileServer(container)
  const mayBeLimit = !isFaithful && service.spec.ports?.length !== 1 && verdictFor(check, target).verdict === 'known'
  const fact = `Port ${port.port} of ${name} did not respond, even without faults`
  if (placeholder !== undefined)
    ledger.untested(
      name,
      `${fact}. Its pods read the placeholder ${placeholder}: pass the real one.`,
      String(port.port)
    )
  else if (mayBeLimit)
    ledger.untested(name, `${fact}. The stand-in may lack that port: add --sim or --runtime runc.`, String(port.port))
  else {
    const text = `${fact}. Check its targetPort, and on which port ${workloadName(pod)} listens.`
    ledger.broken(name, {
      cause: 'dead-service',
      part: String(port.port),
      text,
      evidence: [`targetPort ${targetOf(port)}: ${why}`]
    })
  }
  return false
}

/** The call starts on the pod's node, so that it also works with `internalTrafficPolicy: Local`. */
function* connect({ host, setup }: ServiceCheck, { service, port, pod }: Target): Task<ProbeCallResult> {
  const { name = '', namespace = 'default' } = service.metadata
  const number = service.spec.clusterIP === 'None' ? (portNumberOf(pod, targetOf(port)) ?? port.port) : port.port
  const node = pod.spec.nodeName ?? ''
  const probe = { text: `${serviceName(service)}:${number}`, name, namespace, port: number, path: '/', node, timeoutMs }
  const deadlineMs = host.nowMs() + listenWithinMs[setup.settings.runtime]
  for (let attempt = 1; ; attempt++) {
    const result = yield* awaitResult(host.probe({ ...probe, protocol: 'tcp' }))
    if (result.isAnswered || (attempt >= attemptsMin && host.nowMs() >= deadlineMs)) return result
    yield* sleep(host, retryMs)
  }
}

function verdictFor({ setup, services }: ServiceCheck, { service, port, pod }: Target): TargetPortVerdict {
  const inputs = inputsOf(pod as unknown as ManifestObject)
  const contents = objectsOf(setup.manifests)
    .filter(object => inputs.includes(objectName(object)))
    .flatMap(contentOf)
  const own = services.filter(each => isSelectedBy(each, pod.metadata.namespace, pod.metadata.labels))
  return judgeTargetPort(service, port, { pod, services: own, configuration: contents.join('\n') })
}

function contentOf({ kind, data, stringData }: ManifestObject): string[] {
  const decode = (text: string): string => (kind === 'Secret' ? (tryAtob(text) ?? '') : text)
  return [...Object.values<string>(data ?? {}).map(decode), ...Object.values<string>(stringData ?? {})]
}

/** Judges a port on which no program can be asked. Returns true if the pod probably listens on it. */
function recordVerdict(check: ServiceCheck, target: Target): boolean {
  const { service, port, pod } = target
  const name = serviceName(service)
  const judgement = verdictFor(check, target)
  if (judgement.verdict === 'assumed') check.assumedPorts.push(`${name}:${port.port}`)
  if (judgement.verdict === 'unknown' && (port.protocol ?? 'TCP') === 'TCP') {
    const text = `Nothing shows that ${workloadName(pod)} listens on port ${targetOf(port)}, to which ${name} sends calls. Declare that containerPort, or correct the targetPort.`
    check.ledger.untested(name, text, String(port.port))
    return false
  }
  if (!('unusedPort' in judgement)) return true
  const fact = `${name} sends calls to port ${targetOf(port)}, but ${workloadName(pod)} declares port ${judgement.unusedPort} instead.`
  const text = `${fact} Correct the targetPort, or declare it if the program does listen there.`
  if (judgement.verdict === 'doubtful') check.ledger.untested(name, text, String(port.port))
  else {
    const evidence = [
      `its probes use port ${judgement.unusedPort}, and its configuration never mentions ${targetOf(port)}`
    ]
    check.ledger.broken(name, { cause: 'dead-service', part: String(port.port), text, evidence })
  }
  return false
}

function recordUnnamedPort(ledger: Ledger, { service, port, pod }: Target): void {
  const name = serviceName(service)
  ledger.broken(name, {
    cause: 'dead-service',
    part: String(port.port),
    text: `The targetPort of port ${port.port} of ${name} names no port of its pods, so every call to it fails.`,
    evidence: [`${workloadName(pod)} has no ${port.protocol ?? 'TCP'} port named "${targetOf(port)}"`]
  })
}
