// Tests that the function that crashed is found in the output of each language.

import t from 'tap'
import { findPanics, findUncaughtException } from '../../../../lib/testing/explore/analysis/crash-reports.js'

const goPanic = (...frames: string[]): string =>
  `panic: nil\n\ngoroutine 1 [running]:\n${frames.map(name => `${name}(0x1)\n\tfile.go:1\n`).join('')}`

for (const [title, log, expected] of [
  ['an unrecovered panic names the top frame', goPanic('main.heat', 'main.main'), ['main.heat']],
  [
    'a handler that panics again is skipped',
    goPanic('panic', 'k8s.io/runtime.HandleCrash', 'panic', 'runtime.panicmem', 'a.(*B).c'),
    ['a.(*B).c']
  ],
  ['each panic in a log is found', goPanic('main.heat') + goPanic('main.fan'), ['main.heat', 'main.fan']],
  ['a Rust panic names its file', "thread 'main' panicked at src/kiln.rs:4:5:", ['src/kiln.rs']]
])
  t.strictSame(
    findPanics(log).map(({ functionName }) => functionName),
    expected,
    title
  )

for (const [language, output] of Object.entries({
  Python:
    '  File "a.py", line 1, in main\n  File "a.py", line 2, in heat\n  File "/usr/lib/python3/json.py", line 3, in load\nKeyError: 1',
  Node: 'Error: no\n    at open (node:fs:1:1)\n    at heat (file:///a.mjs:1:1)\n    at main (file:///a.mjs:2:1)',
  Java: 'Exception in thread "main" java.lang.NullPointerException\n\tat heat(Kiln.java:1)'
}))
  t.equal(
    findUncaughtException(output)?.functionName,
    'heat',
    `an exception in ${language} names the operator's own function`
  )
