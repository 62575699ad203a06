// Messages: what a kubelet and its drivers say to each other: how a driver registers (pluginregistration/v1), and how it prepares devices (dra/v1).

import { Codec } from '../../../../runtime/protobuf/index.js'
import { type Messages, part, parts, text } from '../wire-fields.js'

export interface PluginInfo {
  readonly type: string // DRAPlugin, CSIPlugin, DevicePlugin
  readonly name: string
  readonly endpoint: string // Where it answers; empty: where it registered.
  readonly supportedVersions: readonly string[]
}

export interface PreparedDevice {
  readonly requestNames: readonly string[] // Empty: all.
  readonly poolName: string
  readonly deviceName: string
  readonly cdiDeviceIds: readonly string[]
}

export interface ClaimName {
  readonly namespace: string
  readonly uid: string
  readonly name: string
}

/** A map of protobuf is a list of entries; a claim that is not in it was passed over. */
export interface ClaimAnswers {
  readonly claims: readonly {
    readonly key: string
    readonly value?: { readonly devices?: readonly PreparedDevice[]; readonly error: string }
  }[]
}

export interface HealthReport {
  readonly devices: readonly {
    readonly device?: { readonly poolName: string; readonly deviceName: string }
    readonly health: number
    readonly timeoutSeconds: number
    readonly message: string
  }[]
}

const messages: Messages = {
  Nothing: [],
  PluginInfo: [text(1, 'type'), text(2, 'name'), text(3, 'endpoint'), text(4, 'supportedVersions', 1)],
  RegistrationStatus: [[1, 'pluginRegistered', 'bool', 0], text(2, 'error')],
  Claim: [text(1, 'namespace'), text(2, 'uid'), text(3, 'name')],
  Claims: [parts(1, 'claims', 'Claim')],
  Device: [text(1, 'requestNames', 1), text(2, 'poolName'), text(3, 'deviceName'), text(4, 'cdiDeviceIds', 1)],
  Prepared: [parts(1, 'devices', 'Device'), text(2, 'error')],
  PreparedOf: [text(1, 'key'), part(2, 'value', 'Prepared')],
  PreparedClaims: [parts(1, 'claims', 'PreparedOf')],
  DeviceName: [text(1, 'poolName'), text(2, 'deviceName')],
  Health: [part(1, 'device', 'DeviceName'), [2, 'health', 'enum', 0], [4, 'timeoutSeconds', 'int64', 0], text(5, 'message')],
  HealthReport: [parts(1, 'devices', 'Health')],
  Unprepared: [text(1, 'error')],
  UnpreparedOf: [text(1, 'key'), part(2, 'value', 'Unprepared')],
  UnpreparedClaims: [parts(1, 'claims', 'UnpreparedOf')]
}

export const driverCodec = new Codec({ messages }, { isKey: () => false })

const registration = '/pluginregistration.Registration'
const packages = '/k8s.io.kubelet.pkg.apis.dra'
const plugin = `${packages}.v1.DRAPlugin`
/** By path: what is sent, and what comes back. */
export const driverMethods = {
  info: { path: `${registration}/GetInfo`, request: 'Nothing', answer: 'PluginInfo' },
  notify: { path: `${registration}/NotifyRegistrationStatus`, request: 'RegistrationStatus', answer: 'Nothing' },
  prepare: { path: `${plugin}/NodePrepareResources`, request: 'Claims', answer: 'PreparedClaims' },
  unprepare: { path: `${plugin}/NodeUnprepareResources`, request: 'Claims', answer: 'UnpreparedClaims' }
} as const

/** What a driver must offer one of, as it names its services; the first is preferred. Their messages are the same. */
export const driverServices: readonly string[] = ['v1.DRAPlugin', 'v1beta1.DRAPlugin']

/** The method as that service has it. */
export const methodOf = <M extends { readonly path: string }>(method: M, service: string): M => ({
  ...method,
  path: method.path.replace(plugin, `${packages}.${service}`)
})
