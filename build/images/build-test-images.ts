// Builds real container images from Debian packages, for tests and benchmarks that have no internet access. Every image
// includes BusyBox.

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { kubernetesVersions } from '../../lib/kubernetes/feature-gates/index.js'
import { unpackDebianPackage } from '../debian-packages.js'

export interface TestImage {
  /** Uncompressed tar archives. */
  readonly layers: readonly Buffer[]
  readonly config: object
  /** The tags that the image has in addition to `1`. */
  readonly tags: readonly string[]
}

interface Recipe {
  readonly packages?: readonly string[]
  readonly tags?: readonly string[]
  /** A shell script that builds the top layer in an empty folder. `$FILES` is the folder of the first package. */
  readonly script: string
  readonly owner?: number
  readonly config: object
}

const nginxConf = `user nginx; pid /tmp/nginx.pid; events {}
http { server { listen 80; location / { return 200 "real $hostname sees $remote_addr\\n"; } } }`

/** As in the official image, root prepares the data folder, and the server runs as the user postgres. */
const postgresStart = `#!/bin/sh -e
if [ "$(id -u)" = 0 ]; then
  mkdir -p "$PGDATA"; chown postgres "$PGDATA"; chmod 700 "$PGDATA"
  exec start-stop-daemon -S -c postgres -p /none -x /bin/sh -- -e "$0"
fi
[ -e "$PGDATA/PG_VERSION" ] || { initdb --auth=trust --no-locale && echo host all all all trust >>"$PGDATA/pg_hba.conf"; }
exec postgres -c listen_addresses='*' -c unix_socket_directories=/tmp -c jit=off`

/**
 * Makes the kernel-wide settings read-only. A privileged container can write to /proc and /sys, and kube-proxy would
 * otherwise resize the host's conntrack table.
 */
const proxyStart = `#!/bin/sh -e
mount --bind /proc/sys /proc/sys; mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys; mount -o remount,bind,ro /sys
exec /opt/kube-proxy "$@"`

/** kubeadm's kube-proxy add-on pulls the tag that matches the cluster's version. */
const proxyTags = [
  ...Array.from({ length: 9 }, (_, patch) => `v1.34.${patch + 1}`),
  ...kubernetesVersions.map(version => `v${version}.0`)
]

const recipes = {
  busybox: { script: '', config: { Cmd: ['sh'] } },
  pause: { packages: ['catatonit'], script: '', config: { Entrypoint: ['catatonit', '-P'] } },
  nginx: {
    packages: ['nginx'],
    script: `mkdir -p etc/nginx var/lib/nginx var/log/nginx; cat >etc/nginx/nginx.conf <<'END'\n${nginxConf}\nEND
      ln -s /dev/stdout var/log/nginx/access.log; ln -s /dev/stderr var/log/nginx/error.log`,
    config: { Cmd: ['nginx', '-g', 'daemon off;'], StopSignal: 'SIGQUIT' }
  },
  // Upstream's kube-proxy binary from the PATH, with the tools for both iptables and nftables mode.
  'kube-proxy': {
    packages: ['iptables', 'nftables', 'netbase'],
    tags: proxyTags,
    script: `mkdir -p opt usr/local/bin; cp "$(command -v kube-proxy)" opt; cd usr/local/bin
      for name in iptables ip6tables; do for end in '' -save -restore; do ln -s /usr/sbin/xtables-nft-multi $name$end; done; done
      cat >kube-proxy <<'END'\n${proxyStart}\nEND\nchmod +x kube-proxy`,
    config: { Cmd: ['kube-proxy'] }
  },
  // The Node binary from the PATH. The image has no ld.so.cache, so its shared libraries also go to /usr/lib.
  node: {
    script: `mkdir -p opt usr/lib; cp "$(node -p process.execPath)" opt/node
      libraries=$(ldd opt/node | grep -o '/[^ ]*'); cp -L --parents -t . $libraries; cp -L -t usr/lib $libraries`,
    config: { Entrypoint: ['/opt/node'] }
  },
  redis: {
    packages: ['redis-tools'],
    script: 'mkdir -m 700 data; mkdir -p opt; ln -s /usr/bin/redis-check-rdb opt/redis-server',
    owner: 999,
    config: { Entrypoint: ['/opt/redis-server', '--protected-mode', 'no'], User: 'redis', WorkingDir: '/data' }
  },
  postgres: {
    packages: ['postgresql'],
    script: `mkdir -p usr/local; ln -s "$(cd "$FILES"; echo usr/lib/postgresql/*/bin | sed s,^,/,)" usr/local/bin
      cat >start <<'END'\n${postgresStart}\nEND\nchmod +x start`,
    config: {
      Cmd: ['/start'],
      StopSignal: 'SIGINT',
      Env: ['PGDATA=/var/lib/postgresql/data', 'PGHOST=/tmp', 'PGUSER=postgres']
    }
  }
} satisfies Record<string, Recipe>

export type ImageName = keyof typeof recipes

const users = { root: 0, nginx: 101, postgres: 998, redis: 999 }
const baseLayerScript = `mkdir -p bin etc root tmp; chmod 1777 tmp; cp "$(find "$FILES" -path '*bin/busybox')" bin
  for name in $(bin/busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
  ${Object.entries(users)
    .map(([name, id]) => `echo ${name}:x:${id}:${id}::/:/bin/sh >>etc/passwd; echo ${name}:x:${id}: >>etc/group`)
    .join('\n')}`

const isNeeded = (name: string): boolean => /^(lib(?!llvm|perl|pam-)|zlib|postgresql(-client)?-\d)/.test(name)
const excludeFlags = ['doc', 'man', 'locale', 'gconv', 'bitcode'].map(name => `--exclude=./usr/*/${name}`)

export function buildImage(name: ImageName, scratch: string): TestImage {
  const recipe: Recipe = recipes[name]
  const buildLayer = (script: string, files: string, owner = 0): Buffer => {
    const cwd = fs.mkdtempSync(path.join(scratch, 'layer-'))
    fs.chmodSync(cwd, 0o755)
    execFileSync('sh', ['-ec', script], { cwd, env: { ...process.env, FILES: files } })
    return tarOf(cwd, owner)
  }
  const layers = [buildLayer(baseLayerScript, unpackDebianPackage('busybox-static'))]
  const folders = recipe.packages?.map(packageName => unpackDebianPackage(packageName, isNeeded)) ?? []
  layers.push(...folders.map(folder => tarOf(folder, 0)))
  if (recipe.script !== '') layers.push(buildLayer(recipe.script, folders[0] ?? '', recipe.owner))
  const { Env = [], ...config } = recipe.config as { Env?: string[] }
  return {
    layers,
    tags: recipe.tags ?? [],
    config: { Env: ['PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin', ...Env], ...config }
  }
}

function tarOf(cwd: string, owner: number): Buffer {
  const args = [
    'c',
    '--sort=name',
    '--mtime=@0',
    '--numeric-owner',
    `--owner=${owner}`,
    `--group=${owner}`,
    ...excludeFlags
  ]
  return execFileSync('tar', [...args, ...fs.readdirSync(cwd).map(name => `./${name}`)], { cwd, maxBuffer: 1 << 30 })
}
