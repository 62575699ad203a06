// The additions of Bitnami's Redis image, which are configuration through environment variables and the shell functions
// that its charts call.

import type { ShellFiles } from '../../shell/index.js'

const scripts = '/opt/bitnami/scripts'
export const bitnamiEntrypoint = `${scripts}/redis/entrypoint.sh`
export const bitnamiRunScript = `${scripts}/redis/run.sh`

const levels = ['info', 'warn', 'error', 'debug']
const logLibrary = levels
  .map(level => {
    const line = `printf '%s %s %s ==> %s\\n' "\${MODULE:-}" "$(date +%T)" ${level.toUpperCase()} "$*" >&2`
    return `${level}() { ${level === 'debug' ? `[ "\${BITNAMI_DEBUG:-false}" != true ] || ` : ''}${line}; }\n`
  })
  .join('')

/** `retry_while COMMAND [TIMES] [SECONDS]` retries a command until it succeeds. */
const retryLibrary = `retry_while() {
  local left="\${2:-12}"
  while [ "$left" -gt 0 ]; do
    eval "$1" && return 0
    left=$((left - 1))
    [ "$left" -eq 0 ] || sleep "\${3:-5}"
  done
  return 1
}
`

export const bitnamiFiles = (): ShellFiles => ({
  [`${scripts}/liblog.sh`]: logLibrary,
  [`${scripts}/libos.sh`]: retryLibrary
})

/** Converts environment variables to server options. Returns undefined if a password is required but not set. */
export function optionsFromEnv(
  env: Readonly<Record<string, string>>,
  passwordOfFile: string
): readonly string[] | undefined {
  const password = passwordOfFile || (env.REDIS_PASSWORD ?? '')
  if (password === '' && !/^(yes|true|1)$/i.test(env.ALLOW_EMPTY_PASSWORD ?? '')) return undefined
  const {
    REDIS_MASTER_HOST: host = '',
    REDIS_MASTER_PORT_NUMBER: port = '6379',
    REDIS_MASTER_PASSWORD: secret = password
  } = env
  return [
    ...['--port', env.REDIS_PORT_NUMBER ?? '6379'],
    ...(password === '' ? [] : ['--requirepass', password]),
    ...(env.REDIS_REPLICATION_MODE !== 'replica' || host === ''
      ? []
      : ['--replicaof', host, port, '--masterauth', secret])
  ]
}
