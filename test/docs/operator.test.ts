// Runs the commands of docs/guides/test-an-operator.md, and compares their output with the guide.

import t from 'tap'
import { unlessLong } from '../long.js'
import { runGuide } from './guide.js'

t.test('the commands in test-an-operator.md print what the guide shows', { skip: unlessLong }, t =>
  runGuide(t, 'docs/guides/test-an-operator.md')
)
