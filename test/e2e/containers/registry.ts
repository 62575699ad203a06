// Registry: the one of build/images, which the benchmark of containers uses too.

export { startRegistry } from '../../../build/images/registry.js'
