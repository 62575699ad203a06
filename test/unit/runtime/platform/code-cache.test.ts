import { chownSync, readdirSync, utimesSync } from 'node:fs'
import { Script } from 'node:vm'
import t from 'tap'
import { readCodeCache, saveCodeCache } from '../../../../lib/runtime/platform/code-cache.js'
import { skipUnlessRoot } from '../../../support/root.js'
import { testdir } from '../../../support/testdir.js'

const script = new Script('1')
function useNewFolder(t): string {
  t.intercept(process, 'env', { value: { ...process.env, XDG_CACHE_HOME: testdir(t) } })
  return `${t.testdirName}/kabuki/code`
}

t.test('the oldest code cache makes room for a new one', async t => {
  const folder = useNewFolder(t)
  for (let at = 0; at < 64; at++) saveCodeCache(`cache-${at}`, script, false)
  utimesSync(`${folder}/cache-7`, 1, 1)
  saveCodeCache('new', script, false)
  t.equal(readdirSync(folder).length, 64)
  t.equal(readCodeCache('cache-7'), undefined)
  t.equal(new Script('1', { cachedData: readCodeCache('new') }).cachedDataRejected, false)
})

t.test('root neither reads nor writes the code caches of another user', { skip: skipUnlessRoot }, async t => {
  const folder = useNewFolder(t)
  saveCodeCache('first', script, false)
  chownSync(folder, 65_534, 65_534)
  saveCodeCache('second', script, false)
  t.equal(readCodeCache('first'), undefined)
  t.strictSame(readdirSync(folder), ['first'])
})
