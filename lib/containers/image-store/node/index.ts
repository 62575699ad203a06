// Implements the on-disk image cache.

export { ImageStore, type ImageStoreOptions, type UsedImage } from './store.js'
