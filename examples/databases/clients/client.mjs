// A long-lived client for a set in Redis. It reads one operation from each line, and prints its result.
import { once } from 'node:events'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'

async function readReply(lines) {
  const { value: line = '-the connection was closed' } = await lines.next()
  if (line[0] === '-') throw new Error(line)
  if (line[0] === '$') {
    const text = await readReply(lines)
    return text.length < Number(line.slice(1)) ? Promise.reject(new Error('the reply is incomplete')) : text
  }
  const items = []
  while (line[0] === '*' && items.length < Number(line.slice(1))) items.push(await readReply(lines))
  return line[0] === '*' ? items : line
}

let socket, lines
for await (const line of createInterface({ input: process.stdin })) {
  const op = { ...JSON.parse(line), type: 'fail' } // Without a connection, the operation has no effect.
  try {
    if (!socket?.writable) {
      socket = connect(process.env.PORT ?? 6379, process.env.HOST ?? 'redis')
      await once(socket, 'connect')
      lines = createInterface({ input: socket, crlfDelay: Infinity })[Symbol.asyncIterator]()
    }
    op.type = 'info' // From here on, it may have one.
    socket.write(op.f === 'add' ? `SADD values ${op.value}\r\n` : 'SMEMBERS values\r\n')
    const reply = await readReply(lines)
    console.log(JSON.stringify({ ...op, type: 'ok', value: op.value ?? reply }))
  } catch (error) {
    socket.destroy()
    console.log(JSON.stringify({ ...op, error: error.message }))
  }
}
socket?.destroy()
