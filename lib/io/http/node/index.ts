// http/node: what other proxies of HTTP share with the real http port (port.ts): upgrades, and joining two connections.

export { offeringRequest, responseOn, switchProtocols } from './upgrade-offer.js'
