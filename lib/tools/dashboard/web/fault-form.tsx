// A collapsible form for every fault that can hit the selected machine, pod, Service or apiserver, with the same
// options as the command. The Faults view uses the same form, with extra fields for the targets.

import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import {
  camelCase,
  defaultOf,
  type FaultKind,
  type FaultOption,
  faultKindOf,
  faultOptionsOf,
  formatOption,
  isServiceTarget,
  targetParametersOf
} from '../../../faults/index.js'
import { faultNames } from '../../user-actors/index.js'
import { apiFloodFields, type FaultTargetKind, faultsFor, readAction, targetOfFault } from '../actions/index.js'
import { activeFaultsAt, affectsTarget } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { performOnce } from './pending-actions.js'

export interface FaultFormProps {
  readonly dashboard: DashboardState
  readonly victim: FaultTargetKind
  /** The selected machine, pod, Service or apiserver. */
  readonly target?: string | undefined
  /** The machine at the other end of the link. If it is absent, the fault affects the links to all other machines. */
  readonly other?: string | undefined
}

/**
 * The faults for a user's system. The catalogue describes them in terms of a cluster, so cluster-specific options and
 * words are removed.
 */
const systemFaults = faultNames.map((action): FaultKind => {
  const { options, summary, ...kind } = faultKindOf({ action })
  const applicable = Object.entries(options).filter(([field]) => field !== 'container')
  return {
    ...kind,
    options: Object.fromEntries(applicable),
    summary: summary.replace(' or kubelet', '').replace('store member', 'machine')
  }
})

const summaries: Partial<Record<FaultTargetKind, string>> = {
  pod: 'Inject a fault',
  service: 'Flood it with calls',
  api: 'API faults'
}

export function FaultForm(props: FaultFormProps) {
  const kinds = props.dashboard.source.isSystem === true ? systemFaults : faultsFor(props.victim)
  const [name, setName] = useState('')
  const kind = kinds.find(candidate => candidate.name === name) ?? kinds[0]
  if (kind === undefined || props.dashboard.source.perform === undefined) return null
  const target = targetOfFault(kind, props.victim, props.target)
  return (
    <details class="more-faults">
      <summary>{summaries[props.victim] ?? 'More faults'}</summary>
      {kinds.length > 1 && (
        <select aria-label="Fault type" value={kind.name} onChange={event => setName(event.currentTarget.value)}>
          {kinds.map(candidate => (
            <option key={candidate.name}>{candidate.name}</option>
          ))}
        </select>
      )}
      <FaultOptionsForm key={kind.name} {...props} kind={kind} target={target} />
    </details>
  )
}

interface FormProps extends Omit<FaultFormProps, 'victim'> {
  readonly kind: FaultKind
  readonly victim?: FaultTargetKind
  /** Returns suggested targets. If it is provided, the user types the targets and each field displays its help text. */
  readonly suggest?: () => readonly string[]
}

export function FaultOptionsForm({ dashboard, victim, target, other, kind, suggest }: FormProps) {
  const isFull = suggest !== undefined
  const [typedTarget, setTypedTarget] = useState('')
  const apiFields = kind.targetType === 'server' && isServiceTarget(target ?? typedTarget) ? apiFloodFields : []
  // Random selection makes no sense for a single target, and a pod's power cannot be cut.
  const hiddenFields = isFull
    ? []
    : target === undefined
      ? ['pick']
      : ['pick', 'seed', ...(victim === 'pod' ? ['power'] : [])]
  const options = Object.entries(faultOptionsOf(kind)).flatMap(([field, option]) =>
    hiddenFields.includes(field) || apiFields.includes(field) ? [] : [option]
  )
  const fixedTargets = [target, kind.targetType === 'link' ? other : undefined].filter(name => name !== undefined)
  const submit = (form: HTMLFormElement): void => {
    const data = new FormData(form)
    const provided = options.flatMap(({ flag, type }) =>
      data.get(flag) ? [[camelCase(flag), type === 'flag' || data.get(flag)]] : []
    )
    const args = data.getAll('word').map(arg => String(arg).trim())
    const action = readAction({
      action: kind.name,
      targets: [...fixedTargets, ...args.filter(Boolean)],
      ...Object.fromEntries(provided)
    })
    if (typeof action === 'string') dashboard.notice.value = { text: action, isError: true }
    else void performOnce(dashboard, action)
  }
  return (
    <form
      onSubmit={event => {
        event.preventDefault()
        submit(event.currentTarget)
      }}
    >
      <p class="soft">
        {kind.summary}
        {kind.targetType === 'link' && !isFull && `: ${target} and ${other ?? 'all others'}`}
      </p>
      {isFull && <Targets kind={kind} suggest={suggest} onInput={setTypedTarget} />}
      {kind.extraArgument !== undefined && (
        <Choices name="word" label={kind.extraArgument.name} choices={kind.extraArgument.choices} />
      )}
      {options.map(option => (
        <Field key={option.flag} option={option} isExplained={isFull} />
      ))}
      <p>
        <button type="submit" class="harm">
          Inject
        </button>{' '}
        {!isFull && (
          <button
            type="button"
            title={`End every ${describeFault(kind, target)}`}
            onClick={() => heal(dashboard, kind, target)}
          >
            Heal
          </button>
        )}
      </p>
    </form>
  )
}

