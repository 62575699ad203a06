// Defines the order in which a pull tries mirrors, the registry, and the credentials for each.

import { type Credentials, splitRepository } from '../index.js'
import { type Endpoint, type Env, endpointsOf } from './endpoints.js'
import { Repository } from './repository.js'
import { Denied, Session } from './session.js'
import { type Dial, Transport } from './transport.js'
import { type Run, type UserLogin, userLogin } from './user-login.js'

export interface Client {
  /** The environment variables that locate Docker's configuration, and that list mirrors, insecure registries and proxies. */
  readonly env: Env
  /** Opens a connection from the host's network. */
  readonly dial: Dial
  /** Runs a credential helper. By default it runs as a child of this process. */
  readonly run?: Run | undefined
  /** How long to wait for a server that sends no data. */
  readonly stallMs?: number | undefined
}

interface Attempt<T> {
  readonly repository: string
  /** The credentials for the registry itself. They are never sent to a mirror. */
  readonly credentials: readonly Credentials[]
  readonly signal: AbortSignal | undefined
  /** Returns true if no other endpoint should be tried after this error. */
  isFinal(error: unknown): boolean
  work(repository: Repository): Promise<T>
}

const stallMsDefault = 60_000

/** Calls `work` for one endpoint after the other, until it succeeds. */
export async function fromRegistries<T>(client: Client, attempt: Attempt<T>): Promise<T> {
  const ofMirrors: string[] = []
  for (const endpoint of endpointsOf(splitRepository(attempt.repository)[0], client.env)) {
    try {
      return await fromEndpoint(client, attempt, endpoint)
    } catch (error) {
      attempt.signal?.throwIfAborted()
      if (attempt.isFinal(error)) throw error
      const { message } = error as Error
      if (!endpoint.isMirror) throw new Error([message, ...ofMirrors].join('; '))
      ofMirrors.push(`mirror ${endpoint.registry}: ${message}`)
    }
  }
  throw new Error('no resolve hosts')
}

/** Tries the pod's credentials, then the user's, and then anonymous access, so that a stale login does not block a public image. */
async function fromEndpoint<T>({ env, dial, run, stallMs }: Client, attempt: Attempt<T>, endpoint: Endpoint): Promise<T> {
  const [registry, path] = splitRepository(attempt.repository)
  const scope = `repository:${endpoint.url.pathname.slice('/v2/'.length)}${path}:pull`
  const given = endpoint.isMirror ? [] : attempt.credentials
  const loginAt = async (other: string) => (await userLogin(other, env, run)).credentials
  let login: Promise<UserLogin> | undefined
  let first: Error | undefined
  for (let turn = 0; ; turn++) {
    let isChallenged = false
    const credentials = async (): Promise<Credentials | undefined> => {
      isChallenged = true
      if (turn !== given.length) return given[turn]
      login ??= userLogin(endpoint.registry, env, run)
      return (await login).credentials
    }
    attempt.signal?.throwIfAborted()
    const transport = new Transport(env, stallMs ?? stallMsDefault, dial)
    const close = (): void => transport.close()
    attempt.signal?.addEventListener('abort', close)
    try {
      const session = new Session({ endpoint, scope, credentials, loginAt, transport, env })
      return await attempt.work(new Repository(session, path, endpoint.isMirror ? registry : undefined))
    } catch (error) {
      if (!isChallenged || !((error as Error).cause instanceof Denied || error instanceof Denied)) throw error
      first ??= error as Error
      const { credentials, problem } = (await login) ?? {}
      if (turn < given.length || (turn === given.length && credentials !== undefined)) continue
      throw problem === undefined ? first : new Error(`${first.message} (${problem})`)
    } finally {
      attempt.signal?.removeEventListener('abort', close)
      close()
    }
  }
}
