// Checks that every scenario in test/unit/store/raft/scenarios produces its recorded output. Set `KABUKI_RECORD=1` to
// record the current output, and then review the diff.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import t from 'tap'
import { runScript } from './script-runner.js'

const directory = 'test/unit/store/raft/scenarios'
const isRecording = process.env.KABUKI_RECORD === '1'

for (const file of readdirSync(directory).filter(name => name.endsWith('.txt'))) {
  t.test(file, async t => {
    const path = `${directory}/${file}`
    const text = readFileSync(path, 'utf8')
    const actual = runScript(text)
    if (isRecording) writeFileSync(path, actual)
    t.equal(actual, isRecording ? actual : text)
  })
}

t.test('the script runner replaces recorded output with actual output, and rejects unknown commands', async t => {
  const script = 'new size=1\n\ncampaign a\n\nstatus\n----\na leader term 7\n'
  t.match(runScript(script), /status\n----\na leader term 1 /)
  t.equal(runScript(runScript(script)), runScript(script), 'running a script on its own output changes nothing')
  t.throws(() => runScript('sing\n'), /begins with|no command/)
})