const describeFault = ({ name }: FaultKind, target: string | undefined): string =>
  `${name} fault${target === undefined ? '' : ` on ${target}`}`

/** Ends the faults that this form injects by their IDs, because `heal` with a target would end other kinds too. */
async function heal(dashboard: DashboardState, kind: FaultKind, target: string | undefined): Promise<void> {
  const { history, source, displayedUs } = dashboard
  const us = source.timeControl === undefined ? history.untilUs : displayedUs.value
  const faults = activeFaultsAt(history, us).filter(
    fault => fault.action === kind.name && (target === undefined || affectsTarget(fault, target))
  )
  if (faults.length === 0)
    dashboard.notice.value = { text: `There is no active ${describeFault(kind, target)}.`, isError: false }
  for (const { id } of faults) await performOnce(dashboard, { action: 'heal', targets: [id] })
}

interface TargetsProps {
  readonly kind: FaultKind
  readonly suggest: () => readonly string[]
  readonly onInput: (target: string) => void
}

function Targets({ kind, suggest, onInput }: TargetsProps) {
  const [names, setNames] = useState(suggest)
  const slots = targetParametersOf(kind).filter(({ choices }) => choices === undefined)
  return (
    <>
      {slots.map(({ name, help, isRequired }) => (
        <label key={name}>
          {name}
          <input
            name="word"
            list="targets"
            autocomplete="off"
            required={isRequired}
            onFocus={() => setNames(suggest())}
            onInput={event => onInput(event.currentTarget.value.trim())}
          />
          <span class="soft">{help}</span>
        </label>
      ))}
      <datalist id="targets">
        {names.map(name => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </>
  )
}

const examples: Partial<Record<FaultOption['type'], string>> = { duration: 'such as 10s', share: 'such as 10%' }

function Field({ option, isExplained }: { readonly option: FaultOption; readonly isExplained: boolean }) {
  const { flag, type, help, isRequired } = option
  const hint = isExplained && <span class="soft">{help}</span>
  if (option.type === 'choice')
    return (
      <Choices name={flag} label={flag} choices={[...(option.default ? [] : ['']), ...option.choices]} hint={hint} />
    )
  const defaultValue = defaultOf(option)
  const placeholder = defaultValue === undefined ? examples[type] : formatOption(option, defaultValue)
  return (
    <label title={isExplained ? undefined : help}>
      {flag}
      <input name={flag} {...(type === 'flag' ? { type: 'checkbox' } : { placeholder, required: isRequired })} />
      {hint}
    </label>
  )
}

interface ChoicesProps {
  readonly name: string
  readonly label: string
  readonly choices: readonly string[]
  readonly hint?: ComponentChildren
}

function Choices({ name, label, choices, hint }: ChoicesProps) {
  return (
    <label>
      {label}
      <select name={name}>
        {choices.map(choice => (
          <option key={choice}>{choice}</option>
        ))}
      </select>
      {hint}
    </label>
  )
}
