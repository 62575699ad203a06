// dns: the port that serves DNS, and how a resolver completes short names.

export {
  addressOfReverse,
  type DnsAnswer,
  type DnsOwner,
  type DnsProtocol,
  type DnsQuestion,
  type DnsRecord,
  dnsPort,
  dnsPriority,
  dnsSoaTimes,
  dnsTtlSeconds,
  reverseNameOf
} from './protocol.js'
export { namesToTry, type Resolving, readResolvConf } from './resolv-conf.js'
