// Defines the order in which a pull tries mirrors, the registry, and the credentials for each.

import { type RegistryCredentials, splitRepository } from '../index.js'
import { type Env, endpointsOf, type RegistryEndpoint } from './endpoints.js'
import { Repository } from './repository.js'
import { AccessDeniedError, RegistrySession } from './session.js'
import { type Dial, RegistryTransport } from './transport.js'
import { type CommandRunner, loadUserLogin, type UserLogin } from './user-login.js'

export interface RegistryClient {
  /**
   * The environment variables that locate Docker's configuration, and that list mirrors, insecure registries and
   * proxies.
   */
  readonly env: Env
  /** Opens a connection from the host's network. */
  readonly dial: Dial
  /** Runs a credential helper. By default it runs as a child of this process. */
  readonly run?: CommandRunner | undefined
  /** How long to wait for a server that sends no data. */
  readonly stallMs?: number | undefined
}

interface Attempt<T> {
  readonly repository: string
  /** The credentials for the registry itself. They are never sent to a mirror. */
  readonly credentials: readonly RegistryCredentials[]
  readonly signal: AbortSignal | undefined
  /** Returns true if no other endpoint should be tried after this error. */
  isFinal(error: unknown): boolean
  work(repository: Repository): Promise<T>
}

const stallMsDefault = 60_000

/** Calls `work` for one endpoint after the other, until it succeeds. */
export async function tryEndpoints<T>(client: RegistryClient, attempt: Attempt<T>): Promise<T> {
  const mirrorErrors: string[] = []
  for (const endpoint of endpointsOf(splitRepository(attempt.repository)[0], client.env)) {
    try {
      return await tryCredentials(client, attempt, endpoint)
    } catch (error) {
      attempt.signal?.throwIfAborted()
      if (attempt.isFinal(error)) throw error
      const { message } = error as Error
      if (!endpoint.isMirror) throw new Error([message, ...mirrorErrors].join('; '))
      mirrorErrors.push(`mirror ${endpoint.registry}: ${message}`)
    }
  }
  throw new Error('no resolve hosts')
}

/**
 * Tries the pod's credentials, then the user's, and then anonymous access, so that a stale login does not block a
 * public image.
 */
async function tryCredentials<T>(
  { env, dial, run, stallMs }: RegistryClient,
  attempt: Attempt<T>,
  endpoint: RegistryEndpoint
): Promise<T> {
  const [registry, path] = splitRepository(attempt.repository)
  const scope = `repository:${endpoint.url.pathname.slice('/v2/'.length)}${path}:pull`
  const podCredentials = endpoint.isMirror ? [] : attempt.credentials
  const loginAt = async (other: string) => (await loadUserLogin(other, env, run)).credentials
  let login: Promise<UserLogin> | undefined
  let firstError: Error | undefined
  for (let index = 0; ; index++) {
    let isChallenged = false
    const credentials = async (): Promise<RegistryCredentials | undefined> => {
      isChallenged = true
      if (index !== podCredentials.length) return podCredentials[index]
      login ??= loadUserLogin(endpoint.registry, env, run)
      return (await login).credentials
    }
    attempt.signal?.throwIfAborted()
    const transport = new RegistryTransport(env, stallMs ?? stallMsDefault, dial)
    const close = (): void => transport.close()
    attempt.signal?.addEventListener('abort', close)
    try {
      const session = new RegistrySession({ endpoint, scope, credentials, loginAt, transport, env })
      return await attempt.work(new Repository(session, path, endpoint.isMirror ? registry : undefined))
    } catch (error) {
      if (!isChallenged || !((error as Error).cause instanceof AccessDeniedError || error instanceof AccessDeniedError))
        throw error
      firstError ??= error as Error
      const { credentials, problem } = (await login) ?? {}
      if (index < podCredentials.length || (index === podCredentials.length && credentials !== undefined)) continue
      throw problem === undefined ? firstError : new Error(`${firstError.message} (${problem})`)
    } finally {
      attempt.signal?.removeEventListener('abort', close)
      close()
    }
  }
}
