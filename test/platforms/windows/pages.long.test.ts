// Runs the commands of the manual with Windows Node under Wine.

import t from 'tap'
import { runPages } from '../page-runner.js'
import { runInProject } from '../user-project.js'
import { unlessWine, windows } from './wine.js'

/** npm puts this before the program in every `.cmd` file that it installs. */
const shimPrefix = 'endLocal & goto #_undefined_# 2>NUL || title %COMSPEC% & '

t.test('the manual works with Windows Node behind a proxy', unlessWine, async t => {
  const probe = await runInProject(windows, 'wine cmd /c probe.cmd', {
    'probe.cmd': `@echo off\r\n${shimPrefix}echo reached\r\n`
  })
  const runsShims = probe.includes('reached')
  if (!runsShims) t.comment("Wine's cmd.exe stops at the goto in npm's launchers, so the test removes it")
  // Nothing listens on the proxy, so a request that goes there fails. npx is slow under Wine, so only the demo uses it.
  const setup = `${windows.setup}
    unset no_proxy NO_PROXY; export NODE_USE_ENV_PROXY=1 NODE_NO_WARNINGS=1 {HTTP,HTTPS}_PROXY=http://127.0.0.1:9
    modules=$PWD/node_modules
    npx() {
      ${runsShims ? '' : `sed -i 's/${shimPrefix}//' "$modules/.bin/kabuki.cmd"`}
      if [ "$2" = demo ]; then command npx "$@"; return; fi
      npm_lifecycle_script=kabuki node "$modules/kabuki/dist/bundle/launcher.js" "\${@:2}"
    }`
  await runPages(t, { ...windows, setup })
})
