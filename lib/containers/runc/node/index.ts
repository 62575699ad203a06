// Exports the Linux namespaces of a node that runs real containers.

export { NodeNamespaces } from './node-namespaces.js'
