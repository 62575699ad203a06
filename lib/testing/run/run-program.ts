// Implements `cluster.run`: installs what a command needs in the cluster, and creates a Program for it.

import { existsSync, readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import type { FollowParams, HistoryOptions } from '../../hosts/threads/index.js'
import { isMap } from '../../kubernetes/object/index.js'
import { findExecutable, isProgramPath, makeExecutableAdvice } from '../../runtime/platform/index.js'
import type { Client } from '../client.js'
import type { Account } from '../user-kubeconfigs.js'
import { install, webhooksOf } from './apply-installation.js'
import { reservedPorts } from './network/packet-rules.js'
import { createIsolatedNetwork, hostNetwork } from './network/program-network.js'
import { programKeyPem } from './program-key.js'
import { createProgramPod } from './program-pod.js'
import { Program, type Programs, type ReplicaOptions, replicaOptionTypes } from './program-under-test.js'
import { type InstallOptions, readInstallation } from './read-installation.js'
import { freeLeases } from './release-leases.js'
import { checkOptions, type OptionTypes } from './validate-options.js'
import { onUnservedWebhook, WebhookRelay, webhookFolder } from './webhook-relay.js'
import { certifyHosts, webhookServicesOf } from './webhook-services.js'

export interface RunOptions extends InstallOptions, ReplicaOptions {
  /** The program's working directory. Default: the working directory of this process. */
  readonly cwd?: string
  /**
   * Runs the program in its own network, where it reaches only the API, Services and pods, and its ports cannot
   * collide. Linux only.
   */
  readonly isolate?: boolean
  /**
   * Gives the program the token, CA and variables with which it would log in from a pod. This needs Linux and a mount
   * namespace.
   */
  readonly inCluster?: boolean
  /**
   * `true` makes a Node program follow the cluster's clock, and rejects a program that does not. `false` keeps real
   * time. By default, a Go program follows if it was built with the flag from `kabuki clock go-flag`.
   */
  readonly clock?: boolean
}

export interface ProgramHost {
  readonly api: string
  readonly dataDir: string
  readonly controlSocket: string
  /** The version for which charts are rendered. */
  readonly kubernetesVersion?: string | undefined
  readonly client: Client
  readonly programs: Programs
  /** Returns the next number, starting at 1. */
  count(what: 'groups' | 'users'): number
  kubeconfigFor(account: Account, keyPem: string): Promise<string>
  tokenFor(client: { readonly user: string; readonly groups: readonly string[] }): Promise<string>
  certificate(): Promise<{ readonly cert: string; readonly key: string; readonly ca: string }>
  follow(params: FollowParams): Promise<boolean>
  history(options: HistoryOptions): Promise<readonly unknown[]>
  leaseWriters(): Promise<Readonly<Record<string, string>>>
}

const optionTypes: OptionTypes = {
  ...{
    crds: undefined,
    rbac: undefined,
    webhooks: undefined,
    namespace: 'string',
    env: undefined,
    cwd: 'string',
    isolate: 'boolean'
  },
  inCluster: 'boolean',
  clock: 'boolean',
  deployment: undefined,
  values: undefined,
  ...replicaOptionTypes
}
const certificateFolders = ['.', `${webhookFolder}/serving-certs`]

/** Rejects an invalid command, option or file before it installs anything. */
export async function run(
  host: ProgramHost,
  command: readonly string[],
  options: RunOptions & { readonly [onUnservedWebhook]?: () => void }
): Promise<Program> {
  const { client } = host
  const { words, cwd } = readCommand(command, options)
  const keyPem = programKeyPem()
  const installation = readInstallation(options, host.kubernetesVersion)
  const { namespace, grants, skipped } = installation
  const services = webhookServicesOf(installation)
  const hosts = services.map(name => `${name}.${namespace}.svc`)
  const issued = await host.certificate()
  const { cert, key, ca } = hosts.length === 0 ? issued : certifyHosts(hosts, issued.ca)
  const certificate = { 'tls.crt': cert, 'tls.key': key, 'ca.crt': ca }
  const certificates = Object.entries(certificate)
  const webhooks = installation.objects.flatMap(({ object }) => webhooksOf(object))
  const relay = webhooks.length === 0 ? undefined : new WebhookRelay(ca, hosts, options[onUnservedWebhook])
  const group = `kabuki:programs:${host.count('groups')}`
  const api = new URL(host.api)
  if (options.isolate) api.port = String(reservedPorts.api)
  const identity = async () => {
    const user = `program-${host.count('users')}`
    const groups = grants === undefined ? [group, 'system:masters'] : [group]
    const kubeconfig = readFileSync(
      await host.kubeconfigFor({ user, groups, namespace }, await keyPem),
      'utf8'
    ).replace(new URL(host.api).origin, api.origin)
    return {
      user,
      kubeconfig,
      login: options.inCluster ? { token: await host.tokenFor({ user, groups }), 'ca.crt': issued.ca } : undefined
    }
  }
  const service = options.inCluster && { KUBERNETES_SERVICE_HOST: api.hostname, KUBERNETES_SERVICE_PORT: api.port }
  const pod = installation.deployment && createProgramPod(client, installation.deployment, options.env ?? {})
  try {
    const address = relay && { port: await relay.listen(), ca, namespace, services }
    const roles = await install(client, installation, group, address, () => pod?.prepare({}))
    return await Program.of(
      {
        ...{ words, cwd, group, namespace, roles, webhooks, skipped, relay, identity, pod },
        env: { PATH: process.env.PATH ?? '', ...service, ...installation.env, ...options.env },
        files: Object.fromEntries(
          certificateFolders.flatMap(folder => certificates.map(([name, text]) => [`${folder}/${name}`, text]))
        ),
        volumes: installation.deployment && { client, deployment: installation.deployment, certificate },
        wordsOf: other => readCommand(other, { ...options, cwd }).words,
        programs: host.programs,
        clock: {
          isWanted: options.clock,
          ask: host.follow,
          hasAsked: async user => (await host.history({ user, reads: true })).length > 0
        },
        network: async () =>
          options.isolate === true
            ? createIsolatedNetwork({
                apiPort: Number(new URL(host.api).port),
                needsApiPort: [...words, ...Object.values(options.env ?? {})].some(
                  text => text.includes(host.api) || text.includes(host.dataDir)
                ),
                controlSocket: host.controlSocket,
                namespace,
                acceptsConnections: relay !== undefined
              })
            : hostNetwork,
        freeLeases: async user => freeLeases(client, user, await host.leaseWriters())
      },
      options
    )
  } catch (error) {
    relay?.close()
    throw error
  }
}

/** Validates the command and the options, and finds the program's absolute path. This needs no cluster. */
export function readCommand(
  command: readonly string[],
  options: RunOptions
): { readonly words: readonly string[]; readonly cwd: string } {
  if (!Array.isArray(command) || !command[0] || command.some(arg => typeof arg !== 'string'))
    throw new TypeError("the command must be an array of strings, such as ['./bin/manager', '--leader-elect']")
  checkOptions('run', options, optionTypes)
  if (!isMap(options.env ?? {})) throw new TypeError("env must be an object, such as { LOG_LEVEL: 'debug' }")
  for (const [name, value] of Object.entries(options.env ?? {}))
    if (typeof value !== 'string') throw new TypeError(`env: the value of ${name} is not a string`)
  const cwd = resolve(options.cwd ?? '.')
  if (statSync(cwd, { throwIfNoEntry: false })?.isDirectory() !== true) throw new Error(`cwd: folder ${cwd} not found`)
  const [name, ...rest] = command as [string, ...string[]]
  const program = findExecutable(name, options.env?.PATH ?? process.env.PATH ?? '', cwd)
  if (program === undefined) throw new Error(notRunnableMessage(name, cwd))
  return { words: [program, ...rest], cwd }
}

function notRunnableMessage(name: string, cwd: string): string {
  const exists = existsSync(resolve(cwd, name))
  if (!exists && /\s/.test(name))
    return `program ${JSON.stringify(name)} not found: pass each argument as a separate string`
  if (!isProgramPath(name))
    return `program ${name} not found on the PATH${exists ? `: write ./${name} for the one in ${cwd}` : ''}`
  if (!exists) return `program ${name} not found in ${cwd}: build it first`
  return `${name} is not executable: put its interpreter before it, or ${makeExecutableAdvice}`
}
