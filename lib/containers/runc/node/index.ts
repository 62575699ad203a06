// runc/node: the namespaces of a node whose containers are real.

export { NodeNamespaces, type NodeProcess, shellWords } from './node-namespaces.js'
