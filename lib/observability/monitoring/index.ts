// The metrics and health endpoints of the control plane, and the configuration with which Prometheus scrapes them.
// Start reading at extend-actor.ts, which explains how an actor gets its endpoint.

export { monitoredApiServer } from './api-server.js'
export { monitoredController, monitoredControllerManager } from './controller-manager.js'
export { monitoredScheduler } from './scheduler.js'
export { type ScrapeCredentials, type ScrapeTarget, scrapeConfigOf } from './scrape-config.js'
export { monitoredStore } from './store.js'
