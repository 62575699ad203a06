// The fault `flood` on a Service. It treats the calls as a flow, so its cost does not depend on their rate.

export { ServiceFlood } from './service-flood.js'
