// This module serves etcd's v3 API through a gateway in front of one store member.

export { clusterIdOf, indexOfMachine, memberIdOf } from './cluster-and-member-ids.js'
export { grpcStatusOf } from './errors.js'
export {
  type EtcdProtocol,
  type EtcdTimer,
  Gateway,
  requestBytesMax,
  requestOverheadBytes
} from './gateway.js'
