// The CPU time that upstream's control plane needs for each kind of work.

export { costMs, type Encoding, type Price, type PricedWork, type Prices, sizeOf } from './cost.js'
export { prices } from './prices.js'
export { StoreWork } from './store-work.js'
