// Decodes store requests and responses from the lines of a history.

import type {
  StoreCompare,
  StoreEvent,
  StoreKeyValue,
  StoreOp,
  StoreOpResult,
  StorePut,
  StoreRange,
  StoreRangeResponse,
  StoreSortOrder,
  StoreSortTarget,
  StoreTxn,
  StoreTxnResponse,
  StoreWatch
} from '../../../store/storage/index.js'
import type { WatchedBatch } from '../store/history.js'
import type { FieldReader } from './field-reader.js'

const encoder = new TextEncoder()
const noBytes = new Uint8Array(0)

export const decodeTxn = (fields: FieldReader): StoreTxn => ({
  compares: fields.has('compares') ? fields.list('compares', decodeCompare) : [],
  success: fields.has('success') ? fields.list('success', decodeOp) : [],
  failure: fields.has('failure') ? fields.list('failure', decodeOp) : []
})

function decodeCompare(fields: FieldReader): StoreCompare {
  const key = fields.string('key')
  const target = fields.oneOf('target', ['version', 'create', 'mod', 'lease', 'value'])
  const result = fields.oneOf('result', ['equal', 'greater', 'less', 'notEqual'])
  const end = fields.has('end') ? { end: fields.string('end') } : {}
  if (target === 'value') return { key, ...end, target, result, operand: decodeBytes(fields, 'operand') }
  return { key, ...end, target, result, operand: fields.number('operand') }
}

function decodeOp(fields: FieldReader): StoreOp {
  const type = fields.oneOf('type', ['put', 'delete', 'range', 'txn'])
  if (type === 'txn') return { type, ...decodeTxn(fields) }
  const key = fields.string('key')
  switch (type) {
    case 'put':
      return { type, key, value: decodeBytes(fields, 'value'), ...decodePutFlags(fields) }
    case 'delete': {
      const prevKv = fields.optionalBoolean('prevKv')
      return { type, key, end: fields.optionalString('end'), ...(prevKv === undefined ? {} : { prevKv }) }
    }
    default:
      return { type, ...decodeRange(fields) }
  }
}

function decodePutFlags(fields: FieldReader): Pick<StorePut, 'lease' | 'prevKv' | 'ignoreValue' | 'ignoreLease'> {
  const lease = fields.has('lease') ? { lease: fields.number('lease') } : {}
  const flags = (['prevKv', 'ignoreValue', 'ignoreLease'] as const).filter(name => fields.has(name))
  return { ...lease, ...Object.fromEntries(flags.map(name => [name, fields.boolean(name)])) }
}

export const decodeRange = (fields: FieldReader): StoreRange => ({
  key: fields.string('key'),
  end: fields.optionalString('end'),
  revision: fields.optionalNumber('revision'),
  limit: fields.optionalNumber('limit'),
  keysOnly: fields.optionalBoolean('keysOnly'),
  countOnly: fields.optionalBoolean('countOnly'),
  sortOrder: fields.has('sortOrder')
    ? fields.oneOf<StoreSortOrder>('sortOrder', ['none', 'ascend', 'descend'])
    : undefined,
  sortTarget: fields.has('sortTarget')
    ? fields.oneOf<StoreSortTarget>('sortTarget', ['key', 'version', 'create', 'mod', 'value'])
    : undefined,
  minModRevision: fields.optionalNumber('minModRevision'),
  maxModRevision: fields.optionalNumber('maxModRevision'),
  minCreateRevision: fields.optionalNumber('minCreateRevision'),
  maxCreateRevision: fields.optionalNumber('maxCreateRevision'),
  serializable: fields.optionalBoolean('serializable')
})

/** `results` may be omitted if the branch that ran contains only puts. */
export const decodeTxnResponse = (fields: FieldReader, txn: StoreTxn): StoreTxnResponse => ({
  ...decodeBranch(fields, txn),
  revision: fields.number('revision')
})

