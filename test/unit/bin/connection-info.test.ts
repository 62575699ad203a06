// Tests what `kabuki up` says about the store's etcd endpoints.

import { resolve } from 'node:path'
import t from 'tap'
import { etcdAccessOf } from '../../../bin/commands/up/connection-info.js'

t.test('the endpoints are listed if there are any, with the client’s files if they use TLS', async t => {
  t.strictSame(etcdAccessOf([], 'data'), {})
  t.strictSame(etcdAccessOf(['http://a:1', 'http://b:2'], 'data'), { etcd: { endpoints: 'http://a:1,http://b:2' } })
  t.strictSame(etcdAccessOf(['https://a:1'], 'data').etcd, {
    endpoints: 'https://a:1',
    cacert: resolve('data/pki/ca.crt'),
    cert: resolve('data/pki/admin.crt'),
    key: resolve('data/pki/admin.key')
  })
})
