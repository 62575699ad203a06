// Defines the messages of the crypto port that hash passwords and generate unguessable tokens.
//
// A hash is ASCII text that includes its parameters and a random salt, so the same password never gives the same hash
// twice. The password appears only in the request and is never stored.

export interface PasswordProtocol {
  /** Hashes a password. Rejects with `overloaded` while `concurrentHashesMax` hashes are in progress. */
  hash(secret: { readonly password: string }): string
  /**
   * Checks a password against a hash. Returns false if the hash is malformed. Rejects with `overloaded`, as `hash`
   * does.
   */
  matches(secret: { readonly password: string; readonly hash: string }): boolean
  /** Generates a token of random letters, with at least 96 bits of entropy. */
  token(): string
}

/** The limit on hashes in progress. Each takes about 50 ms of CPU time and 16 MiB. */
export const concurrentHashesMax = 64
export const tokenLength = 20
/** Each letter adds 5.7 bits of entropy. */
export const tokenAlphabet = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ'
