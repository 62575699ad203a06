// Puts the recorded fields and images of a change of a spec into words.

import { formatCount } from '../../../runtime/std/index.js'
import type { WriteEntry } from '../../../runtime/trace/index.js'
import { parseObjectName } from './names.js'

const workloadGroups = ['', 'apps', 'batch']
/** `kubectl rollout restart` sets this, but `kubectl rollout undo` may change it too. So it need not be a restart. */
const restartedAt = 'kubectl.kubernetes.io/restartedAt'
const restartedAtPath = `template.metadata.annotations[${restartedAt}]`

const fullPathOf = (field: string): string => (field === '' || field.startsWith('[') ? `spec${field}` : `spec.${field}`)

function joinWithAnd(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`
}

/** Lists the changed fields, except those that the sentence has already described. */
function listFields({ fields = [], moreFields }: WriteEntry, described: readonly string[]): string {
  const paths = fields.filter(field => !described.includes(field)).map(fullPathOf)
  return joinWithAnd(moreFields === undefined ? paths : [...paths, formatCount(moreFields, 'more field')])
}

export const countFields = ({ fields = [], images = [], moreFields = 0 }: WriteEntry): number =>
  fields.length + images.length + moreFields

/** Returns a clause about what else the write changed in the spec, or an empty string. */
export function describeOtherFields(write: WriteEntry, ...described: readonly string[]): string {
  const images = (write.images ?? []).map(
    ({ container, from, to }) => `the image of container ${container} from ${from} to ${to}`
  )
  const others = [...images, listFields(write, described)].filter(text => text !== '')
  return others.length === 0 ? '' : `, and also changed ${others.join(', and ')}`
}

/** `object` is the object's name in the sentence. Returns undefined if the record names no field. */
export function describeFields(write: WriteEntry, object: string): string | undefined {
  if (countFields(write) === 0) return undefined
  const [image, ...images] = write.images ?? []
  if (image !== undefined) {
    const first = `changed the image of container ${image.container} in ${object} from ${image.from} to ${image.to}`
    return first + describeOtherFields({ ...write, images })
  }
  const isWorkload = workloadGroups.includes(parseObjectName(write.object).group)
  if (isWorkload && countFields(write) === 1 && write.fields?.[0] === restartedAtPath)
    return `changed the annotation ${restartedAt} in the pod template of ${object}`
  return `changed ${listFields(write, [])} of ${object}`
}
