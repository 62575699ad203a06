// Runs the commands of the manual with Windows Node under Wine.

import t from 'tap'
import { runPages } from '../page-runner.js'
import { unlessWine, windows } from './wine.js'

t.test('the manual works with Windows Node', unlessWine, t => runPages(t, windows))
