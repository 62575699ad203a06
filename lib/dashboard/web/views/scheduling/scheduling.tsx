// The Scheduling view: a table of each plugin's result for each node, with the total scores.

import { type Account, accountOf, brief, type Candidate, lastScheduled, type PluginResult, type PluginRow } from '../../../views/index.js'
import { useCalm } from '../../calm.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import type { View } from '../view.js'

function Scheduling({ play }: { readonly play: Play }) {
  const known = useCalm(
    () => [play.momentUs.value, play.changes.value, play.selection.value],
    () => {
      const us = play.momentUs.value
      const pods = lastScheduled(play.chronicle, us)
      const selection = play.selection.value
      const chosen = selection?.what === 'object' && selection.name.startsWith('pods/') ? selection.name : (pods[0]?.key ?? '')
      return { us, pods, chosen, account: accountOf(play.chronicle, chosen, us) }
    }
  )
  const { us, pods, chosen, account } = known.value
  if (pods.length === 0)
    return (
      <p class="soft">
        There are no pods at {moment(us)}.{play.source.perform !== undefined && ' Apply one to see how the scheduler picks its node.'}
      </p>
    )
  return (
    <div class="scheduling">
      <label>
        Explain the scheduling of{' '}
        <select
          value={chosen}
          onChange={({ currentTarget }) => {
            play.selection.value = { what: 'object', name: currentTarget.value }
          }}
        >
          {!pods.some(({ key }) => key === chosen) && <option value={chosen}>{brief(chosen)}</option>}
          {pods.map(({ key, name, node }) => (
            <option key={key} value={key}>
              {brief(name)} {node === '' ? '(not scheduled)' : `on ${node}`}
            </option>
          ))}
        </select>
      </label>
      {account === undefined ? <p class="soft">This pod does not exist at {moment(us)}.</p> : <Reasons play={play} account={account} />}
    </div>
  )
}

function Reasons({ play, account }: { readonly play: Play; readonly account: Account }) {
  const { sentences, boundUs, rows, candidates, others } = account
  return (
    <>
      <div class="verdict">
        {sentences.map(sentence => (
          <p key={sentence}>{sentence}</p>
        ))}
        {boundUs !== undefined && (
          <p class="soft">
            Bound at{' '}
            <button type="button" class="link" onClick={() => play.lookAt(boundUs)}>
              {moment(boundUs)}
            </button>
            . {rows.length > 0 && 'This table comes from rerunning the scheduler’s plugins on the objects as they were then.'}
          </p>
        )}
      </div>
      {rows.length > 0 && <Bill candidates={candidates} rows={rows} />}
      {others.length > 0 && (
        <ul class="plain soft">
          {others.map(text => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
    </>
  )
}

function Bill({ candidates, rows }: { readonly candidates: readonly Candidate[]; readonly rows: readonly PluginRow[] }) {
  const hasTotals = candidates.some(({ total }) => total !== undefined)
  return (
    <div class="bill">
      <table>
        <thead>
          <tr>
            <th scope="col">
              <span class="heard">Plugin</span>
            </th>
            {candidates.map(({ name, isChosen, isOut }) => (
              <th key={name} scope="col" class={isChosen ? 'winner' : isOut ? 'out' : ''}>
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ name, asks, cells, decides }) => (
            <tr key={name} class={decides ? 'decides' : ''}>
              <th scope="row">
                {asks}
                <small>{name}</small>
              </th>
              {cells.map((cell, index) => (
                <td key={candidates[index]?.name} class={candidates[index]?.isChosen ? 'winner' : ''}>
                  <Say cell={cell} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
        {hasTotals && (
          <tfoot>
            <tr>
              <th scope="row">Points</th>
              {candidates.map(({ name, total, isChosen }) => (
                <td key={name} class={isChosen ? 'winner' : ''}>
                  {total ?? 'filtered out'}
                </td>
              ))}
            </tr>
          </tfoot>
        )}
      </table>
    </div>
  )
}

function Say({ cell: { passes, reasons, points } }: { readonly cell: PluginResult }) {
  if (passes === false) return <span class="bad">✕ {reasons.join(', ')}</span>
  if (points !== undefined) return <>{points}</>
  return <span class="soft">{passes === true ? 'yes' : ''}</span>
}

export const scheduling: View = { name: 'scheduling', title: 'Scheduling', Component: Scheduling }
