// Runs the commands of the manual in the imitation of macOS.

import t from 'tap'
import { runPages } from '../page-runner.js'
import { macos, unlessImitation } from './imitation.js'

t.test('the manual works in the imitation of macOS', unlessImitation, t => runPages(t, macos))
