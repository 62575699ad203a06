// Tests what traces and reports leave out, and what they keep.

import t from 'tap'
import {
  formatTraceLine,
  hidePrivateText,
  markPrivate,
  needsRedaction,
  redactObject,
  revealPrivateText,
  summarizeMessage
} from '../../../../lib/runtime/trace/index.js'

const object = (kind: string, fields: object): any => ({ apiVersion: 'v1', kind, metadata: { name: 'a' }, ...fields })

t.test('an Event keeps the words of the kubelet, and loses what it quotes', async t => {
  const rows = [
    ['Unhealthy', 'Liveness probe failed: ', 'hush\nHTTP probe failed with statuscode: 500', ''],
    ['Unhealthy', '(combined from similar events): Readiness probe failed: ', 'hush', ''],
    ['Unhealthy', 'Startup probe failed: ', 'Get "http://10.0.0.1:80/?token=hush": EOF', ''],
    ['ProbeWarning', 'Readiness probe warning: ', 'Probe terminated redirects, Response body: hush', ''],
    ['Failed', 'Error: ', 'exec: "hush"', ': executable file not found in $PATH'],
    ['FailedPreStopHook', '', 'Exec lifecycle hook failed, message: "hush"', '']
  ]
  for (const [reason, before, quote, after] of rows)
    for (const field of ['message', 'note']) {
      const event = object('Event', { reason, [field]: before + quote + after })
      t.equal(redactObject(event)[field], `${before}(not shown)${after}`)
      t.ok(needsRedaction('Event', JSON.stringify(event)))
    }
  const own = [
    ['Unhealthy', 'Liveness probe failed: HTTP probe failed with statuscode: 500'],
    [
      'Unhealthy',
      'Readiness probe failed: Get "http://10.0.0.1:80/ready": dial tcp 10.0.0.1:80: connect: connection refused'
    ],
    ['Failed', 'Error: secret "db" not found'],
    ['Failed', 'Failed to pull image "web:2": not found'],
    ['Scheduled', 'Successfully assigned default/a to worker-1']
  ]
  for (const [reason, message] of own) t.equal(redactObject(object('Event', { reason, message })).message, message)
})

t.test('a pod loses its termination messages, and the start errors that can quote a Secret', async t => {
  const podWith = (state: object, container = {}) =>
    object('Pod', { spec: { containers: [container] }, status: { initContainerStatuses: [{ lastState: state }] } })
  const isHidden = (pod: any) =>
    needsRedaction('Pod', JSON.stringify(pod)) && !JSON.stringify(redactObject(pod)).includes('hush')
  const startError = { waiting: { reason: 'RunContainerError', message: 'hush' } }
  t.ok(isHidden(podWith({ terminated: { exitCode: 1, reason: 'Error', message: 'hush' } })))
  t.ok(isHidden(podWith(startError, { envFrom: [{ secretRef: { name: 'db' } }] })))
  t.notOk(isHidden(podWith(startError)))
})

t.test('a trace line has only the keys of a Secret, and leaves a ConfigMap with the same value intact', async t => {
  const lineOf = (traced: object) =>
    JSON.parse(formatTraceLine({ what: 'object', atUs: 0, revision: 1, key: 'k', object: traced as any })).object
  const fields = { metadata: { name: 'a', annotations: { applied: 'hush' } }, data: { message: 'hush' } }
  t.strictSame(lineOf(object('Secret', fields)), object('Secret', { data: { message: '(not shown)' } }))
  t.strictSame(lineOf(object('ConfigMap', fields)), object('ConfigMap', fields))
})

t.test('the summary of a message omits the fields that carry private text', async t => {
  t.equal(
    summarizeMessage({ code: 1, stderr: 'hush', data: { key: 'hush' } }),
    'code 1, stderr (not shown), data (not shown)'
  )
})

t.test('marked text stays hidden if its sentence is cut or split into lines', async t => {
  const sentence = `it logged ${markPrivate('hush\nhush \ufdd1hush')}, and exited`
  t.strictSame(hidePrivateText({ list: [sentence] }), { list: ['it logged (not shown), and exited'] })
  t.equal(revealPrivateText(sentence), 'it logged hush\nhush hush, and exited')
  t.notMatch(hidePrivateText([sentence.slice(0, 15), sentence.slice(11), ...sentence.split('\n')]).join(), 'hush')
})

t.test("a message keeps the API's options, and loses commands and other queries", async t => {
  const pod = '/api/v1/namespaces/default/pods/a'
  const watch = 'GET /api/v1/pods?watch=true&labelSelector=a,b&resourceVersion=7 (ties only)'
  const rows = [
    [
      `POST ${pod}/exec?command=echo&command=hush,hush&container=a&stdout=true by kubectl (17)`,
      `POST ${pod}/exec?container=a&stdout=true&… by kubectl (17)`
    ],
    ['method GET, path /exec/default/a/a?command=hu…, closed', 'method GET, path /exec/default/a/a?…, closed'],
    ['GET /run/default/a/a?cmd=hush', 'GET /run/default/a/a?…'],
    [`GET ${pod}/proxy/?hush&key=hush?limit=hush`, `GET ${pod}/proxy/?…`],
    ['url https://example.com/pods?token=hush', 'url https://example.com/pods?…'],
    [watch, watch],
    ['value "who?me"', 'value "who?me"']
  ]
  for (const [text, expected] of rows) {
    const message: any = { what: 'message', from: 'control-0/apiserver:http', to: 'control-0/apiserver', text }
    t.equal(JSON.parse(formatTraceLine(message)).text, expected)
  }
  t.equal(summarizeMessage({ probe: { command: ['hush'] } }), 'probe command (not shown)')
})
