// Runs the commands of docs/guides/test-an-operator.md, and compares their output with the guide.

import t from 'tap'
import { runGuide } from './guide.js'

t.test('the commands print what the guide shows', { skip: process.env.KABUKI_LONG === '1' ? false : 'only in test:long' }, t =>
  runGuide(t, 'docs/guides/test-an-operator.md')
)
