// dns: the port that serves DNS, and how a resolver completes short names.

export * from './protocol.js'
export { namesToTry, type Resolving, readResolvConf } from './resolv-conf.js'
