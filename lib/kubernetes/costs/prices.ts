// The CPU time of each kind of work, in ms: a fixed part, a part for each kB of fields, and one for each kB of data.
//
// `npm run bench -- prices` wrote this file. It measured Kubernetes 1.34.3 and etcd 3.6.4 on one core of: AMD EPYC.

import type { Prices } from './cost.js'

export const prices: Prices = {
  applyJson: [1.5, 0.8, 0.088],
  applyProtobuf: [1.4, 0.89, 0.1],
  cacheEvent: [0.096, 0.059, 0.0048],
  createJson: [0.7, 0.22, 0.034],
  createProtobuf: [0.63, 0.3, 0.025],
  deleteJson: [0.67, 0.26, 0.0018],
  deleteProtobuf: [0.59, 0.3, 0.0059],
  encodeEventJson: [0.0084, 0.018, 0.006],
  encodeEventProtobuf: [0.0039, 0.0079, 0.0037],
  getJson: [0.48, 0.045, 0.0063],
  getProtobuf: [0.42, 0.022, 0.0073],
  informerEvent: [0.057, 0.038, 0.0085],
  informerItem: [0, 0.013, 0.0085],
  list: [0.51, 0, 0],
  listItemJson: [0.0084, 0.018, 0.006],
  listItemProtobuf: [0.0039, 0.0079, 0.0037],
  listSkip: [0.00027, 0.000044, 0.0000065],
  patchJson: [0.99, 0.67, 0.062],
  patchProtobuf: [0.97, 0.46, 0.053],
  reject: [0.17, 0, 0],
  scheduleNode: [0.0059, 0, 0],
  schedulePod: [0.54, 0, 0],
  sendEvent: [0.012, 0.0073, 0.00032],
  skipEvent: [0.00086, 0.00037, 0],
  storeRead: [0.089, 0.003, 0.0012],
  storeWrite: [0.23, 0.051, 0.012],
  updateJson: [1.1, 0.42, 0.035],
  updateProtobuf: [0.84, 0.54, 0.033],
  watch: [0.38, 0, 0]
}
