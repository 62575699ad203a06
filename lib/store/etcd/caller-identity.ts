// Identifies the caller of a gRPC call by its login token, or by the common name in its client certificate.
//
// As in etcd, the token is in the `token` metadata, or in `authorization` if it comes from a JSON gateway. The
// certificate of such a gateway is ignored, because it does not identify the original client (etcd's AuthInfoFromTLS).

import type { GrpcCall } from '../../io/grpc/index.js'
import type { StoreCaller } from '../storage/index.js'

const anonymousCaller: StoreCaller = {}

export function callerOf({ metadata, client }: GrpcCall): StoreCaller {
  const token = metadata.token ?? metadata.authorization
  if (token !== undefined) return { token }
  return client === null || metadata['grpcgateway-accept'] !== undefined ? anonymousCaller : { commonName: client }
}
