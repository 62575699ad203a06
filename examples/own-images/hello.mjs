// kabuki up --image example.com/hello=./hello.mjs
export default async ({ env, pod, http, log, signal }) => {
  await http(8080, () => new Response(`${env.GREETING} from ${pod.name}\n`))
  log('serving')
  await new Promise(resolve => signal.addEventListener('abort', resolve))
}
