// An ordinary Node server also works as an image: kabuki up --image example.com/plain=./plain.mjs
import { createServer } from 'node:http'

createServer((_request, response) => response.end(`a module on ${process.env.HOSTNAME}\n`)).listen(8080, () =>
  console.log('serving')
)
