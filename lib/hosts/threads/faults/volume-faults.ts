// Injects the faults that change the files of pods' faulty volumes, and reports those files.

import { type ChangedFile, type EarlySave, podPathsOf } from '../../../containers/faulty-volume/index.js'
import { type ActionReport, type DamagedFile, FaultError, type HostAction } from '../../../faults/index.js'
import { formatCount, toPrintableLine } from '../../../runtime/std/index.js'
import type { FaultyVolumes, VolumeOutcome } from '../faulty-volumes.js'

const printedFilesMax = 10

const phrases: Readonly<Record<ChangedFile['change'], (file: ChangedFile) => string>> = {
  lost: ({ bytes = 0 }) => `lost ${formatCount(bytes, 'unsynced byte')}`,
  torn: ({ bytes = 0 }) => `was torn, and kept only a part of ${formatCount(bytes, 'unsynced byte')}`,
  removed: () => 'is gone, because its name was not synced',
  restored: () => 'is back, because its removal was not synced',
  reverted: () => 'went back to an earlier version',
  permissions: () => 'went back to its earlier owner and mode',
  flipped: ({ bits = 0, offset }) =>
    `has ${formatCount(bits, 'flipped bit')}${bits > 1 ? ', the first' : ''} in byte ${offset}`,
  truncated: ({ bytes = 0, offset = 0 }) => `was truncated from ${offset + bytes} to ${formatCount(offset, 'byte')}`
}

const earlySaveCauses = { sync: 'a volume-wide sync', memory: 'the limit on unsynced changes' }

/** `killed` describes what happened to the machine. */
export async function cutVolumePower(volumes: FaultyVolumes, machine: string, killed: string): Promise<ActionReport> {
  const outcomes = await volumes.cutPower(machine)
  return { description: [killed, ...outcomes.flatMap(describeLoss)].join('\n'), files: outcomes.flatMap(filesOf) }
}

/** Throws if no file was damaged. */
export async function corruptVolumes(
  volumes: FaultyVolumes,
  { pods, path, bits, truncate }: Extract<HostAction, { readonly act: 'corruptFiles' }>
): Promise<ActionReport> {
  const outcomes = await volumes.corrupt(pods, { path, bits, truncate })
  const [description, files] = [
    outcomes.flatMap(outcome => describeCorruption(outcome, path)).join('\n'),
    outcomes.flatMap(filesOf)
  ]
  if (files.length === 0)
    throw new FaultError(description || 'the volume is no longer mounted: try again when the pod runs')
  return { description, files }
}

function describeCorruption(outcome: VolumeOutcome, glob: string | undefined): string[] {
  const { claim, changes, mounts } = outcome
  if (changes === undefined) return [`claim ${claim} did not respond, so its files may be intact`]
  if (changes.error !== undefined) return [`cannot corrupt claim ${claim}: ${changes.error}`]
  if (changes.fileCount > 0)
    return [`corrupted ${formatCount(changes.fileCount, 'file')} of claim ${claim}`, ...describeFiles(outcome)]
  const advice =
    glob === undefined
      ? ': wait until the pod has written some'
      : ` that matches ${glob}: name files below ${mounts[0]?.path}`
  return [`claim ${claim} has no file with data${advice}`]
}

function describeLoss(outcome: VolumeOutcome): string[] {
  const { claim, changes } = outcome
  if (changes === undefined) return [`claim ${claim} did not respond, and may keep its unsynced data`]
  const { error, fileCount, earlySave } = changes
  if (error !== undefined) return [`claim ${claim} was only partly rolled back, so do not rely on this run: ${error}`]
  const summary =
    fileCount === 0 ? 'had no unsynced writes' : `lost unsynced changes to ${formatCount(fileCount, 'file')}`
  return [`claim ${claim} ${summary}`, ...describeFiles(outcome), ...(earlySave ? [describeEarlySave(earlySave)] : [])]
}

const describeEarlySave = ({ cause, agoMs }: EarlySave): string =>
  `${earlySaveCauses[cause]} saved its data ${Math.ceil(agoMs / 1000)}s earlier, which can hide a loss`

const filesOf = ({ claim, mounts, changes }: VolumeOutcome): DamagedFile[] =>
  (changes?.files ?? []).map(file => ({ claim, ...file, path: podPathsOf(file.path, mounts)[0] ?? file.path }))

function describeFiles(outcome: VolumeOutcome): string[] {
  const files = filesOf(outcome).slice(0, printedFilesMax)
  const omittedCount = (outcome.changes?.fileCount ?? 0) - files.length
  const lines = files.map(file => `${toPrintableLine(file.path)} ${phrases[file.change](file)}`)
  return omittedCount > 0 ? [...lines, `and ${omittedCount} more`] : lines
}
