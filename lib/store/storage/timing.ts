// etcd's default timing, which the store's members and their clients share.

export const heartbeatIntervalMsDefault = 100
export const electionTimeoutMsDefault = 1_000
const requestTimeoutMsBase = 5_000

/** How long etcd lets a request wait, which allows for an election (ReqTimeout in server/config/config.go). */
export const requestTimeoutMsOf = (electionTimeoutMs: number): number => requestTimeoutMsBase + 2 * electionTimeoutMs
