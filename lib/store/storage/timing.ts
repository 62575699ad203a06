// etcd's default timing, which the store's members and their clients share.

export const heartbeatIntervalMsDefault = 100
export const electionTimeoutMsDefault = 1_000

interface RequestTiming {
  readonly electionTimeoutMs?: number | undefined
  /** The part of a request's timeout that allows for queues and disks. */
  readonly requestTimeoutBaseMs?: number | undefined
}

/** How long etcd lets a request wait, which allows for an election (ReqTimeout in server/config/config.go). */
export const requestTimeoutMsOf = ({
  electionTimeoutMs = electionTimeoutMsDefault,
  requestTimeoutBaseMs = 5_000
}: RequestTiming): number => requestTimeoutBaseMs + 2 * electionTimeoutMs
