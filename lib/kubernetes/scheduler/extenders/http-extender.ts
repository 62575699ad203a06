// Calls a scheduler extender over HTTP, as specified by KubeSchedulerConfiguration and
// k8s.io/kube-scheduler/extender/v1.

import { type Destination, formatFetchError, type SocketsProtocol } from '../../../io/sockets/index.js'
import { ask, type Flow, type Ref } from '../../../runtime/actor/index.js'
import { getOwn, joinHostPort } from '../../../runtime/std/index.js'
import { type ApiClient, resources } from '../../client/index.js'
import { endpointAt } from '../../network/index.js'
import { type ExtenderSettings, extenderUrlPattern } from '../config/parse-extenders.js'
import type { NodeInfo } from '../framework/node-info.js'
import { type Rejection, rejection, scoreMax } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import type { PreemptionCandidate } from '../preemption.js'
import type { Extender } from './extender.js'

const responseBytesMax = 16 << 20
const graceMs = 1000 // Added to the timeout of `ask`, so that the sockets port reports the HTTP timeout first.
const priorityMax = 10

interface FilterResult {
  readonly Nodes?: { readonly items?: readonly { readonly metadata?: { readonly name?: string } }[] } | null
  readonly NodeNames?: readonly string[] | null
  readonly FailedNodes?: Readonly<Record<string, string>> | null
  readonly FailedAndUnresolvableNodes?: Readonly<Record<string, string>> | null
  readonly Error?: string
}

interface MetaVictims {
  readonly Pods?: readonly { readonly UID?: string }[] | null
  readonly NumPDBViolations?: number
}

type CallResult = { readonly value: unknown } | { readonly error: string }

/** The dependencies that are needed to reach an HTTP extender. */
export interface ExtenderRouting {
  readonly sockets: Ref<SocketsProtocol>
  readonly client: ApiClient
}

export class HttpExtender implements Extender {
  readonly name: string
  readonly isIgnorable: boolean
  readonly #settings: ExtenderSettings
  readonly #routing: ExtenderRouting
  readonly filter?: NonNullable<Extender['filter']>
  readonly score?: NonNullable<Extender['score']>
  readonly preempt?: NonNullable<Extender['preempt']>
  readonly bind?: NonNullable<Extender['bind']>

  constructor(settings: ExtenderSettings, routing: ExtenderRouting) {
    const { verbs } = settings
    this.name = settings.url
    this.isIgnorable = settings.isIgnorable
    this.#settings = settings
    this.#routing = routing
    if (verbs.filter !== '') this.filter = (pod, nodes) => this.#filter(verbs.filter, pod, nodes)
    if (verbs.prioritize !== '') this.score = (pod, nodes) => this.#prioritize(verbs.prioritize, pod, nodes)
    if (verbs.preempt !== '') this.preempt = (pod, candidates) => this.#preempt(verbs.preempt, pod, candidates)
    if (verbs.bind !== '') this.bind = (pod, nodeName) => this.#bind(verbs.bind, pod, nodeName)
  }

  isInterested({ pod }: PodInfo): boolean {
    const { managed } = this.#settings
    if (managed.size === 0) return true
    const { containers, initContainers = [] } = pod.spec
    return [...containers, ...initContainers].some(({ resources: requirements }) =>
      Object.keys({ ...requirements?.requests, ...requirements?.limits }).some(name => managed.has(name))
    )
  }

