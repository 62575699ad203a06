// Reads the options for the API's certificates and addresses, and for which controllers run. They have upstream's
// names.

import type { ClusterOptions } from '../../../lib/hosts/threads/index.js'
import { readOptionFile } from '../../settings/read-option-file.js'

export interface ApiOptions {
  readonly advertiseAddress?: string
  readonly clientCaFile?: string
  readonly tlsCertFile?: string
  readonly tlsPrivateKeyFile?: string
  readonly serviceClusterIpRange?: string
  readonly controllers?: string
}

export function readApiOptions(
  options: ApiOptions
): Pick<ClusterOptions, 'advertiseAddress' | 'credentials' | 'serviceCidr' | 'controllers'> {
  const { clientCaFile, tlsCertFile, tlsPrivateKeyFile, serviceClusterIpRange, controllers } = options
  if ((tlsCertFile === undefined) !== (tlsPrivateKeyFile === undefined))
    throw new Error('--tls-cert-file and --tls-private-key-file must be used together')
  const hasPair = tlsCertFile !== undefined && tlsPrivateKeyFile !== undefined
  return {
    advertiseAddress: options.advertiseAddress,
    credentials: {
      ...(clientCaFile === undefined ? {} : { clientCaPem: readOptionFile(clientCaFile) }),
      ...(hasPair
        ? { server: { certPem: readOptionFile(tlsCertFile), keyPem: readOptionFile(tlsPrivateKeyFile) } }
        : {})
    },
    ...(serviceClusterIpRange === undefined ? {} : { serviceCidr: serviceClusterIpRange }),
    ...(controllers === undefined ? {} : { controllers: controllers.split(',').filter(name => name !== '') })
  }
}
