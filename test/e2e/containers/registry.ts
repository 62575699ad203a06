// Re-exports the image registry from build/images, which the container benchmark also uses.

export { startRegistry } from '../../../build/images/local-test-registry.js'
