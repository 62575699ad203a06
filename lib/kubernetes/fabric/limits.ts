// The timeouts and limits that the fabric's components share. A peer is a kube-proxy or an API server.

/** The timeout of a request to one of the fabric's I/O ports. */
export const portTimeoutMs = 5_000

/** The timeout of a request to a peer. The sockets port waits longer for a route, so several peers can be tried. */
export const peerTimeoutMs = 500

/** The fabric tries no further peer for a request after this many have failed to reply. */
export const peerFailuresMax = 3
