// An imitated node sends the API requests of an idle kubelet and its kube-proxy without running either program, so that
// hundreds of nodes fit on one machine.
//
// It has one connection for each program, a node certificate, and nine of a real node's eleven watches. The other two
// watch the config maps of kube-proxy's pod, and would need that pod. It uses JSON, whereas the real programs use
// protobuf.

import { issueClientCertificate, type Pki } from '../lib/hosts/threads/index.js'
import { HttpLoad, type HttpResponse, requireSuccess, type Watchers } from './http-load.js'

const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'

const kubeletWatches = (name: string): string[] => [
  `/api/v1/pods?fieldSelector=spec.nodeName%3D${name}`,
  `/api/v1/nodes?fieldSelector=metadata.name%3D${name}`,
  '/api/v1/services?fieldSelector=spec.clusterIP!%3DNone',
  '/apis/storage.k8s.io/v1/csidrivers?',
  '/apis/node.k8s.io/v1/runtimeclasses?'
]
const proxyWatches = (name: string): string[] => [
  '/api/v1/services?labelSelector=!service.kubernetes.io/service-proxy-name',
  `/api/v1/nodes?fieldSelector=metadata.name%3D${name}`,
  '/apis/networking.k8s.io/v1/servicecidrs?'
]
const slicesWatch = '/apis/discovery.k8s.io/v1/endpointslices?labelSelector=!service.kubernetes.io/headless'

export class ImitatedNode {
  readonly #name: string
  readonly #kubelet: HttpLoad
  readonly #proxy: HttpLoad
  #slices: Watchers | undefined
  #lease = { spec: {} }

  constructor(name: string, server: string, pki: Pki) {
    const connect = (user: string, groups: readonly string[]): HttpLoad => {
      const { certPem: cert, keyPem: key } = issueClientCertificate(pki, { user, groups }, Date.now())
      return new HttpLoad({ server, ca: pki.caPem, cert, key }, 1)
    }
    this.#name = name
    this.#kubelet = connect(`system:node:${name}`, ['system:nodes'])
    this.#proxy = connect('system:kube-proxy', [])
  }

  /** The number of EndpointSlice events that the node's kube-proxy has received. */
  get sliceEvents(): number {
    return this.#slices?.lines ?? 0
  }

  async register(): Promise<void> {
    const name = this.#name
    const status = { conditions: [{ type: 'Ready', status: 'True' }] }
    requireSuccess(
      await this.#kubelet.request('POST', '/api/v1/nodes', {
        apiVersion: 'v1',
        kind: 'Node',
        metadata: { name },
        status
      })
    )
    const lease = {
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: { name },
      spec: { holderIdentity: name }
    }
    this.#lease = JSON.parse(requireSuccess(await this.#kubelet.request('POST', leases, lease)).body.toString())
    await Promise.all([
      ...kubeletWatches(name).map(path => this.#kubelet.watch(1, `${path}&watch=1`)),
      ...proxyWatches(name).map(path => this.#proxy.watch(1, `${path}&watch=1`))
    ])
    this.#slices = await this.#proxy.watch(1, `${slicesWatch}&watch=1`)
  }

  async renewLease(): Promise<HttpResponse> {
    const spec = {
      ...this.#lease.spec,
      leaseDurationSeconds: 40,
      renewTime: new Date().toISOString().replace('Z', '000Z')
    }
    const response = requireSuccess(
      await this.#kubelet.request('PUT', `${leases}/${this.#name}`, { ...this.#lease, spec })
    )
    this.#lease = JSON.parse(response.body.toString())
    return response
  }

  close(): void {
    this.#kubelet.close()
    this.#proxy.close()
  }
}
