import { execFileSync } from 'node:child_process'
import t from 'tap'
import { withNpxPrefix } from '../../../bin/npx-prefix.js'

const npx = 'npx --no-install kabuki'

const runKabuki = (script: string, ...args: string[]): string =>
  execFileSync(process.execPath, ['dist/bundle/kabuki.js', ...args], {
    encoding: 'utf8',
    env: { ...process.env, npm_lifecycle_script: script }
  })

t.test('hints get the prefix if npm started kabuki', async t => {
  const started = 'node build/ensure-built.mjs && node dist/bundle/launcher.js up'
  for (const script of ['kabuki', '"kabuki"', "'kabuki'", 'kabuki up', started])
    t.equal(withNpxPrefix('`kabuki down`', script), `\`${npx} down\``, script)
  for (const script of ['', 'node test.js']) t.equal(withNpxPrefix('`kabuki down`', script), '`kabuki down`')
})

t.test('commands get the prefix once, and sentences about kabuki do not', async t => {
  for (const text of [
    'until `kabuki chaos resume`',
    'try:\n  kabuki status\n  kabuki down',
    'see it:   kabuki sim a.ts'
  ]) {
    const expected = text.replaceAll('kabuki', npx)
    t.equal(withNpxPrefix(text, 'kabuki'), expected)
    t.equal(withNpxPrefix(expected, 'kabuki'), expected)
  }
  for (const text of ['kabuki is up', '  kabuki runs no server', 'kabuki: kabuki has no stand-in', 'with kabuki up'])
    t.equal(withNpxPrefix(text, 'kabuki'), text)
})

t.test('every command in the help gets the prefix', async t => {
  const names = [...runKabuki('', '--help').matchAll(/^ {2}(?!kabuki )([a-z][a-z-]*) /gm)].map(([, name]) => name)
  t.ok(names.length > 20)
  for (const name of names) t.equal(withNpxPrefix(`kabuki ${name}`, 'kabuki'), `${npx} ${name}`)
})

t.test('a report gets the prefix, and a script does not', async t => {
  t.match(runKabuki("'kabuki'", 'run', 'examples/actors/lock.ts', '--for', '100ms'), `try next: ${npx} `)
  t.equal(runKabuki("'kabuki'", 'completion', 'zsh'), runKabuki('', 'completion', 'zsh'))
})
