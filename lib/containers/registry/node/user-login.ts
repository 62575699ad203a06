// Reads the credentials that `docker login` stored for a registry, from Docker's configuration or a credential helper.

import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import * as path from 'node:path'
import { homeFolder } from '../../../runtime/platform/index.js'
import { decodeTextFile } from '../../../runtime/std/index.js'
import { loginFor, parseJsonObject, type RegistryCredentials, type RegistryLogin } from '../index.js'
import type { Env } from './endpoints.js'

/** Runs a program as the user. Fails if it cannot be started. */
export type CommandRunner = (
  argv: readonly string[],
  input: string
) => Promise<{ readonly code: number; readonly stdout: string }>

export interface UserLogin {
  readonly credentials?: RegistryCredentials | undefined
  /** The reason why credentials could not be read. This does not prevent pulling a public image. */
  readonly problem?: string
}

const helperMsMax = 60_000

const runAsChild =
  (env: Env): CommandRunner =>
  ([program = '', ...args], input) =>
    new Promise((resolve, reject) => {
      const child = execFile(program, args, { env, timeout: helperMsMax, killSignal: 'SIGKILL' }, (error, stdout) =>
        typeof error?.code === 'string' ? reject(error) : resolve({ code: error === null ? 0 : 1, stdout })
      )
      child.stdin?.on('error', () => undefined).end(input)
    })

export async function loadUserLogin(registry: string, env: Env, run = runAsChild(env)): Promise<UserLogin> {
  const home = homeFolder(env)
  const folder = env.DOCKER_CONFIG || (home && path.join(home, '.docker'))
  if (folder === undefined) return {}
  let login: RegistryLogin
  try {
    const file = path.join(folder, 'config.json')
    login = loginFor(decodeTextFile(await readFile(file)), registry)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    return code === 'ENOENT' ? {} : { problem: `Docker’s config.json cannot be read: ${code ?? message}` }
  }
  const { helper, credentials } = login
  if (helper === undefined) return { credentials }
  const program = `docker-credential-${helper.name}`
  try {
    const { code, stdout } = await run([program, 'get'], helper.server)
    if (code !== 0 && /credentials not found/.test(stdout)) return { credentials }
    if (code !== 0) return { credentials, problem: `${program} failed: try \`echo ${helper.server} | ${program} get\`` }
    const { Username, Secret } = parseJsonObject(stdout, 'its answer')
    if (typeof Username !== 'string' || typeof Secret !== 'string' || Secret === '') return { credentials }
    return {
      credentials: Username === '<token>' ? { identityToken: Secret } : { username: Username, password: Secret }
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    return {
      credentials,
      problem: `${program}, which Docker’s config.json names, ${code === 'ENOENT' ? 'is not on the PATH' : `failed: ${message}`}`
    }
  }
}
