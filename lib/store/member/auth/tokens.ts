// The auth tokens that this member accepts, modelled on etcd's simple tokens (server/auth/simple_token.go). Every
// member that applies a login stores its token. The token expires when it has not been used at that member for a while,
// by the member's monotonic clock.
//
// Tokens do not survive a restart, even if their logins are in the log, because the member cannot tell how old they
// are. A login that the member missed while it was down counts from when it is applied, as in etcd.

import type { AuthChange } from '../../auth/index.js'

/** The default of etcd's --auth-token-ttl. */
const ttlMs = 300_000
/** Using a token extends its lifetime at most this often. */
const refreshEveryMs = 1_000
/** Above this limit, the least recently used token is evicted. etcd has no limit. */
const tokensMax = 100_000

interface Session {
  readonly user: string
  readonly untilMs: number
}

export class Tokens {
  /** The last index of the recovered log. Logins up to this index happened before the restart, and are ignored. */
  readonly #recoveredIndex: number
  readonly #sessions = new Map<string, Session>() // The least recently refreshed token comes first.

  constructor(recoveredIndex: number) {
    this.#recoveredIndex = recoveredIndex
  }

  get size(): number {
    return this.#sessions.size
  }

  /** Creates or invalidates tokens after an auth change was applied at this log index. */
  handleApplied(change: AuthChange, index: number, nowMs: number): void {
    if (change.type === 'authenticate') this.add(tokenOf(change.token, index), change.user, index, nowMs)
    else if (change.type === 'deleteUser' || change.type === 'changePassword') this.dropUser(change.name)
    else if (change.type === 'disable') this.clear()
  }

  /** Stores the token of a login that was applied at this log index. */
  add(token: string, user: string, index: number, nowMs: number): void {
    if (index <= this.#recoveredIndex) return
    for (const [oldest, { untilMs }] of this.#sessions) {
      if (untilMs > nowMs && this.#sessions.size < tokensMax) break
      this.#sessions.delete(oldest)
    }
    this.#sessions.set(token, { user, untilMs: nowMs + ttlMs })
  }

  /** Returns the token's user and extends its lifetime. Returns undefined if the token is unknown or has expired. */
  userOf(token: string, nowMs: number): string | undefined {
    const session = this.#sessions.get(token)
    if (session === undefined) return undefined
    const { user, untilMs } = session
    if (untilMs - ttlMs + refreshEveryMs > nowMs) return user
    this.#sessions.delete(token)
    if (untilMs <= nowMs) return undefined
    this.#sessions.set(token, { user, untilMs: nowMs + ttlMs })
    return user
  }

  dropUser(user: string): void {
    for (const [token, session] of this.#sessions) if (session.user === user) this.#sessions.delete(token)
  }

  clear(): void {
    this.#sessions.clear()
  }
}

/** A token includes the log index of its login, so a member can tell that it has not applied that login yet. */
export const tokenOf = (secret: string, index: number): string => `${secret}.${index}`

/** Returns the log index in a token, or 0 if the token is malformed. */
export function indexOfToken(token: string): number {
  const index = /^[^.]+\.(\d{1,15})$/.exec(token)?.[1]
  return index === undefined ? 0 : Number(index)
}
