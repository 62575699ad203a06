// Runs upstream's control plane with its default limits on a given number of cores. It needs Linux and `taskset`.
//
// This process moves to the machine's last core. If the control plane has all cores, the two share them.

import { type ChildProcess, execFileSync } from 'node:child_process'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { credentialsOf, HttpLoad, requireSuccess } from '../http-load.js'
import { UpstreamControlPlane, upstreamScheduler } from '../upstream-control-plane.js'
import { nameOf, objectOf, type Shape } from './objects.js'
import { saturate, UserClient } from './user-client.js'

export const controllerManager = 'kube-controller-manager'
export const inFlight = 32
export const flowControlPath = '/apis/flowcontrol.apiserver.k8s.io/v1'

const machineCores = cpus().length

/** Pins all threads of this process, and so the programs that it starts afterwards. */
const pin = (first: number, last: number) =>
  execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', `${first}-${last}`, String(process.pid)])

export const sharesCores = (cores: number): boolean => cores >= machineCores

export class Lab {
  readonly upstream: UpstreamControlPlane
  readonly admin: HttpLoad
  readonly #cores: number
  readonly #clients: UserClient[] = []

  private constructor(upstream: UpstreamControlPlane, cores: number) {
    this.upstream = upstream
    this.admin = new HttpLoad(credentialsOf(upstream.kubeconfig))
    this.#cores = cores
  }

  /** Runs `use` on a new etcd and API server, or on a new API server for the given etcd. */
  static async with<R>(
    cores: number,
    use: (lab: Lab) => Promise<R>,
    options: { etcdServers?: string; serverOptions?: string[] } = {}
  ): Promise<R> {
    pin(0, cores - 1)
    const upstream = await UpstreamControlPlane.start({ hasDefaults: true, ...options })
    if (upstream === undefined) throw new Error("this benchmark needs etcd and Kubernetes' servers on the PATH")
    const lab = new Lab(upstream, cores)
    lab.stepAside()
    try {
      return await use(lab)
    } finally {
      for (const client of [lab.admin, ...lab.#clients]) client.close()
      await upstream.stop()
      pin(0, machineCores - 1)
    }
  }

  /** Starts the controller manager or the scheduler on the control plane's cores. */
  start(program: typeof controllerManager | typeof upstreamScheduler, options: readonly string[]): ChildProcess {
    const plugins = `--flex-volume-plugin-dir=${join(this.upstream.directory, 'volume-plugins')}`
    pin(0, this.#cores - 1)
    const own = program === upstreamScheduler ? [] : [plugins]
    const child = this.upstream.startClient(program, ['--secure-port=0', ...own, ...options])
    this.stepAside()
    return child
  }

  async create(path: string, object: object): Promise<Buffer> {
    return requireSuccess(await this.admin.request('POST', path, object)).body
  }

  /** Creates a namespace with `count` objects, and returns their collection's path. */
  async populate(namespace: string, shape: Shape, count: number): Promise<string> {
    await this.create('/api/v1/namespaces', { metadata: { name: namespace } })
    // A running controller manager may have created it first.
    await this.admin.request('POST', `/api/v1/namespaces/${namespace}/serviceaccounts`, {
      metadata: { name: 'default' }
    })
    const path = `/api/v1/namespaces/${namespace}/${shape.resource}`
    await saturate(inFlight, Number.POSITIVE_INFINITY, n => this.create(path, objectOf(shape, nameOf(n), n)), count)
    return path
  }

  /** Returns the client of a new service account that may do anything, but is subject to flow control. */
  async user(name: string, connections?: number): Promise<UserClient> {
    const namespace = 'default'
    const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`
    await this.create(accounts, { metadata: { name } })
    await this.create('/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
      metadata: { name },
      roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
      subjects: [{ kind: 'ServiceAccount', namespace, name }]
    })
    const { status } = JSON.parse(String(await this.create(`${accounts}/${name}/token`, { spec: {} })))
    const client = new UserClient(this.admin.credentials, status.token, connections)
    this.#clients.push(client)
    await client.connect()
    return client
  }

  /** Adds a FlowSchema that puts a `user` into a priority level. */
  async assign(name: string, level: string): Promise<void> {
    const subjects = [{ kind: 'ServiceAccount', serviceAccount: { namespace: 'default', name } }]
    const resourceRules = [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'], clusterScope: true }]
    await this.create(`${flowControlPath}/flowschemas`, {
      metadata: { name },
      spec: {
        matchingPrecedence: 100,
        priorityLevelConfiguration: { name: level },
        rules: [{ subjects, resourceRules }]
      }
    })
  }

  /** Returns the path of a watch that begins now. */
  async watchPath(collection: string): Promise<string> {
    const { body } = requireSuccess(await this.admin.request('GET', `${collection}?limit=1`))
    return `${collection}?watch=true&resourceVersion=${JSON.parse(String(body)).metadata.resourceVersion}`
  }

  stepAside(): void {
    pin(sharesCores(this.#cores) ? 0 : machineCores - 1, machineCores - 1)
  }
}
