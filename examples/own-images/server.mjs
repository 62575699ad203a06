// kabuki image add node-app:1 -- node server.mjs
import { createServer } from 'node:http'

const { HOST, HOSTNAME, PORT } = process.env
const server = createServer((_request, response) => response.end(`Node on ${HOSTNAME}\n`))
server.listen(PORT, HOST, () => console.log(`listening on ${PORT}`))
process.on('SIGTERM', () => server.close())
