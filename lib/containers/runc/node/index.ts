// runc/node: the namespaces of a node whose containers are real.

export { NodeNamespaces } from './node-namespaces.js'
