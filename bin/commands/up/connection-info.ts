// Describes how to reach a running cluster, as data and as text with commands to paste.

import * as path from 'node:path'
import { kabukiCommand, quoteShellArg } from '../../../lib/hosts/threads/index.js'
import { latestVersion } from '../../../lib/kubernetes/feature-gates/index.js'
import { controlMachineName } from '../../../lib/kubernetes/topology/index.js'
import { commandWithVariable, setVariableCommand } from '../../../lib/runtime/platform/index.js'

export interface ConnectionInfo {
  readonly kubernetesVersion: string
  readonly api: string
  readonly advertised?: string | undefined
  readonly page?: string
  readonly etcd?: EtcdAccess
  readonly keptIn?: string
  /** The member's number, unless it is the cluster's first member. */
  readonly member?: number
  readonly kubeconfig: string
  readonly logs: string
  readonly pid: number | undefined
}

export interface ConnectionInfoOptions {
  readonly dataDir: string
  readonly ephemeral?: boolean
  readonly etcdServers?: readonly string[]
}

interface EtcdAccess {
  readonly endpoints: string
  /** Client certificate files; absent without TLS. */
  readonly cacert?: string
  readonly cert?: string
  readonly key?: string
}

export function etcdAccessOf(urls: readonly string[], dataDir: string): { readonly etcd?: EtcdAccess } {
  if (urls.length === 0) return {}
  const endpoints = urls.join(',')
  const pki = (file: string): string => path.join(path.resolve(dataDir), 'pki', file)
  return {
    etcd: endpoints.startsWith('https:')
      ? { endpoints, cacert: pki('ca.crt'), cert: pki('admin.crt'), key: pki('admin.key') }
      : { endpoints }
  }
}

function etcdLines(etcd: EtcdAccess | undefined): string[] {
  if (etcd === undefined) return []
  const { endpoints, cacert = '', cert = '', key = '' } = etcd
  const files =
    cacert === '' ? '' : ` --cacert ${quoteShellArg(cacert)} --cert ${quoteShellArg(cert)} --key ${quoteShellArg(key)}`
  // We strip `http://` because etcdctl 3.4 sends the endpoint of some commands verbatim as the HTTP/2 `:authority`,
  // where a URL is invalid. For an `https:` endpoint it sends only the host.
  const command = `etcdctl --endpoints ${quoteShellArg(endpoints.replaceAll('http://', ''))}${files}`
  return [`  etcd        ${commandWithVariable('ETCDCTL_API', '3', command)}`]
}

export function formatConnectionInfo(
  headline: string,
  info: ConnectionInfo,
  { dataDir, ephemeral, etcdServers }: ConnectionInfoOptions
): string {
  const { kubernetesVersion, api, advertised, page, etcd, keptIn, member, kubeconfig, logs } = info
  const effectiveDataDir = ephemeral === true ? path.dirname(kubeconfig) : dataDir
  const exampleTarget = etcdServers === undefined ? 'control-0/store' : `${controlMachineName(0, member)}/etcd-storage`
  return [
    headline,
    `  kubernetes  ${kubernetesVersion}${kubernetesVersion === latestVersion ? '' : ` (--kubernetes-version goes up to ${latestVersion})`}`,
    `  api         ${api}`,
    ...(advertised === undefined ? [] : [`              ${advertised} from other machines`]),
    ...(page === undefined ? [] : [`  dashboard   ${page}`]),
    ...etcdLines(etcd),
    ...(keptIn === undefined ? [] : [`  stored in   ${keptIn}`]),
    ...(member === undefined ? [] : [`  member      ${member}`]),
    `  kubeconfig  ${kubeconfig}`,
    `  logs        ${logs}`,
    'try these in another terminal:',
    `  ${setVariableCommand('KUBECONFIG', kubeconfig)}`,
    '  kubectl get nodes',
    ...['status', `chaos kill ${exampleTarget}`, 'down'].map(command => `  ${kabukiCommand(command, effectiveDataDir)}`)
  ].join('\n')
}
