// Stand-ins for tutorial images that respond to every request with a greeting or an echo. Each is one row in `greetings`.

import type { HttpRequest } from '../../../io/http/index.js'
import { utf8Text } from '../../../runtime/std/index.js'
import type { Image, Process } from '../program.js'
import { answering, text } from './answers.js'
import { titleCase } from './whoami.js'

interface Greeting {
  readonly repositories: readonly string[]
  readonly port: number // The PORT environment variable overrides this.
  readonly requestCpuMs?: number
  say(process: Process, request: HttpRequest): string
}

const tagOf = (image: string): string => /:v?(\d+)(?:\.\d+)*$/.exec(image)?.[1] ?? '1'
const headersOf = ({ headers }: HttpRequest, separator: string, name: (header: string) => string): string =>
  Object.entries(headers)
    .map(([header, value]) => `${name(header)}${separator}${value}\n`)
    .join('')

const greetings: readonly Greeting[] = [
  {
    repositories: ['gcr.io/google-samples/hello-app', 'us-docker.pkg.dev/google-samples/containers/gke/hello-app'],
    port: 8080,
    say: ({ image, pod }) => `Hello, world!\nVersion: ${tagOf(image)}.0.0\nHostname: ${pod.hostname}\n`
  },
  {
    repositories: [
      'gcr.io/google-samples/kubernetes-bootcamp',
      'gcr.io/k8s-minikube/kubernetes-bootcamp',
      'docker.io/jocatalin/kubernetes-bootcamp'
    ],
    port: 8080,
    say: ({ image, pod }) => `Hello Kubernetes bootcamp! | Running on: ${pod.hostname} | v=${tagOf(image)}\n`
  },
  {
    repositories: ['docker.io/dgkanatsios/simpleapp'],
    port: 8080,
    say: ({ pod }) => `Hello world from ${pod.hostname} and version 2.0\n`
  },
  { repositories: ['gcr.io/google-samples/node-hello'], port: 8080, say: () => 'Hello Kubernetes!' },
  { repositories: ['registry.k8s.io/hpa-example'], port: 80, requestCpuMs: 20, say: () => 'OK!' },
  {
    repositories: ['docker.io/nginxdemos/hello'],
    port: 80,
    say: ({ pod, nowMs }, { path }) =>
      `Server address: ${pod.ip}:80\nServer name: ${pod.hostname}\nDate: ${Math.floor(nowMs / 1000)}\nURI: ${path}\n`
  },
  {
    repositories: ['docker.io/kicbase/echo-server', 'docker.io/jmalloc/echo-server'],
    port: 8080,
    say: ({ pod }, request) =>
      `Request served by ${pod.hostname}\n\n${request.method} ${request.path} HTTP/1.1\n\n${headersOf(request, ': ', titleCase)}\n${decoded(request)}`
  },
  {
    repositories: ['registry.k8s.io/echoserver', 'gcr.io/k8s-minikube/echoserver'],
    port: 8080,
    say: ({ pod }, request) =>
      [
        `\n\nHostname: ${pod.hostname}\n`,
        `Pod Information:\n\tnode name:\t${pod.node}\n\tpod name:\t${pod.name}\n\tpod namespace:\t${pod.namespace}\n\tpod IP:\t${pod.ip}\n`,
        `Request Information:\n\tclient_address=${request.remoteAddress}\n\tmethod=${request.method}\n\treal path=${request.path}\n`,
        `Request Headers:\n${headersOf(request, '=', header => `\t${header}`)}`,
        `Request Body:\n${decoded(request) || '\t-no body in request-'}\n`
      ].join('\n')
  }
]

const decoded = ({ body }: HttpRequest): string => utf8Text(body)

export const greetingImages: readonly Image[] = greetings.map(({ repositories, port, requestCpuMs, say }) => ({
  repositories,
  ...(requestCpuMs !== undefined && { requestCpuMs }),
  entrypoint: ['/server'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: {
    begin(process) {
      if (process.argv[0] !== '/server') {
        process.shell(process.argv)
        return {}
      }
      const at = Number(process.env.PORT ?? port)
      process.err(`Server listening on port ${at}`)
      return answering(process, at, request => {
        process.err(`${request.remoteAddress} "${request.method} ${request.path} HTTP/1.1"`)
        return text(200, say(process, request))
      })
    }
  }
}))
