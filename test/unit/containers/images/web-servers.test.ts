// Tests the responses of the nginx and httpd stand-ins under different configurations.

import t from 'tap'
import type { ShellFiles } from '../../../../lib/containers/shell/index.js'
import { runProgram } from './program-harness.js'

t.test('nginx and httpd serve a welcome page, log requests and exit on SIGTERM', async t => {
  for (const [image, name] of [
    ['docker.io/library/nginx:1.27', 'nginx'],
    ['docker.io/library/httpd:2', 'httpd']
  ] as const) {
    const { recorded, running, get } = runProgram(image)
    t.strictSame(recorded.ports, [80])
    t.match(get('/'), new RegExp(`^200 [^]*Welcome to ${name}![^]*${image}[^]*ns/web-1[^]*worker-1[^]*127.9.2.2`))
    t.match(get('/x?y'), /^404 /)
    t.equal(
      recorded.out.at(-1)?.startsWith('127.9.2.1 - - [15/Jan/2027:08:00:00 +0000] "GET /x?y HTTP/1.1" 404 '),
      true
    )
    running.signal?.('SIGTERM')
    t.strictSame(recorded.exits, [0])
  }
  t.strictSame(runProgram('docker.io/library/nginx:1', ['sh', '-c', 'true']).recorded.shell, ['sh', '-c', 'true'])
})

const site = (text: string, more: ShellFiles = {}): ShellFiles => ({
  '/etc/nginx/conf.d/default.conf': text,
  '/srv/index.html': 'home',
  '/srv/a/index.html': 'a',
  '/srv/a/data.json': '{}',
  '/srv/lost.html': 'lost',
  '/srv/style.css': 'css',
  ...more
})

// Each case is a configuration, and the expected response for each request path.
const sites: [conf: string, answers: Record<string, string | [string, object]>][] = [
  [
    'server { listen 80; root /srv; error_page 404 /lost.html; }',
    {
      '/': '200 home',
      '/a/': '200 a',
      '/a': '301 ',
      '/a/../style.css': '200 css',
      '/none': '404 lost',
      '/../x': '400 ',
      '/lost.html': '200 lost'
    }
  ],
  [
    `server { root /srv; location / { try_files $uri $uri/ /index.html; } location = /x { return 200 "$host$uri?$args"; }
      location ^~ /a/ { return 403; } location ~* \\.(css|js)$ { return 418 'a pattern'; } location /old { return 301 /new; } }`,
    {
      '/deep/link': '200 home',
      '/x?b=1': '200 web/x?b=1',
      '/a/data.json': '403 ',
      '/STYLE.CSS': '418 a pattern',
      '/old/1': '301 '
    }
  ],
  [
    `server { listen 80 default_server; return 200 first; } server { listen 80; server_name other *.example.com; return 200 named; }
     server { listen 8080; return 200 port; }`,
    {
      '/1': '200 first',
      '/2': ['200 named', { headers: { host: 'other:8000' } }],
      '/3': ['200 named', { headers: { host: 'a.example.com' } }],
      '/4': ['200 port', { localPort: 8080 }]
    }
  ],
  [
    `upstream back { server hello:8080; server hello:8081; }
     server { location / { proxy_pass http://back; } location /api/ { proxy_pass http://hello/v1/; proxy_set_header Host $host; }
       location /down { error_page 502 = @away; proxy_pass http://down; } location @away { return 200 fallback; } }`,
    {
      '/down/x': '200 fallback',
      '/p': '200 back at hello:8081/p',
      '/q': '200 back at hello:8080/q',
      '/api/x?y': '200 web at hello:80/v1/x?y'
    }
  ],
  [
    `map $http_upgrade $wants { default no; '' none; ~*^web yes; }
     server { rewrite ^/shop/(.*)$ /a/$1; rewrite ^/gone /new? permanent; root /srv; set $greeting "hi $host";
       location /say { return 200 "$greeting $wants $request_uri"; }
       location /app/ { rewrite ^/app/(.*)$ /v2/$1 break; proxy_pass http://hello; }
       location /pages/ { rewrite ^/pages/(\\w+)$ /$1.css last; }
       location /private { deny all; } location /ours { allow 127.9.0.0/16; deny all; return 200 in; } location /theirs { deny 127.9.2.0/24; }
       location /state { stub_status; } }`,
    {
      '/shop/data.json': '200 {}',
      '/gone?x=1': '301 ',
      '/say?x': '200 hi web none /say?x',
      '/say': ['200 hi web yes /say', { headers: { host: 'web', upgrade: 'WebSocket' } }],
      '/app/one?q=1': '200 hello at hello:80/v2/one?q=1',
      '/pages/style': '200 css',
      '/private': '403 ',
      '/theirs': '403 ',
      '/state': '200 Active connections: 1 '
    }
  ],
  [
    'server { location /files/ { alias /srv/; } location / { root /srv; index none.html; } }',
    { '/files/style.css': '200 css', '/': '403 ' }
  ],
  [
    'server { chunked_transfer_encoding on; location / { satisfy any; auth_basic off; return 200 in; } }',
    { '/': '200 in' }
  ]
]

