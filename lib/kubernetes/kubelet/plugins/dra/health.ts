// Tracks the device health that DRA drivers report through the DRAResourceHealth service.
//
// A report is valid until its timeout expires or its stream ends. After that, the device's health is unknown.

import type { LocalGrpcProtocol } from '../../../../io/local-grpc/index.js'
import { type Flow, type FlowHandle, open, type Ref, sleep } from '../../../../runtime/actor/index.js'
import type { ClientContext } from '../../../client/index.js'
import type { Gates } from '../../../feature-gates/index.js'
import { byteLength } from '../../../object/index.js'
import { driverCodec, type HealthReport } from './messages.js'

export interface DriverHealthOptions {
  readonly ctx: ClientContext
  readonly local: Ref<LocalGrpcProtocol>
  readonly gates: Gates
  readonly onHealthChange: () => void
}

interface Health {
  readonly health: string
  readonly message?: string
}

/** The latest health reports, keyed by `pool/device`. */
type Reports = Map<string, { readonly state: Health; readonly untilMs: number }>

const services = ['v1.DRAResourceHealth', 'v1alpha1.DRAResourceHealth']
const healthNames = ['Unknown', 'Healthy', 'Unhealthy']
const defaultTimeoutSeconds = 30
const retryMs = 5_000
const expiryPollMs = 1_000
const devicesMax = 10_000 // This limit applies to each driver.
const messageBytesMax = 1024

export class DriverHealth {
  readonly #options: DriverHealthOptions
  readonly #drivers = new Map<string, { readonly reports: Reports; readonly run: FlowHandle }>()

  constructor(options: DriverHealthOptions) {
    this.#options = options
  }

  healthOf(driver: string, pool: string, device: string): Health {
    return this.#drivers.get(driver)?.reports.get(`${pool}/${device}`)?.state ?? { health: 'Unknown' }
  }

  /** Starts watching a driver's health reports. `offered` lists the services that the driver registered with. */
  watch(driver: string, socket: string, offered: readonly string[]): void {
    const { ctx, gates } = this.#options
    this.forget(driver)
    const service = gates.has('DRAAdvertisedHealthService')
      ? services.find(name => offered.includes(name))
      : services.at(-1)
    if (service === undefined || !gates.has('ResourceHealthStatus')) return
    const reports: Reports = new Map()
    this.#drivers.set(driver, { reports, run: ctx.run(this.#watch(socket, `/${service}/NodeWatchResources`, reports)) })
  }

  forget(driver: string): void {
    this.#drivers.get(driver)?.run.cancel()
    if (this.#drivers.delete(driver)) this.#options.onHealthChange()
  }

  *#watch(socket: string, method: string, reports: Reports): Flow<void> {
    const { ctx, local } = this.#options
    for (; ; yield* sleep('monotonic', retryMs)) {
      const opened = yield* open(local, retryMs, 'follow', { socket, method, message: new Uint8Array() })
      if (!opened.ok) continue
      const expiry = ctx.run(this.#expire(reports))
      try {
        for (;;) {
          const batch = yield* opened.value.next()
          if (batch.kind === 'end' || batch.kind === 'failed') break
          if (batch.kind === 'items')
            for (const item of batch.items) this.#record(reports, driverCodec.decode('HealthReport', item))
        }
      } catch (error) {
        ctx.log('health report is unreadable', { socket, why: String(error) })
      } finally {
        expiry.cancel()
        opened.value.close()
      }
      this.#dropExpired(reports, Infinity)
    }
  }

  #record(reports: Reports, { devices }: HealthReport): void {
    const { ctx, gates, onHealthChange } = this.#options
    let isChanged = false
    for (const { device, health, timeoutSeconds, message } of devices) {
      const key = `${device?.poolName}/${device?.deviceName}`
      const old = reports.get(key)?.state
      if (old === undefined && reports.size >= devicesMax) continue
      const state: Health = {
        health: healthNames[health] ?? 'Unknown',
        ...(message && gates.has('ResourceHealthStatusMessage') && { message: truncate(message) })
      }
      reports.set(key, {
        state,
        untilMs: ctx.realMs + (timeoutSeconds > 0 ? timeoutSeconds : defaultTimeoutSeconds) * 1000
      })
      isChanged ||= old?.health !== state.health || old.message !== state.message
    }
    if (isChanged) onHealthChange()
  }

  *#expire(reports: Reports): Flow<void> {
    for (; ; yield* sleep('monotonic', expiryPollMs)) this.#dropExpired(reports, this.#options.ctx.realMs)
  }

  #dropExpired(reports: Reports, nowMs: number): void {
    const before = reports.size
    for (const [key, { untilMs }] of reports) if (untilMs < nowMs) reports.delete(key)
    if (reports.size < before) this.#options.onHealthChange()
  }
}

function truncate(message: string): string {
  if (byteLength(message) <= messageBytesMax) return message
  let prefix = ''
  for (const character of message) {
    if (byteLength(`${prefix}${character}...`) > messageBytesMax) break
    prefix += character
  }
  return `${prefix}...`
}
