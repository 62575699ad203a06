// Stand-ins for tutorial images that respond to every request with a greeting or an echo. Each is one row in
// `greetings`.

import type { HttpRequest } from '../../../io/http/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { Image, ProgramContext } from '../stand-in-program-interface.js'
import { serveHttp, textResponse } from './http-server.js'
import { titleCase } from './whoami.js'

interface Greeting {
  readonly repositories: readonly string[]
  readonly port: number // The PORT environment variable overrides this.
  render(process: ProgramContext, request: HttpRequest): string
}

const majorVersionOf = (image: string): string => /:v?(\d+)(?:\.\d+)*$/.exec(image)?.[1] ?? '1'
const formatHeaders = ({ headers }: HttpRequest, separator: string, name: (header: string) => string): string =>
  Object.entries(headers)
    .map(([header, value]) => `${name(header)}${separator}${value}\n`)
    .join('')

const greetings: readonly Greeting[] = [
  {
    repositories: ['gcr.io/google-samples/hello-app', 'us-docker.pkg.dev/google-samples/containers/gke/hello-app'],
    port: 8080,
    render: ({ image, pod }) => `Hello, world!\nVersion: ${majorVersionOf(image)}.0.0\nHostname: ${pod.hostname}\n`
  },
  {
    repositories: [
      'gcr.io/google-samples/kubernetes-bootcamp',
      'gcr.io/k8s-minikube/kubernetes-bootcamp',
      'docker.io/jocatalin/kubernetes-bootcamp'
    ],
    port: 8080,
    render: ({ image, pod }) =>
      `Hello Kubernetes bootcamp! | Running on: ${pod.hostname} | v=${majorVersionOf(image)}\n`
  },
  {
    repositories: ['docker.io/dgkanatsios/simpleapp'],
    port: 8080,
    render: ({ pod }) => `Hello world from ${pod.hostname} and version 2.0\n`
  },
  { repositories: ['gcr.io/google-samples/node-hello'], port: 8080, render: () => 'Hello Kubernetes!' },
  { repositories: ['registry.k8s.io/hpa-example'], port: 80, render: () => 'OK!' },
  {
    repositories: ['docker.io/nginxdemos/hello'],
    port: 80,
    render: ({ pod, nowMs }, { path }) =>
      `Server address: ${pod.ip}:80\nServer name: ${pod.hostname}\nDate: ${Math.floor(nowMs / 1000)}\nURI: ${path}\n`
  },
  {
    repositories: ['docker.io/kicbase/echo-server', 'docker.io/jmalloc/echo-server'],
    port: 8080,
    render: ({ pod }, request) =>
      `Request served by ${pod.hostname}\n\n${request.method} ${request.path} HTTP/1.1\n\n${formatHeaders(request, ': ', titleCase)}\n${bodyText(request)}`
  },
  {
    repositories: ['registry.k8s.io/echoserver', 'gcr.io/k8s-minikube/echoserver'],
    port: 8080,
    render: ({ pod }, request) =>
      [
        `\n\nHostname: ${pod.hostname}\n`,
        `Pod Information:\n\tnode name:\t${pod.node}\n\tpod name:\t${pod.name}\n\tpod namespace:\t${pod.namespace}\n\tpod IP:\t${pod.ip}\n`,
        `Request Information:\n\tclient_address=${request.remoteAddress}\n\tmethod=${request.method}\n\treal path=${request.path}\n`,
        `Request Headers:\n${formatHeaders(request, '=', header => `\t${header}`)}`,
        `Request Body:\n${bodyText(request) || '\t-no body in request-'}\n`
      ].join('\n')
  }
]

const bodyText = ({ body }: HttpRequest): string => decodeUtf8(body)

export const greetingImages: readonly Image[] = greetings.map(({ repositories, port, render }) => ({
  repositories,
  entrypoint: ['/server'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: {
    start(process) {
      if (process.argv[0] !== '/server') {
        process.shell(process.argv)
        return {}
      }
      const listenPort = Number(process.env.PORT ?? port)
      process.err(`Server listening on port ${listenPort}`)
      return serveHttp(process, listenPort, request => {
        process.err(`${request.remoteAddress} "${request.method} ${request.path} HTTP/1.1"`)
        return textResponse(200, render(process, request))
      })
    }
  }
}))
