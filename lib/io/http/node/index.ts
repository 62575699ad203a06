// Exports the code that other HTTP proxies share with the HTTP port (`port.ts`), for handling upgrades and piping two
// connections together.

export { createResponseOnSocket, shouldUpgrade, switchProtocols } from './decline-upgrade.js'
export { keepReadingRequest } from './keep-reading-request.js'
