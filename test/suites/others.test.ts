// Runs every test file that has neither a suite nor its own process, so that no file is left out.

import { runSuite } from './suite.js'

await runSuite([''], {
  without: ['containers/', 'io/', 'kubernetes/', 'dashboard/', 'checkers/', 'chaos/', 'explore/', 'sim-command/', 'runtime/', 'store/']
})
