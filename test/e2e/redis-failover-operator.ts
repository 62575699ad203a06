// An operator that creates two Redis pods and writes the endpoints of their Service. It fails over once, after 30 s.

const image = 'example/databases:1'
const script = `
import json, os, socket, ssl, time, urllib.request
account = '/var/run/secrets/kubernetes.io/serviceaccount/'
def api(method, path, body=None):
    headers = {'Authorization': 'Bearer ' + open(account + 'token').read(), 'Content-Type': 'application/json'}
    url = 'https://%s/api/v1/namespaces/default/%s' % (os.environ['KUBERNETES_SERVICE_HOST'], path)
    request = urllib.request.Request(url, body and json.dumps(body).encode(), headers, method=method)
    return json.load(urllib.request.urlopen(request, context=ssl.create_default_context(cafile=account + 'ca.crt')))
def redis(address, command):
    try:
        with socket.create_connection((address, 6379), 1) as server:
            server.sendall(command.encode() + b'\\r\\n')
            return server.recv(4096)
    except OSError:
        return b''
def start(number):
    owner = dict(apiVersion='v1', kind='ServiceAccount', name='operator', controller=True, uid=api('GET', 'serviceaccounts/operator')['metadata']['uid'])
    server = dict(name='redis', image='${image}', command='redis-server --protected-mode no --repl-diskless-sync-delay 0'.split())
    metadata = dict(generateName='db-', labels={'app': 'db'}, ownerReferences=[owner])
    name = api('POST', 'pods', dict(metadata=metadata, spec=dict(nodeName='worker-%d' % number, containers=[server])))['metadata']['name']
    while not ((address := api('GET', 'pods/' + name)['status'].get('podIP')) and redis(address, 'PING')): time.sleep(0.5)
    return address
def endpoints(address):
    return dict(metadata={'name': 'db'}, subsets=[dict(addresses=[{'ip': address}], ports=[{'port': 6379}])])
primary, replica = start(1), start(2)
redis(replica, 'REPLICAOF %s 6379' % primary)
api('POST', 'services', dict(metadata={'name': 'db'}, spec=dict(ports=[{'port': 6379}])))
api('POST', 'endpoints', endpoints(primary))
seen = time.time()
while time.time() < seen + 30:
    time.sleep(0.5)
    if redis(primary, 'PING'): seen = time.time()
redis(replica, 'REPLICAOF NO ONE')
api('PUT', 'endpoints/db', endpoints(replica))
time.sleep(3600)
`

const metadata = { name: 'operator' }

export const operatorManifests = {
  apiVersion: 'v1',
  kind: 'List',
  items: [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    {
      ...{ apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'RoleBinding', metadata },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
      subjects: [{ kind: 'ServiceAccount', ...metadata }]
    },
    {
      ...{ apiVersion: 'v1', kind: 'Pod', metadata },
      spec: {
        nodeName: 'worker-3',
        serviceAccountName: 'operator',
        containers: [{ name: 'main', image, command: ['python3', '-c', script] }]
      }
    }
  ]
}

export const operatorWorkload = {
  image,
  check: 'set',
  write: 'redis-cli -e -h db sadd values $VALUE',
  read: 'redis-cli -e -h db smembers values',
  settle: '2s'
}
