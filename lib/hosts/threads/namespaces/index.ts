// Gives a cluster with real containers its own user, mount and network namespaces. The outer process creates them and
// stays on the host's network; the inner process runs the cluster.

export { makeDirectoriesRemovable } from './directory-ownership.js'
export { connectToOuterProcess, notifyReady, setClientAddressTable } from './inner-process.js'
export { clusterPid, isInnerProcess } from './inner-process-marker.js'
export { type Janitor, startJanitor } from './janitor.js'
export { startInnerProcess } from './outer-process.js'
export { missingToolsText } from './requirements.js'
