// Tests that explore waits for an idle operator only if the operator can see the steps.

import t from 'tap'
import { cannotSeeSteps } from '../../../../lib/testing/explore/analysis/index.js'

/** Parses a request such as "watch sites.example.com shop". A trailing `!` means that it was denied. */
function entry(text: string) {
  const [verb, target, namespace = ''] = text.replace('!', '').split(' ')
  const [resource, ...group] = target.split('.')
  return { verb, resource, apiGroup: group.join('.'), namespace, denied: text.endsWith('!') ? {} : undefined }
}

t.test('the requests of an operator show whether it can see a custom resource in the default namespace', async t => {
  const rows: [name: string, asked: string[], isBlind: boolean][] = [
    ['the operator watches another namespace', ['watch sites.example.com shop'], true],
    ['the operator watches another kind', ['watch widgets.example.com', 'watch configmaps'], true],
    ['the operator lacks the permission', ['list sites.example.com!'], true],
    ['the operator watches all namespaces', ['watch sites.example.com'], false],
    ['the operator polls with lists', ['watch widgets.example.com', 'list sites.example.com default'], false],
    ['the operator polls one object', ['get sites.example.com default'], false],
    ['the operator falls back to one namespace', ['list sites.example.com!', 'watch sites.example.com default'], false],
    [
      'the operator is still starting',
      ['watch customresourcedefinitions.apiextensions.k8s.io', 'get configmaps default'],
      false
    ]
  ]
  for (const [name, requests, expected] of rows)
    t.equal(cannotSeeSteps(requests.map(entry), [entry('patch sites.example.com default')]), expected, name)
})