  *#filter(verb: string, pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, Rejection> | string> {
    const response = yield* this.#post(verb, this.#buildArgs(pod, nodes))
    if ('error' in response) return response.error
    const {
      Nodes,
      NodeNames,
      FailedNodes,
      FailedAndUnresolvableNodes,
      Error: error = ''
    } = (response.value ?? {}) as FilterResult
    if (error !== '') return error
    const requestedNames = new Set(nodes.map(({ name }) => name))
    const names =
      this.#settings.isNodeCacheCapable && NodeNames != null
        ? NodeNames
        : (Nodes?.items ?? []).map(({ metadata }) => metadata?.name ?? '')
    const unknownName = names.find(name => !requestedNames.has(name))
    if (unknownName !== undefined)
      return `extender "${this.name}" claims a filtered node "${unknownName}" which is not found in the input node list`
    const accepted = new Set(names)
    const rejections = new Map<string, Rejection>()
    for (const { name } of nodes) {
      const unresolvable = getOwn(FailedAndUnresolvableNodes, name)
      if (!accepted.has(name))
        rejections.set(
          name,
          rejection(
            unresolvable ?? getOwn(FailedNodes, name) ?? 'node(s) filtered out by an extender',
            unresolvable === undefined
          )
        )
    }
    return rejections
  }

  *#prioritize(verb: string, pod: PodInfo, nodes: readonly NodeInfo[]): Flow<ReadonlyMap<string, number> | string> {
    const response = yield* this.#post(verb, this.#buildArgs(pod, nodes))
    if ('error' in response) return response.error
    const list = Array.isArray(response.value)
      ? (response.value as { readonly Host?: string; readonly Score?: number }[])
      : []
    return new Map(
      list.map(({ Host = '', Score = 0 }) => [Host, (Score * this.#settings.weight * scoreMax) / priorityMax])
    )
  }

  *#preempt(
    verb: string,
    { pod }: PodInfo,
    candidates: readonly PreemptionCandidate[]
  ): Flow<readonly PreemptionCandidate[] | string> {
    const victims = Object.fromEntries(
      candidates.map(({ node, victims: pods, violations }) => [
        node.name,
        {
          Pods: pods.map(entry => (this.#settings.isNodeCacheCapable ? { UID: entry.uid } : entry.pod)),
          NumPDBViolations: violations
        }
      ])
    )
    const response = yield* this.#post(verb, {
      Pod: pod,
      [this.#settings.isNodeCacheCapable ? 'NodeNameToMetaVictims' : 'NodeNameToVictims']: victims
    })
    if ('error' in response) return response.error
    const { NodeNameToMetaVictims: victimsByNode } = (response.value ?? {}) as {
      NodeNameToMetaVictims?: Record<string, MetaVictims | null> | null
    }
    const accepted: PreemptionCandidate[] = []
    for (const [name, nodeVictims] of Object.entries(victimsByNode ?? {})) {
      const node = candidates.find(candidate => candidate.node.name === name)?.node
      if (node === undefined) return `nodeinfo not found for node name "${name}"`
      const pods = (nodeVictims?.Pods ?? []).map(({ UID = '' }) => node.pods.get(UID))
      if (pods.includes(undefined))
        return `extender: ${this.name} claims to preempt a pod on node: ${name}, but the pod is not found on that node`
      if (pods.length > 0)
        accepted.push({ node, victims: pods as PodInfo[], violations: nodeVictims?.NumPDBViolations ?? 0 })
      else if (!this.isIgnorable) return `expected at least one victim pod on node "${name}"`
    }
    return accepted
  }

  *#bind(verb: string, { pod: { metadata }, uid }: PodInfo, nodeName: string): Flow<string | undefined> {
    const response = yield* this.#post(verb, {
      PodName: metadata.name,
      PodNamespace: metadata.namespace,
      PodUID: uid,
      Node: nodeName
    })
    if ('error' in response) return response.error
    return ((response.value ?? {}) as { readonly Error?: string }).Error || undefined
  }

  #buildArgs({ pod }: PodInfo, nodes: readonly NodeInfo[]): object {
    if (this.#settings.isNodeCacheCapable) return { Pod: pod, Nodes: null, NodeNames: nodes.map(({ name }) => name) }
    return { Pod: pod, Nodes: { metadata: {}, items: nodes.map(({ node }) => node) }, NodeNames: null }
  }

  // HTTP requests

  *#post(verb: string, args: object): Flow<CallResult> {
    const { url, timeoutMs, trust } = this.#settings
    const { protocol, hostname, port, pathname } = parseExtenderUrl(url)
    const scheme = protocol === 'https' ? 'https' : 'http'
    const destination = yield* this.#resolveDestination(hostname, port)
    const path = `${pathname.replace(/\/+$/, '')}/${verb}`
    const fetched = yield* ask(this.#routing.sockets, timeoutMs + graceMs, 'fetch', {
      ...destination,
      scheme,
      method: 'POST',
      path,
      headers: { 'content-type': 'application/json', host: joinHostPort(hostname, port) },
      body: new TextEncoder().encode(JSON.stringify(args)),
      timeoutMs,
      bodyBytesMax: responseBytesMax,
      ...(scheme === 'https' && { trust: { serverName: hostname, ...trust } })
    })
    const target = `${url.replace(/\/+$/, '')}/${verb}`
    if (!fetched.ok) return { error: `Post "${target}": ${formatFetchError(fetched.error, destination)}` }
    const { status, body } = fetched.value
    if (status !== 200) return { error: `failed ${verb} with extender at URL ${target}, code ${status}` }
    try {
      return { value: JSON.parse(new TextDecoder().decode(body)) }
    } catch (error) {
      return { error: `the answer of ${target} is no JSON: ${(error as Error).message}` }
    }
  }

  /** Resolves `NAME.NAMESPACE.svc` to one of the Service's pods. Any other name is left to the host's resolver. */
  *#resolveDestination(host: string, port: number): Flow<Destination> {
    const [, name, namespace] = /^([^.]+)\.([^.]+)\.svc(?:\.cluster\.local)?$/.exec(host) ?? []
    if (name === undefined) return { address: host, port, allowsHost: true }
    const { client } = this.#routing
    const service = yield* client.get(resources.services, { namespace, name })
    const endpoints = yield* client.get(resources.endpoints, { namespace, name })
    const portName = service.ok ? service.value.spec.ports?.find(entry => entry.port === port)?.name : undefined
    for (const { addresses = [], ports = [] } of endpoints.ok ? (endpoints.value.subsets ?? []) : []) {
      const [address] = addresses
      const found = ports.find(entry => (entry.name ?? '') === (portName ?? ''))
      if (address !== undefined && found !== undefined) return endpointAt(address.ip, found.port, address.targetRef)
    }
    return { address: host, port, allowsHost: true }
  }
}

function parseExtenderUrl(url: string): { protocol: string; hostname: string; port: number; pathname: string } {
  const [, protocol = 'http', hostname = '', port, pathname = ''] = extenderUrlPattern.exec(url) ?? []
  const isSecure = protocol.toLowerCase() === 'https'
  return {
    protocol: protocol.toLowerCase(),
    hostname: hostname.replace(/^\[|\]$/g, ''),
    port: port === undefined ? (isSecure ? 443 : 80) : Number(port),
    pathname
  }
}