function decodeBranch(
  fields: FieldReader,
  { success, failure }: StoreTxn
): { succeeded: boolean; results: readonly StoreOpResult[] } {
  const succeeded = fields.optionalBoolean('succeeded') ?? true
  const ops = succeeded ? success : failure
  if (!fields.has('results') && ops.every(({ type }) => type === 'put'))
    return { succeeded, results: ops.map(() => ({ type: 'put' })) }
  let index = 0
  const results = fields.list('results', result => decodeResult(result, ops[index++]))
  if (results.length !== ops.length || results.some(({ type }, index) => type !== ops[index]?.type))
    fields.reject(
      'results',
      `one result for each operation of the branch that was taken: ${ops.map(({ type }) => type).join(', ')}`
    )
  return { succeeded, results }
}

function decodeResult(fields: FieldReader, op: StoreOp | undefined): StoreOpResult {
  const type = fields.oneOf('type', ['put', 'delete', 'range', 'txn'])
  if (type === 'put') return fields.has('prev') ? { type, prev: decodeKeyValue(fields.fields('prev')) } : { type }
  if (type === 'txn')
    return { type, ...decodeBranch(fields, op?.type === 'txn' ? op : { compares: [], success: [], failure: [] }) }
  if (type === 'delete')
    return {
      type,
      deleted: fields.number('deleted'),
      prevs: fields.has('prevs') ? fields.list('prevs', decodeKeyValue) : []
    }
  return { type, ...decodeKeyValues(fields) }
}

function decodeKeyValues(fields: FieldReader): { kvs: StoreKeyValue[]; count: number; more: boolean } {
  const kvs = fields.has('kvs') ? fields.list('kvs', decodeKeyValue) : []
  return { kvs, count: fields.optionalNumber('count') ?? kvs.length, more: fields.optionalBoolean('more') ?? false }
}

export const decodeRangeResponse = (fields: FieldReader): StoreRangeResponse => ({
  ...decodeKeyValues(fields),
  revision: fields.number('revision')
})

export const decodeRevisionResponse = (fields: FieldReader): { readonly revision: number } => ({
  revision: fields.number('revision')
})

/** `createRevision` and `version` may be omitted for a key that was created at its `modRevision`. */
function decodeKeyValue(fields: FieldReader): StoreKeyValue {
  const modRevision = fields.number('modRevision')
  return {
    key: fields.string('key'),
    value: decodeBytes(fields, 'value'),
    createRevision: fields.optionalNumber('createRevision') ?? modRevision,
    modRevision,
    version: fields.optionalNumber('version') ?? 1,
    lease: fields.optionalNumber('lease') ?? 0
  }
}

export function decodeWatch(fields: FieldReader): StoreWatch {
  const prevKv = fields.optionalBoolean('prevKv')
  return {
    key: fields.string('key'),
    end: fields.optionalString('end'),
    startRevision: fields.optionalNumber('startRevision') ?? 0,
    noPut: fields.optionalBoolean('noPut'),
    noDelete: fields.optionalBoolean('noDelete'),
    ...(prevKv === undefined ? {} : { prevKv })
  }
}

export const decodeBatch = (fields: FieldReader): WatchedBatch => ({
  atUs: fields.number('at'),
  revision: fields.number('revision'),
  events: fields.has('events') ? fields.list('events', decodeEvent) : []
})

function decodeEvent(fields: FieldReader): StoreEvent {
  const prev = fields.has('prev') ? { prev: decodeKeyValue(fields.fields('prev')) } : {}
  if (fields.oneOf('type', ['put', 'delete']) === 'put')
    return { type: 'put', kv: decodeKeyValue(fields.fields('kv')), ...prev }
  const kv = {
    key: fields.string('key'),
    value: noBytes,
    createRevision: 0,
    modRevision: fields.number('modRevision'),
    version: 0,
    lease: 0
  }
  return { type: 'delete', kv, ...prev }
}

function decodeBytes(fields: FieldReader, name: string): Uint8Array {
  const value = fields.raw(name)
  if (typeof value === 'string') return encoder.encode(value)
  if (typeof value !== 'object' || value === null) return fields.reject(name, 'a string, or {"base64": "..."}')
  const base64 = fields.fields(name).string('base64')
  try {
    return Uint8Array.fromBase64(base64)
  } catch {
    return fields.reject(name, 'base64')
  }
}
