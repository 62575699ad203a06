// Defines an image that runs a command on the host, and limits what a pod may change about it.
//
// Unless the image trusts pods, a pod cannot run another command, pass options to an interpreter, or set a variable in
// `restrictedVariables`. The program itself is responsible for how it handles its arguments and other variables.

import type { ContainerConfig } from '../../kubernetes/kubelet/index.js'
import type { ProgramImage } from '../../kubernetes/topology/index.js'

type RequestedContainer = Pick<ContainerConfig, 'image' | 'command' | 'args' | 'env'>

/** These interpreters pass all arguments after a script's name on to that script. */
const interpreters = /(^|[\\/])(node|nodejs|python[\d.]*|ruby|perl|php|sh|bash)(\.exe)?$/

/**
 * Variables that can make a loader, shell, language runtime or common tool load code, run a command or write a file.
 */
const restrictedVariables = new RegExp(
  `^(${[
    'PATH|HOME|TMPDIR|TMP|TEMP|KUBECONFIG|KUBERC|KABUKI_ROOT|XDG_.*|EDITOR|VISUAL|PAGER|BROWSER|LESS(OPEN|CLOSE)|SSLKEYLOGFILE|OPENSSL_.*',
    'LD_.*|DYLD_.*|GCONV_PATH|GLIBC_TUNABLES|LOCPATH|NLSPATH|HOSTALIASES|MALLOC_TRACE',
    'SHELL|SHELLOPTS|BASH.*|CDPATH|IFS|PS4|PROMPT_COMMAND|ZDOTDIR',
    'NODE|NODE_(OPTIONS|PATH|REPL_.*|V8_COVERAGE|REDIRECT_WARNINGS|COMPILE_CACHE|ICU_DATA|CHANNEL_.*)',
    '(NPM|PNPM|YARN|COREPACK|BUN|DENO|TSX|TS_NODE|ESBUILD|NVM|VOLTA|ASDF|MISE)_.*|PREFIX',
    '_*PYTHON.*|__PYVENV_.*|(PYENV|PIP|UV|POETRY|CONDA|GUNICORN|UVICORN)_.*|VIRTUAL_ENV|FLASK_APP|DJANGO_SETTINGS_MODULE',
    'RUBY.*|(GEM|BUNDLE|RBENV)_.*|PERL.*|PHPRC|PHP_INI_.*|LUA_.*|(ERL|ELIXIR)_.*',
    '_?JAVA_.*|JDK_.*|CLASSPATH|(MAVEN|GRADLE)_.*|(DOTNET|CORECLR|COMPLUS)_.*',
    'GO(FLAGS|ENV|ROOT|PATH|PROXY|TOOLCHAIN|WORK|CACHE.*|MODCACHE|TMPDIR|COVERDIR|AUTH)|CGO_.*|CC|CXX|CARGO(_.*)?|RUST(C.*|UP_.*|FLAGS)',
    'MAKE(FLAGS|FILES)|(GIT|SSH)_(ASKPASS|SSH.*|CONFIG.*|EXEC_PATH|DIR|EDITOR|PAGER|EXTERNAL_DIFF|PROXY_COMMAND|TEMPLATE_DIR|TRACE.*)',
    'AWS_CONFIG_FILE|AWS_SHARED_CREDENTIALS_FILE|CURL_HOME|WGETRC',
    '.*=.*' // The system would treat the text before `=` as the variable's name.
  ].join('|')})$`,
  'i'
)
/**
 * Harmless variables that are common in manifests. The last two patterns match the kubelet's variables for a Service
 * with a name such as `python`.
 */
const harmlessVariables =
  /^(PYTHON(UNBUFFERED|DONTWRITEBYTECODE)|DOTNET_ENVIRONMENT|UV_THREADPOOL_SIZE|\w+_SERVICE_(HOST|PORT\w*)|\w+_PORT(_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)?)$/

/**
 * Returns the container's command line. As in Kubernetes, `command` replaces the image's command and `args` are
 * appended.
 */
export const argvOfProgram = (
  program: ProgramImage,
  { command = [], args = [] }: Pick<RequestedContainer, 'command' | 'args'>
): readonly string[] => [...(command.length > 0 ? command : program.command), ...args]

/** Returns an error message with advice if the container may not start, and otherwise undefined. */
export function checkProgramPermissions(program: ProgramImage, requested: RequestedContainer): string | undefined {
  if (program.trustPods) return undefined
  const { command, env, allowArgs } = program
  const argv = argvOfProgram(program, requested)
  const rejection = (problem: string, flag: string): string =>
    `image "${requested.image}" is a host program, and ${problem}: remove that from the pod, or add the image again with ${flag}`
  if (command.some((arg, index) => argv[index] !== arg)) return rejection('cannot run another command', '--trust-pods')
  const [first = '', script = '-'] = command
  // `node inspect` is a debugger.
  const passesArgsOn = interpreters.test(first) && /^[^-+]/.test(script) && script !== 'inspect'
  if (argv.length > command.length && !allowArgs && !passesArgsOn) return rejection('takes no args', '--allow-args')
  const name = Object.keys(requested.env).find(
    name => restrictedVariables.test(name) && !harmlessVariables.test(name) && requested.env[name] !== env[name]
  )
  return name && rejection(`a pod may not set its ${name}`, `--env ${name}=VALUE, the same value`)
}

/** Removes the command, arguments and variables that a mock may not be given. The pod meant them for the real image. */
export function withOnlyPermitted<T extends RequestedContainer>(program: ProgramImage, requested: T): T {
  const isPermitted = (part: Partial<RequestedContainer>): boolean =>
    checkProgramPermissions(program, {
      image: requested.image,
      command: undefined,
      args: undefined,
      env: {},
      ...part
    }) === undefined
  const { command, args } = requested
  const argv = argvOfProgram(program, requested)
  const keepsArgv = program.command.every((arg, index) => argv[index] === arg) && isPermitted({ command, args })
  const env = Object.fromEntries(
    Object.entries(requested.env).filter(([name, value]) => isPermitted({ env: { [name]: value } }))
  )
  return { ...requested, env, ...(!keepsArgv && { command: undefined, args: undefined }) }
}
