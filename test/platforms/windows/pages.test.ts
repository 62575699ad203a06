// Runs the commands of the manual with Windows Node under Wine.

import t from 'tap'
import { runPages } from '../page-runner.js'
import { unlessWine, windows } from './wine.js'

// Nothing listens on this proxy, so a request that goes there fails.
const proxy = 'unset no_proxy NO_PROXY; export NODE_USE_ENV_PROXY=1 NODE_NO_WARNINGS=1 {HTTP,HTTPS}_PROXY=http://127.0.0.1:9'

t.test('the manual works with Windows Node behind a proxy', unlessWine, t =>
  runPages(t, { ...windows, setup: `${windows.setup}\n${proxy}` })
)
