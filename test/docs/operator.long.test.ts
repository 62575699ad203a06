// Runs the commands of docs/guides/test-an-operator.md, and compares their output with the guide.

import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { runGuide } from './guide-runner.js'

t.test('the commands in test-an-operator.md print what the guide shows', { skip: skipUnlessLong }, t =>
  runGuide(t, 'docs/guides/test-an-operator.md')
)
