import t from 'tap'
import {
  runWithInput,
  throwUnsupported
} from '../../../../lib/containers/pod-network/node/set-up-namespace-and-rules.js'
import { skipUnlessUnixShell } from '../../../support/prerequisites.js'

t.test('a timeout is not blamed on the kernel', { skip: skipUnlessUnixShell }, async t => {
  await t.rejects(
    runWithInput('exec sleep 60', '', 10).catch(throwUnsupported),
    /timed out after 0.01 s\nThe machine may be overloaded/
  )
  await t.rejects(runWithInput('echo unsupported >&2; false', '').catch(throwUnsupported), /unsupported\nIt needs nft/)
})
