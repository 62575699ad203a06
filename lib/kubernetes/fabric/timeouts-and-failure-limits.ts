// The timeouts and limits that the fabric's components share. A peer is a kube-proxy or an API server.

/** The timeout of a request from the fabric to an I/O port, such as `socketsPort`. */
export const portTimeoutMs = 5_000

/**
 * The timeout of a request to a peer. The socket I/O layer waits longer for a connection's route, so several peers can
 * be tried.
 */
export const peerTimeoutMs = 500

/** The fabric tries no further peer for a request after this many have failed to reply. */
export const peerFailuresMax = 3
