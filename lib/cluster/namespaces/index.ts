// namespaces: a cluster with real containers has a user, mount and network namespace of its own. The outer process makes them and keeps
// the host's network; the inner one is the cluster.

export { joinOuter, tellReady } from './inner.js'
export { type Janitor, startJanitor } from './janitor.js'
export { clusterPid, isInner } from './mark.js'
export { startInner } from './outer.js'
export { yieldDirectories } from './owners.js'
export { missingToolsText } from './requirements.js'
