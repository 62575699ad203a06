// Parses the format of `~/.docker/config.json`, which imagePullSecrets also use.
//
// Credentials are returned only for the registry that they are stored under, and error messages never quote the file.

import { decodeUtf8, matchesGlob, splitHostPort, tryAtob } from '../../runtime/std/index.js'
import { lowerCaseFields, parseJsonObject } from './manifest.js'
import { parseImage, splitRepository } from './reference.js'

/** The credentials for one registry, like `AuthConfig` in the CRI. */
export interface RegistryCredentials {
  readonly username?: string
  readonly password?: string
  /** An OAuth 2 refresh token. */
  readonly identityToken?: string
  /** A bearer token, which is sent unchanged. */
  readonly registryToken?: string
}

/** The sources of the user's credentials for a registry. */
export interface RegistryLogin {
  /** If set, `docker-credential-NAME` is tried first, with `server` as its input. */
  readonly helper: { readonly name: string; readonly server: string } | undefined
  readonly credentials: RegistryCredentials | undefined
}

const hubServer = 'https://index.docker.io/v1/'
const hubHosts = ['index.docker.io', 'registry-1.docker.io']

/** Finds a registry's login as the `docker` command does. Throws if the text is not a valid configuration. */
export function loginFor(text: string, registry: string): RegistryLogin {
  const config = lowerCaseFields(text.trim() === '' ? {} : parseJsonObject(text, 'it'))
  const { host } = parseRegistryKey(registry)
  const server = host === 'docker.io' ? hubServer : registry
  const entryIn = (section: string): unknown => {
    const entries = entriesOf(config[section])
    return (entries.find(([key]) => key === server) ??
      entries.find(([key]) => parseRegistryKey(key).host === host))?.[1]
  }
  const name = entryIn('credhelpers') ?? config.credsstore
  return {
    helper: typeof name === 'string' && name !== '' ? { name, server } : undefined,
    credentials: credentialsOf(entryIn('auths'))
  }
}

/**
 * Returns the credentials that match an image, most specific first, like the kubelet's keyring
 * (pkg/credentialprovider). A key may have a path, and `*` wildcards in its host. Each of `secrets` is the text of a
 * `.dockerconfigjson` or `.dockercfg`, and invalid ones are skipped.
 */
export function credentialsForImage(secrets: readonly string[], image: string): readonly RegistryCredentials[] {
  const repository = parseImage(image)?.repository
  if (repository === undefined) return []
  const [registry, path] = splitRepository(repository)
  return secrets
    .flatMap(entriesIn)
    .filter(
      ({ location }) => matchesHost(location.host, parseRegistryKey(registry).host) && path.startsWith(location.path)
    )
    .sort(
      (one, other) =>
        other.location.path.length - one.location.path.length ||
        +one.location.host.includes('*') - +other.location.host.includes('*')
    )
    .flatMap(({ credentials }) => credentials ?? [])
}

function entriesIn(secret: string) {
  try {
    const config = parseJsonObject(secret, 'it')
    return entriesOf(lowerCaseFields(config).auths ?? config).map(([key, entry]) => ({
      location: parseRegistryKey(key),
      credentials: credentialsOf(entry)
    }))
  } catch {
    return []
  }
}

const entriesOf = (section: unknown): [string, unknown][] =>
  typeof section === 'object' ? Object.entries(section ?? {}) : []

function parseRegistryKey(key: string): { readonly host: string; readonly path: string } {
  const [, written = '', path = ''] = /^(?:https?:\/\/)?([^/]*)(?:\/v[12](?=\/|$))?\/?(.*)$/s.exec(key.trim()) ?? []
  const host = written.toLowerCase()
  return { host: hubHosts.includes(host) ? 'docker.io' : host, path }
}

function matchesHost(pattern: string, registry: string): boolean {
  const split = (text: string): readonly [string, string] => (/:\d+$/.test(text) ? splitHostPort(text) : [text, ''])
  const [[globs, globPort], [host, port]] = [split(pattern), split(registry)]
  const [globSegments, hostSegments] = [globs.split('.'), host.split('.')]
  return (
    globPort === port &&
    globSegments.length === hostSegments.length &&
    globSegments.every((glob, index) => matchesGlob(glob, hostSegments[index] ?? ''))
  )
}

function credentialsOf(entry: unknown): RegistryCredentials | undefined {
  const fields = lowerCaseFields(entry)
  const text = (name: string): string | undefined =>
    typeof fields[name] === 'string' && fields[name] !== '' ? fields[name] : undefined
  const auth = text('auth')?.replace(/\s/g, '')
  const pair = auth === undefined ? [text('username'), text('password')] : decodeAuth(auth)
  const found = {
    username: pair[0],
    password: pair[1],
    identityToken: text('identitytoken'),
    registryToken: text('registrytoken')
  }
  const present = Object.entries(found).filter(([, value]) => value !== undefined)
  return present.length > 0 ? Object.fromEntries(present) : undefined
}

/** Decodes an `auth` field. It strips the trailing line break that `echo user:password | base64` adds. */
function decodeAuth(auth: string): readonly string[] {
  const pair = tryAtob(auth) === undefined ? null : /^([^:]*):(.*)$/s.exec(decodeUtf8(Uint8Array.fromBase64(auth)))
  if (pair === null) throw new Error('an "auth" in it is not user:password in base64')
  return [pair[1] ?? '', (pair[2] ?? '').replace(/\r?\n$/, '')]
}
