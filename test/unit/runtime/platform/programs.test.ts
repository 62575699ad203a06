import t from 'tap'
import {
  commandLineOf,
  commandWithVariable,
  detectShell,
  needsLinuxMessage,
  programCandidates,
  programEnvironment,
  quoteForShell,
  setVariableCommand
} from '../../../../lib/runtime/platform/index.js'

t.test('Windows finds programs by the extensions that can be started, and not in the working directory', async t => {
  const find = (name: string) =>
    programCandidates(name, { PATH: 'C:\\a;;"C:\\b c"', PATHEXT: '.EXE;.JS;.CMD' }, 'D:\\work', 'win32')
  t.strictSame(find('npm'), ['C:\\a\\npm.exe', 'C:\\a\\npm.cmd', 'C:\\b c\\npm.exe', 'C:\\b c\\npm.cmd'])
  for (const name of ['./bin/manager', 'bin\\manager.exe']) t.equal(find(name)[0], 'D:\\work\\bin\\manager.exe')
  t.strictSame(programCandidates('a\\b', { PATH: '/bin:' }, '/work', 'linux'), ['/bin/a\\b', '/work/a\\b'])
})

t.test('the arguments of a batch file cannot run commands or read variables', async t => {
  for (const [arg, quoted] of [
    ['plain', 'plain'],
    ['', '""'],
    ['a&b', '"a&b"'],
    ['"&b', '"""&b"'],
    ['a b\\', '"a b\\\\"'],
    ['%A%', '"%%cd:~,%A%%cd:~,%"']
  ])
    t.equal(commandLineOf(['C:\\x.CMD', arg], 'win32').args.at(-1), `"C:\\x.CMD ${quoted}"`)
  t.throws(() => commandLineOf(['x.bat', 'a\nb'], 'win32'), /line breaks/)
  t.strictSame(commandLineOf(['x.cmd', 'a&b'], 'linux'), { file: 'x.cmd', args: ['a&b'] })
})

t.test('a program bypasses a proxy for loopback addresses, and Windows gets one spelling of each variable', async t => {
  const env = programEnvironment({ https_proxy: 'http://proxy.invalid', NO_PROXY: '.corp' }, 'linux')
  for (const hosts of [env.no_proxy, env.NO_PROXY]) t.match(hosts, /^\.corp,localhost,127\.0\.0\.1,127\.0\.0\.0\/8/)
  t.equal(programEnvironment({ HTTP_PROXY: 'http://proxy.invalid', no_proxy: '*' }, 'linux').no_proxy, '*')
  t.strictSame(programEnvironment({ PATH: 'a', Path: 'b' }, 'linux'), { PATH: 'a', Path: 'b' })
  t.strictSame(programEnvironment({ PATH: 'a', Path: 'b' }, 'win32'), { Path: 'b' })
})

t.test("hints use the user's shell and system", async t => {
  const system = 'C:\\Program Files\\WindowsPowerShell\\Modules;C:\\Windows\\system32\\WindowsPowerShell\\v1.0\\Modules'
  const [powerShell, posix] = ["$env:K = 'it''s'", "export K='it'\"'\"'s'"]
  for (const [platform, env, hint] of [
    ['win32', {}, powerShell],
    ['win32', { PROMPT: '$P$G', PSModulePath: `C:\\Users\\a\\Documents\\PowerShell\\Modules;${system}` }, powerShell],
    ['win32', { PROMPT: '$P$G', PSModulePath: system }, 'set "K=it\'s"'],
    ['win32', { PROMPT: '$P$G', MSYSTEM: 'MINGW64' }, posix],
    ['darwin', { SHELL: '/bin/zsh' }, posix]
  ] as const)
    t.equal(setVariableCommand('K', "it's", detectShell(env, platform)), hint)
  t.strictSame(
    ['C:\\a', '#a&b'].map(text => quoteForShell(text, 'cmd')),
    ['C:\\a', '"#a&b"']
  )
  t.equal(commandWithVariable('A', '3', 'run', 'powershell'), "$env:A = '3'; run")
  t.match(needsLinuxMessage('runc', 'win32'), /WSL 2/)
  t.match(needsLinuxMessage('runc', 'darwin'), /virtual machine/)
})