t.test('nginx routes and responds to requests according to its configuration', async t => {
  for (const [conf, responses] of sites) {
    const { get } = runProgram('docker.io/library/nginx:1.27', undefined, undefined, site(conf))
    for (const [path, expected] of Object.entries(responses)) {
      const [text, request] = typeof expected === 'string' ? [expected, {}] : expected
      const response = get(path, request)
      t.ok(response.startsWith(text), `${path} should return ${text} with ${conf}, and returned ${response}`)
    }
  }
  const headers =
    'server { server_tokens off; root /srv; expires 1h; add_header X-One 1; location /a { add_header X-Two $host always; } charset utf-8; }'
  const { responseTo, recorded } = runProgram('docker.io/library/nginx:1.27', undefined, undefined, site(headers))
  const cacheHeaders = { expires: 'Fri, 15 Jan 2027 09:00:00 GMT', 'cache-control': 'max-age=3600' }
  t.hasStrict(responseTo('/'), {
    contentType: 'text/html; charset=utf-8',
    headers: { 'x-one': '1', server: 'nginx', ...cacheHeaders }
  })
  t.hasStrict(responseTo('/a/none'), { status: 404, headers: { 'x-two': 'web', 'x-one': undefined } })
  t.hasStrict(responseTo('/a'), { status: 301, headers: { location: 'http://web/a/' } })
  t.match(recorded.out.at(-1), '"GET /a HTTP/1.1" 301 ')
})

t.test('nginx rejects an invalid or unsupported configuration at startup', async t => {
  const cases: Record<string, string> = {
    'server { lisen 80; }': 'unknown directive "lisen" in /etc/nginx/conf.d/default.conf:1',
    'server {\n  location / {\n    fastcgi_pass x;\n  } }':
      'unknown directive "fastcgi_pass" in /etc/nginx/conf.d/default.conf:3',
    'server { listen 443 ssl; }':
      'no "ssl_certificate" is defined for the "listen ... ssl" directive in /etc/nginx/conf.d/default.conf:1',
    'server { listen 443 ssl; ssl_certificate /c; ssl_certificate_key /k; }': 'cannot load certificate "/c"',
    'server { rewrite ( /x; }': 'the regular expression "(" cannot be read in',
    'server { deny 1.2.3; }': 'invalid parameter "1.2.3" in',
    'server { listen 80 }': 'unexpected "}" in',
    'server { listen 80;': 'unexpected end of file, expecting "}" in',
    'server { location / { auth_basic "staff"; } }': "kabuki's stand-in for nginx does not support passwords",
    'listen 80;': '"listen" directive is not allowed here in',
    'server { return 200 $nothing; }': 'unknown "nothing" variable in',
    'server { location / { proxy_pass http://absent; } }':
      'host not found in upstream "absent" in /etc/nginx/conf.d/default.conf:1',
    'include /etc/none.conf;': 'open() "/etc/none.conf" failed (2: No such file or directory)'
  }
  for (const [conf, expected] of Object.entries(cases)) {
    const { recorded } = runProgram('docker.io/library/nginx:1.27', undefined, undefined, site(conf))
    t.ok(
      recorded.out.at(-1)?.startsWith(`nginx: [emerg] ${expected}`),
      `the error should be ${expected}, and was ${recorded.out.at(-1)}`
    )
    t.strictSame([recorded.exits, recorded.ports], [[1], []])
  }
  const customMain = runProgram('docker.io/library/nginx:1', undefined, undefined, {
    '/etc/nginx/nginx.conf': 'events {} http { server { return 200 own; } }'
  })
  t.equal(customMain.get('/'), '200 own')
  t.equal(
    runProgram('docker.io/library/nginx:1', ['nginx']).running.isDaemon,
    true,
    'nginx detaches unless "daemon off" is set'
  )
  t.match(runProgram('docker.io/library/nginx:1', ['nginx', '-t']).recorded, {
    out: [/test is successful/],
    exits: [0]
  })
})

t.test('nginx serves HTTPS and redirects HTTP to it', async t => {
  const conf = `server { listen 80; return 301 https://$host$request_uri; }
    server { listen 443 ssl; http2 on; ssl_certificate /tls/tls.crt; ssl_certificate_key /tls/tls.key; location / { return 200 "$scheme"; } }`
  const { get, responseTo, recorded } = runProgram(
    'docker.io/library/nginx:1',
    undefined,
    undefined,
    site(conf, { '/tls/tls.crt': 'c', '/tls/tls.key': 'k' })
  )
  t.strictSame(recorded.ports, [80, 443])
  t.hasStrict(responseTo('/x?y'), { status: 301, headers: { location: 'https://web/x?y' } })
  t.equal(get('/', { localPort: 443 }), '200 https')
})

t.test('httpd serves its document root', async t => {
  const root = '/usr/local/apache2/htdocs'
  const mounted = { [`${root}/index.html`]: 'mine', [`${root}/a/b.txt`]: 'b' }
  const { get } = runProgram('docker.io/library/httpd:2', undefined, undefined, mounted)
  t.strictSame(
    [get('/'), get('/a/b.txt'), get('/a').slice(0, 3), get('/none').slice(0, 3)],
    ['200 mine', '200 b', '301', '404']
  )
  t.match(get('/a/'), /^200 (.|\n)*Index of \/a(.|\n)*b.txt/)
  const rejected = runProgram('docker.io/library/httpd:2', undefined, undefined, {
    '/usr/local/apache2/conf/httpd.conf': 'Listen 81'
  })
  t.strictSame(rejected.recorded.exits, [1])
})
