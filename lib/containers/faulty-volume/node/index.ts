// Starts and controls the processes that serve faulty volumes.

export { VolumeControl } from './control-client.js'
export { checkFuse, startVolumeServer, type VolumeServer } from './start-server.js'
