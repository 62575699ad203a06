// Checks that each incident has all its parts, and runs two of them. incidents-all.long.test.ts runs the others.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { checkIncident, incidentFiles, incidents, problemsOf } from './incidents.js'

t.test('each incident has a source, a symptom, a question, a twin and a row in the index', async t => {
  const index = readFileSync('docs/lessons/incidents.md', 'utf8')
  t.equal(Object.keys(incidentFiles).length, 2 * incidents.length)
  for (const { name, link } of incidents) {
    const text = incidentFiles[name]
    t.match(text, /^# Reported by .*https:/ms, name)
    t.match(text, /^# Left out: /m, name)
    t.match(text, /name: ['"]symptom: /, name)
    t.match(incidentFiles[`${name}-fixed`], /name: ['"]outcome: /, name)
    t.match(text, /- why: .*\n( +namespace: .*\n)? +contains: /, name)
    t.equal(link?.split('&')[0], text.includes(`${name}.yaml --sim`) ? `#incident=${name}` : undefined, name)
    t.match(index, `examples/incidents/${name}.yaml`, name)
  }
})

for (const name of ['slow-store-disk', 'priority-cascade']) t.test(name, t => checkIncident(t, name))

t.test('the step `why` fails if the answer lacks a text, and has no verdict for an unknown object', async t => {
  const start =
    'cluster: { nodes: 0, stores: 1 }\nsteps:\n  - apply: [{ apiVersion: v1, kind: ConfigMap, metadata: { name: c } }]\n'
  t.match(await problemsOf(`${start}  - { why: cm/c, contains: [created, deleted] }`), [
    /ConfigMap\.\nThe answer lacks "deleted"\.$/
  ])
  t.match(await problemsOf(`${start}  - why: cm/other`), [/other/])
})
