// Runs `checks.mjs` with Windows Node under Wine, and watches from Linux which processes remain.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { installCommand, runInProject } from '../user-project.js'
import { unlessWine, windows } from './wine.js'

const prelude = `exec 2>&1
  ${installCommand}
  # Node renames its main thread, so only the command line shows the program.
  nodes() { pgrep "$@" -f '^[^ ]*node[.]exe'; }
  eventually() { for second in $(seq 180); do eval "$1" && return; sleep 1; done; }
  remaining() { eventually '! nodes >/dev/null'; echo "remaining: $(nodes -c)"; }`

t.test('programs, pods and sockets work with Windows Node', unlessWine, async t => {
  const checks = readFileSync('test/platforms/windows/checks.mjs', 'utf8')
  const output = await runInProject(windows, `${prelude}; node --test-reporter=tap checks.mjs; remaining`, {
    'checks.mjs': checks
  })
  const results = [...output.matchAll(/^(ok|not ok) \d+ - (.*?)(?: # SKIP (.*))?\n((?: .*\n)*)/gm)]
  for (const [, result, title, skip, details] of results)
    t.equal(result, 'ok', title, { skip: skip && `this host cannot check it: ${skip}`, details })
  t.equal(results.length, checks.match(/^test\(/gm)?.length, 'every check was run', { output })
  t.match(output, /^remaining: 0$/m)
})

t.test('neither Ctrl-C nor a kill leaves a process behind, and the cluster starts again', unlessWine, async t => {
  // Wine turns SIGINT into the console's Ctrl-C event.
  const script = `${prelude}
    kabuki='node node_modules/kabuki/dist/bundle/launcher.js'
    export KUBECONFIG=$PWD/.kabuki/kubeconfig
    for signal in KILL INT; do
      rm -f up.log started
      $kabuki up --nodes 1 >up.log &
      eventually 'grep -qs KUBECONFIG up.log'
      $kabuki image add tool:1 -- ./tool
      kubectl get pod tool || kubectl run tool --image=tool:1
      eventually 'test -f started && echo "the program runs"'
      kill -$signal $(nodes -o)
      wait $!
      echo "$signal: $?"
      remaining
    done
    cat up.log; ls .kabuki`
  const output = await runInProject(windows, script, {
    'tool.cmd': '@node tool.cjs\r\n',
    'tool.cjs': "require('fs').writeFileSync('started', ''); setInterval(Date, 1000)"
  })
  const expected = ['KILL: 137', 'INT: 0'].flatMap(exit => ['the program runs', exit, 'remaining: 0'])
  t.strictSame(output.match(/^(the program runs|(KILL|INT|remaining): \d+)$/gm), expected, 'all processes end', {
    output
  })
  t.match(output, /\$env:KUBECONFIG = 'Z:\\/)
  t.notMatch(output, /control\.sock/)
})
