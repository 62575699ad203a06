// The cache of images on the disk.

export { ImageStore, type ImageStoreOptions, type UsedImage } from './store.js'
