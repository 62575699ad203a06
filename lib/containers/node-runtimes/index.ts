// This folder selects and creates the container runtimes of a node.

export { createNodeRuntimes, type NodeRuntimesOptions } from './node-runtimes.js'
