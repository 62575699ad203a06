// Reads the options that make a real etcd the cluster's store. They have kube-apiserver's names.

import { InvalidArgumentError } from 'commander'
import type { ClusterConfig } from '../../../lib/kubernetes/topology/index.js'
import { readOptionFile } from '../../settings/read-option-file.js'

export interface EtcdOptions {
  readonly etcdServers?: readonly string[]
  readonly etcdPrefix: string
  readonly etcdCafile?: string
  readonly etcdCertfile?: string
  readonly etcdKeyfile?: string
  readonly memberKeys?: string
}

const serversMax = 16

export function etcdServers(text: string): readonly string[] {
  const servers = text.split(',').map(server => server.trim())
  const isValid = servers.every(server => {
    const url = URL.canParse(server) ? new URL(server) : undefined
    return url !== undefined && /^https?:$/.test(url.protocol) && url.hostname !== '' && url.pathname === '/'
  })
  if (!isValid || servers.length > serversMax)
    throw new InvalidArgumentError(
      `up to ${serversMax} comma-separated URLs of the form http://host:port or https://host:port`
    )
  return servers
}

export function readEtcdOptions(options: EtcdOptions): ClusterConfig['etcd'] {
  const { etcdServers, etcdPrefix, etcdCafile, etcdCertfile, etcdKeyfile } = options
  const hasTls = etcdCafile !== undefined || etcdCertfile !== undefined || etcdKeyfile !== undefined
  if (etcdServers === undefined) {
    if (options.memberKeys !== undefined)
      throw new Error('--member-keys joins a cluster that is stored in a real etcd: add --etcd-servers')
    if (hasTls || etcdPrefix !== '/registry')
      throw new Error('--etcd-prefix and the etcd certificate options require --etcd-servers')
    return undefined
  }
  if ((etcdCertfile === undefined) !== (etcdKeyfile === undefined))
    throw new Error('--etcd-certfile and --etcd-keyfile must be used together')
  const tls = {
    ...(etcdCafile === undefined ? {} : { caPem: readOptionFile(etcdCafile) }),
    ...(etcdCertfile === undefined ? {} : { certPem: readOptionFile(etcdCertfile) }),
    ...(etcdKeyfile === undefined ? {} : { keyPem: readOptionFile(etcdKeyfile) })
  }
  return { servers: etcdServers, prefix: etcdPrefix, ...(hasTls ? { tls } : {}) }
}
