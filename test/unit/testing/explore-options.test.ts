// Tests that explore() rejects invalid options before a cluster starts.

import t from 'tap'
import { explore } from '../../../lib/testing/explore/runner/index.js'

const invalidOptions: [options: object, message: RegExp][] = [
  [{ plan: 'kill:*' }, /unknown option plan;/],
  [{ command: 'manager' }, /command must be the program and its arguments/],
  [{ ignore: 'Site' }, /ignore and plans must be arrays of strings/],
  [{ ignore: [''] }, /hides every difference/],
  [{ ignore: ['Site', '* *'] }, /hides every difference/],
  [{ resize: 'yes' }, /resize must be true or false/],
  [{ forMs: 0 }, /forMs and patienceMs must be numbers above 0/],
  [{ jobs: 65 }, /jobs must be a whole number from 1 to 64/]
]

t.test('`explore` rejects malformed options', async t => {
  for (const [options, message] of invalidOptions) {
    const { ok, text } = await explore({ command: ['manager'], steps: [], ...options })
    t.match({ ok, text: text.replace(/\s+/g, ' ') }, { ok: false, text: message }, JSON.stringify(options))
  }
})
