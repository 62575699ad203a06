// The cache of images on the disk.

export type { LoadOptions } from './load.js'
export type { PullOptions } from './pull.js'
export { ImageStore, type ImageStoreOptions, type UsedImage } from './store.js'
