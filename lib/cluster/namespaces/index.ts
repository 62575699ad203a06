// Gives a cluster with real containers its own user, mount and network namespaces. The outer process creates them and stays on the host's
// network; the inner process runs the cluster.

export { connectToOuterProcess, notifyReady, setClientAddressTable } from './inner.js'
export { type Janitor, startJanitor } from './janitor.js'
export { clusterPid, isInnerProcess } from './mark.js'
export { startInnerProcess } from './outer.js'
export { makeDirectoriesRemovable } from './owners.js'
export { missingToolsText } from './requirements.js'
