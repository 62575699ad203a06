// Estimates, until `npm run bench -- prices` has measured them.

import type { Prices } from './cost.js'

export const prices: Prices = {
  getJson: [0.3, 0.03, 0.005],
  getProtobuf: [0.3, 0.015, 0.003],
  createJson: [0.5, 0.3, 0.02],
  createProtobuf: [0.5, 0.25, 0.01],
  updateJson: [0.6, 0.4, 0.02],
  updateProtobuf: [0.6, 0.35, 0.01],
  patchJson: [0.7, 0.45, 0.03],
  patchProtobuf: [0.7, 0.45, 0.03],
  applyJson: [0.8, 0.6, 0.05],
  applyProtobuf: [0.8, 0.6, 0.05],
  deleteJson: [0.6, 0.1, 0.01],
  deleteProtobuf: [0.6, 0.1, 0.01],
  list: [0.3, 0, 0],
  listItemJson: [0.003, 0.011, 0.003],
  listItemProtobuf: [0.001, 0.003, 0.001],
  listSkip: [0.0002, 0, 0],
  watch: [0.4, 0, 0],
  reject: [0.15, 0, 0],
  cacheEvent: [0.04, 0.01, 0.002],
  encodeEventJson: [0.01, 0.02, 0.005],
  encodeEventProtobuf: [0.005, 0.004, 0.001],
  sendEvent: [0.025, 0.002, 0.002],
  skipEvent: [0.002, 0, 0],
  storeRead: [0.07, 0.002, 0.002],
  storeWrite: [0.2, 0.01, 0.01],
  informerEvent: [0.11, 0.027, 0.01],
  informerItem: [0.01, 0.005, 0.001],
  schedulePod: [0.6, 0, 0],
  scheduleNode: [0.005, 0, 0]
}
