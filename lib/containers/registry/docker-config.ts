// Docker's configuration: `~/.docker/config.json`, which is also what an imagePullSecret holds.

/** For one registry. As `AuthConfig` of CRI. */
export interface Credentials {
  readonly username?: string | undefined
  readonly password?: string | undefined
  /** A refresh token of OAuth 2. */
  readonly identityToken?: string | undefined
  /** A bearer token, sent as it is. */
  readonly registryToken?: string | undefined
}
