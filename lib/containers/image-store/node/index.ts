// Implements the on-disk image cache.

export { type AcquiredImage, ImageStore, type ImageStoreOptions } from './store.js'
