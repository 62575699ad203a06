// Connects a screen to a shell in a container, using the WebSocket protocol of `pods/exec`. Each message starts with
// its channel number.

import { describeShellExit, parseErrorMessage } from '../../views/index.js'
import type { ConsoleProps } from './pane.js'
import type { TerminalScreen } from './xterm-screen.js'

const channels = { stdin: 0, stdout: 1, error: 3, resize: 4 } as const
const protocols = ['v5.channel.k8s.io', 'v4.channel.k8s.io']
/**
 * Limits the input that waits to be sent. A program that never reads its input could otherwise grow the buffer forever
 * by querying the terminal.
 */
const unsentBytesMax = 1 << 20
const encoder = new TextEncoder()

/**
 * Opens a shell and returns a function that disconnects it. If the shell ends by itself, `onEnd` is called once with
 * the reason.
 */
export function openShell(
  target: ConsoleProps['target'],
  screen: TerminalScreen,
  onEnd: (text: string) => void
): () => void {
  const url = new URL(`terminal?${new URLSearchParams(target)}`, location.href)
  const socket = new WebSocket(url.href.replace(/^http/, 'ws'), protocols)
  socket.binaryType = 'arraybuffer'
  const queued: Uint8Array<ArrayBuffer>[] = []
  let isOpened = false
  let isClosedLocally = false
  let exitStatus = ''
  const send = (channel: number, bytes: Uint8Array): void => {
    const message = new Uint8Array(1 + bytes.length)
    message.set([channel])
    message.set(bytes, 1)
    if (socket.readyState === WebSocket.CONNECTING) queued.push(message)
    else if (socket.bufferedAmount > unsentBytesMax)
      screen.notify('The program is not reading its input, so some was dropped.')
    else if (socket.readyState === WebSocket.OPEN) socket.send(message)
  }
  screen.connect({
    typed: bytes => send(channels.stdin, bytes),
    resized: (Width, Height) => send(channels.resize, encoder.encode(JSON.stringify({ Width, Height })))
  })
  screen.notify('Waiting for the API server…')
  socket.onopen = () => {
    screen.notify('')
    isOpened = true
    for (const message of queued.splice(0)) socket.send(message)
  }
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
    const message = new Uint8Array(data)
    if (message[0] === channels.stdout) screen.write(message.subarray(1))
    else if (message[0] === channels.error) exitStatus = new TextDecoder().decode(message.subarray(1))
  }
  socket.onclose = async () => {
    const text =
      !isOpened && !isClosedLocally
        ? await fetchRejectionReason(url)
        : exitStatus
          ? describeShellExit(exitStatus, target)
          : 'The connection to the shell was lost.'
    if (isClosedLocally) return
    screen.connect(undefined)
    onEnd(text)
  }
  return () => {
    isClosedLocally = true
    socket.close()
  }
}

/**
 * Browsers do not reveal why a WebSocket was rejected. The same request without an upgrade returns the reason, and does
 * not start a shell.
 */
async function fetchRejectionReason(url: URL): Promise<string> {
  try {
    const response = await fetch(url)
    const reason = parseErrorMessage(await response.text()) || `the cluster rejected the request (${response.status})`
    return `Cannot open a shell: ${reason === 'Upgrade request required' ? 'the kubelet is not responding, or the container has exited' : reason}.`
  } catch {
    return 'Cannot open a shell: the cluster did not respond.'
  }
}
