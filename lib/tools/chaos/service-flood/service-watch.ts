// Watches a flooded Service: its address, the pod behind each endpoint, and the changes that took ready pods away.

import type { PodLoss } from '../../../containers/cpu/index.js'
import { ApiClient, type ApiRef, Informer, resources } from '../../../kubernetes/client/index.js'
import type { CallSpread } from '../../../kubernetes/fabric/index.js'
import type { FloodedService, ServiceFloodSpec } from '../../../kubernetes/flood/index.js'
import type { EndpointSlice, Pod, Service } from '../../../kubernetes/kinds/index.js'
import { explainUnproxied, ruleName, rulesOf, serviceNameLabel } from '../../../kubernetes/proxy/index.js'
import type { Cause, Context } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'

const lossesMax = 32

export class ServiceWatch {
  readonly #target: FloodedService
  readonly #services: Informer<Service>
  readonly #slices: Informer<EndpointSlice>
  readonly #pods: Informer<Pod>
  /** The changes that reduced the ready pods, oldest first. Each had more pods before it than the later ones. */
  #losses: { readonly cause: Cause; readonly readyBefore: number }[] = []
  #ready = 0
  /** Nodes may still have rules for a Service that has been deleted. */
  #lastRule = ''

  constructor(ctx: Context<unknown>, { apiservers, service }: ServiceFloodSpec) {
    const { namespace, name } = service
    const options = { fieldManager: 'kabuki-flood', failsOver: true, skipsBackOff: true }
    const client = new ApiClient(ctx, { apiservers: apiservers as readonly ApiRef[], ...options })
    this.#target = service
    this.#services = new Informer(ctx, client, {
      resource: resources.services,
      namespace,
      fieldSelector: `metadata.name=${name}`
    })
    this.#slices = new Informer(ctx, client, {
      resource: resources.endpointSlices,
      namespace,
      labelSelector: `${serviceNameLabel}=${name}`
    })
    this.#pods = new Informer<Pod>(ctx, client, {
      resource: resources.pods,
      namespace,
      indexers: { address: addressesOf }
    })
    const countReady = (): void => this.#countReady(ctx.attribution.causes[0])
    this.#slices.addHandler({ add: countReady, update: countReady, delete: countReady })
    for (const informer of this.#informers) informer.start()
  }

  get #informers() {
    return [this.#services, this.#slices, this.#pods]
  }

  get #service(): Service | undefined {
    return [...this.#services.store.values()][0]
  }

  get isSynced(): boolean {
    return this.#informers.every(({ synced }) => synced)
  }

  stop(): void {
    for (const informer of this.#informers) informer.stop()
  }

  /** Returns why the Service cannot be flooded, if it cannot. */
  findProblem(): string | undefined {
    const { namespace, name, port } = this.#target
    const service = this.#service
    if (service === undefined)
      return `there is no Service ${name} in the namespace ${namespace}: \`kubectl get services -A\` lists them`
    const reason = explainUnproxied(service)
    if (reason !== undefined)
      return `service/${name} ${reason}. A flood follows kube-proxy's rules, so name a Service with a cluster IP`
    if (Object.keys(service.spec.selector ?? {}).length === 0)
      return `service/${name} has no selector, and a flood loads only pods: name a Service that selects some`
    if (this.#portOf(service) !== undefined) return undefined
    return `service/${name} has no TCP port${port === undefined ? '' : ` ${port}`}: \`kubectl describe service ${name}\` lists its ports`
  }

  /** The name of the rule that the calls meet on each node. */
  get rule(): string {
    const service = this.#service
    const port = service && this.#portOf(service)
    const address = service?.spec.clusterIP
    if (port !== undefined && address !== undefined) this.#lastRule = ruleName({ transport: 'TCP', address, port })
    return this.#lastRule
  }

  /** Returns where the rules would send calls, for a cluster that has no kube-proxy to write them. */
  spreadFrom(nodes: readonly string[]): CallSpread[] {
    const service = this.#service
    const slices = [...this.#slices.store.values()]
    const rules = service === undefined ? [] : rulesOf(anywhere(service), slices, { node: '', nodeAddresses: [] })
    return [{ nodes, endpoints: rules.find(({ name }) => name === this.rule)?.endpointsInside ?? [], isDropped: false }]
  }

  /** Pods with `hostNetwork` share an address, so the Service's own are preferred. */
  podAt(address: string): Pod | undefined {
    const pods = this.#pods.store.byIndex('address', address)
    const selector = Object.entries(this.#service?.spec.selector ?? {})
    const isSelected = ({ metadata }: Pod): boolean =>
      selector.every(([key, value]) => getOwn(metadata.labels ?? {}, key) === value)
    return pods.length === 1 ? pods[0] : (pods.find(isSelected) ?? pods[0])
  }

  get losses(): PodLoss[] {
    return this.#losses.map(({ cause, readyBefore }) => ({ cause, leftShare: this.#ready / readyBefore })).reverse()
  }

  #portOf({ spec }: Service): number | undefined {
    const { port } = this.#target
    return spec.ports?.find(each => (each.protocol ?? 'TCP') === 'TCP' && each.port === (port ?? each.port))?.port
  }

  #countReady(cause: Cause | undefined): void {
    const endpoints = [...this.#slices.store.values()].flatMap(({ endpoints }) => endpoints ?? [])
    const ready = new Set(endpoints.flatMap(each => (each.conditions?.ready === false ? [] : each.targetRef?.uid))).size
    const isLoss = ready < this.#ready && cause !== undefined && this.#losses.length < lossesMax
    if (isLoss) this.#losses.push({ cause, readyBefore: this.#ready })
    else this.#losses = this.#losses.filter(({ readyBefore }) => readyBefore > ready)
    this.#ready = ready
  }
}

function addressesOf({ status }: Pod): string[] {
  const hasEnded = status?.phase === 'Succeeded' || status?.phase === 'Failed'
  return hasEnded ? [] : (status?.podIPs ?? []).map(({ ip }) => ip)
}

/** The clients are on all nodes, so a policy that keeps each on its own node reaches all pods. */
const anywhere = (service: Service): Service => ({
  ...service,
  spec: { ...service.spec, internalTrafficPolicy: 'Cluster' }
})
