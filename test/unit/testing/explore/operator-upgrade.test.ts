// Tests the checks that apply when a new version of an operator takes over from the old one.

import t from 'tap'
import {
  accountForFailedCalls,
  findAnomalies,
  learnReference,
  mergeIntoFindings
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

const pod = (image: string) => ({ spec: { containers: [{ name: 'main', image }] } })

function startScript(configMapName: string, image: string): RunScript {
  const script = new RunScript()
  script.step('start')
  script.step('create')
  script.user.put('Widget web')
  script.operator.put(`ConfigMap ${configMapName}`)
  script.operator.put('PersistentVolumeClaim web')
  script.operator.put('Pod web-0', pod(image))
  return script
}

const reference = learnReference([1, 2, 3].map(() => startScript('new', 'web:2').run()))

function keysAfter(configMapName: string, image: string, takeOver: (script: RunScript) => void): string[] {
  const script = startScript(configMapName, image)
  script.fire()
  script.restart()
  takeOver(script)
  return findAnomalies(reference, script.run({ kind: 'upgrade', step: 'create' })).map(({ key }) => key)
}

t.test(
  'an upgraded operator may replace objects and run commands, but an old object that it leaves behind is reported',
  async t => {
    const migrate = (script: RunScript) => {
      script.operator.put('ConfigMap new')
      script.exec('web-0', 'migrate')
    }
    t.strictSame(keysAfter('old', 'web:2', migrate), ['extra:configmap:default/old'])
    const cleanUp = (script: RunScript) => {
      migrate(script)
      script.operator.remove('ConfigMap old')
    }
    t.strictSame(keysAfter('old', 'web:2', cleanUp), [])
  }
)

t.test(
  'an upgrade that restarts a pod or recreates a volume claim is reported, even if the final state is correct',
  async t => {
    const restarted = ['restarted:pod:default/web-N']
    t.strictSame(
      keysAfter('new', 'web:2', ({ operator }) => operator.replace('Pod web-0')),
      restarted
    )
    t.strictSame(
      keysAfter('new', 'web:1', ({ operator }) => operator.put('Pod web-0', pod('web:2'))),
      restarted
    )
    t.strictSame(
      keysAfter('new', 'web:2', ({ operator }) => operator.replace('PersistentVolumeClaim web')),
      ['deleted:persistentvolumeclaim:default/web']
    )
  }
)

t.test('a shortened list of changed fields says how many it omits', async t => {
  const script = startScript('new', 'web:1')
  script.operator.put('Pod web-0', {
    spec: { containers: [{ name: 'main', image: 'web:1', tty: true, stdin: true, workingDir: '/' }] }
  })
  script.fire()
  script.restart()
  script.operator.put('Pod web-0', pod('web:2'))
  const anomalies = findAnomalies(reference, script.run({ kind: 'upgrade', step: 'create' }))
  t.match(
    JSON.stringify(anomalies.find(({ key }) => key === 'restarted:pod:default/web-N')),
    /changes in [^"]* and 1 more/
  )
})

t.test('a rollout that waits for a missing application is a note, but a leftover object is not', async t => {
  const verdictOf = (configMap: string, image: string, failedCalls: object[]) => {
    const calling = (script: RunScript): RunScript => {
      script.record({ failedCalls })
      return script
    }
    const expected = learnReference([1, 2, 3].map(() => calling(startScript('new', 'web:2')).run()))
    const [first, replay] = [1, 2].map(() => {
      const script = calling(startScript(configMap, image))
      script.fire()
      script.restart()
      return { ...script.run({ kind: 'upgrade', step: 'create' }), isPatient: true }
    })
    return accountForFailedCalls(expected, mergeIntoFindings(expected, [{ first, replays: [replay], controls: [] }])[0])
      .verdict
  }
  const calls = [{ target: 'pod web-0:80', reason: 'simulated' }]
  t.equal(verdictOf('new', 'web:1', calls), 'note')
  t.equal(verdictOf('new', 'web:1', []), 'finding')
  t.equal(verdictOf('old', 'web:2', calls), 'finding')
})

t.test('a request that is denied only during an upgrade is reported', async t => {
  const denied = { verb: 'delete', apiGroup: '', resource: 'secrets', subresource: '', namespace: '', name: '' }
  const migrate = (script: RunScript) => script.record({ requests: [{ ...denied, denied, changes: [] }] })
  t.strictSame(keysAfter('new', 'web:2', migrate), ['denied:delete:secrets'])
})
