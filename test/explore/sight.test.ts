// Tests that explore waits for an idle operator only if the operator can see the steps.

import t from 'tap'
import { isBlind } from '../../lib/explore/analysis/index.js'

/** `watch sites.example.com shop`, and a `!` if it was denied. */
function entry(text: string) {
  const [verb, target, namespace = ''] = text.replace('!', '').split(' ')
  const [resource, ...group] = target.split('.')
  return { verb, resource, apiGroup: group.join('.'), namespace, denied: text.endsWith('!') ? {} : undefined }
}

t.test('who is blind to a Site in default', async t => {
  const rows: [name: string, asked: string[], isBlind: boolean][] = [
    ['it watches another namespace', ['watch sites.example.com shop'], true],
    ['it watches another kind', ['watch widgets.example.com', 'watch configmaps'], true],
    ['it lacks the right', ['list sites.example.com!'], true],
    ['it watches all namespaces', ['watch sites.example.com'], false],
    ['it polls', ['watch widgets.example.com', 'list sites.example.com default'], false],
    ['it polls one object', ['get sites.example.com default'], false],
    ['it falls back to one namespace', ['list sites.example.com!', 'watch sites.example.com default'], false],
    ['it is still starting', ['watch customresourcedefinitions.apiextensions.k8s.io', 'get configmaps default'], false]
  ]
  for (const [name, asked, expected] of rows) t.equal(isBlind(asked.map(entry), [entry('patch sites.example.com default')]), expected, name)
})
