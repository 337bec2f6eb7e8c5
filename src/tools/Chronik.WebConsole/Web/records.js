// The records of a topic: where to start, a filter, the list, and how far the search has read.
import { useEffect, useState } from './hooks.js';
import { html } from './html.js';
import { linkWith, setParams } from './address.js';
import { ColumnsDialog } from './columns.js';
import { bytes, count, fromField, moment, plural, toField, zone } from './format.js';
import { LettersLink } from './letters.js';
import { Command, Problem, Soft, useDraft } from './parts.js';
import { Code, FormatChoice, Marks, RecordDrawer } from './record.js';
import { ExportDialog } from './recordExport.js';
import { placeOf, useSearch } from './search.js';
import { example } from './send.js';

const partitionsInList = 200;
const lettersOfColumns = 72; // All columns of fields together. The value needs the rest.

const filters = [
  ['anna', 'anywhere in the key, the value or a header'],
  ['customer.id = 5', 'a field of JSON or MessagePack'],
  ['amount > 100 status != paid', 'all terms must match'],
  ['id = 1 or not (tries < 3)', 'or, and, not and brackets'],
  ['key = "0042"', 'in quotes: exactly this text, not the number'],
  ['key ~ order-', 'the key contains this'],
  ['header.source = "web shop"', 'a header'],
  ['value = null', 'tombstones'],
];

const kindOf = from => !from ? 'newest' : from === 'start' ? 'oldest' : toField(from) ? 'time' : 'offset';

function Start({ from }) {
  const kind = kindOf(from);
  const first = { newest: null, oldest: 'start', offset: '0', time: new Date(Math.floor(Date.now() / 60000 - 15) * 60000).toISOString() };
  const move = position => position && setParams({ from: position });
  return html`
    <select aria-label="Where to start" value=${kind} onChange=${event => setParams({ from: first[event.target.value], live: null })}>
      <option value="newest">Newest first</option>
      <option value="oldest">Oldest first</option>
      <option value="offset">From an offset</option>
      <option value="time">From a time</option>
    </select>
    ${kind === 'offset' && html`
      <input key=${from} class="short" aria-label="Offset" defaultValue=${from} onChange=${event => move(event.target.value.trim())} />`}
    ${kind === 'time' && html`
      <input key=${zone()} type="datetime-local" step="1" aria-label="Time in ${zone()}" title=${zone()} defaultValue=${toField(from)}
        onChange=${event => move(fromField(event.target.value))} />`}`;
}

function PartitionChoice({ topic, partition = '' }) {
  const choose = event => setParams({ partition: event.target.value });
  if (topic.partitions === 1) return null;
  return topic.partitions > partitionsInList
    ? html`<input key=${partition} type="number" class="short" min="0" aria-label="Partition" placeholder="Partition"
      defaultValue=${partition}
        onChange=${choose} />`
    : html`
      <select aria-label="Partition" value=${partition} onChange=${choose}>
        <option value="">All partitions</option>
        ${Array.from({ length: topic.partitions }, (_, i) => html`<option value=${i}>Partition ${i}</option>`)}
      </select>`;
}

function Tools({ topic, params, search }) {
  const [draft, setDraft, sent] = useDraft(params.filter ?? '');
  const [hasHelp, setHelp] = useState(false);
  const submit = event => {
    event.preventDefault();
    if (draft.trim() === (params.filter ?? '')) search.again();
    else location.hash = linkWith({ filter: sent(draft.trim()) });
  };
  const type = event => { setDraft(event.target.value); if (!event.target.value) setParams({ filter: sent('') }); };
  return html`
    <form class="tools" role="search" onSubmit=${submit}>
      <div class="joined">
        <input type="search" aria-label="Search records" placeholder="A word, or customer.name ~ anna" autocomplete="off"
          spellcheck=${false} value=${draft} onInput=${type} />
        <button type="submit">Search</button>
      </div>
      <button type="button" class="quiet" aria-expanded=${hasHelp} onClick=${() => setHelp(!hasHelp)}>Examples</button>
      <${Start} from=${params.from} />
      <${PartitionChoice} topic=${topic} partition=${params.partition} />
      <button type="button" class="live" aria-pressed=${!!params.live}
        onClick=${() => setParams({ live: !params.live, from: null })}>Live</button>
    </form>
    ${hasHelp && html`
      <dl class="card list examples">${filters.map(([text, meaning]) => html`<dt><code>${text}</code></dt><dd>${meaning}</dd>`)}</dl>`}`;
}

/** How far the search has read, why it has ended, and the buttons to stop or continue it. */
function Status({ search, params, open }) {
  const { progress, records, isRunning } = search;
  const total = search.read + (progress?.left ?? 0);
  const shown = records.filter(record => !record.marker).length;
  const read = !progress ? '' : !params.filter
    ? `${plural(shown, 'record')} shown${progress.left ? `, about ${count(progress.left)} more` : ''}.`
    : `${plural(shown, 'record')} found. Searched ${progress.left ? `${count(search.read)} of` : 'all'} ${count(total)}`
      + `${progress.unavailable.length ? ' that are available' : ''} (${bytes(search.bytes)}).`;
  const limit = !isRunning && ['bytes', 'time'].includes(progress?.ended) ? ` Paused at the limit ${progress.why}.` : '';
  const canContinue = progress?.left > 0 && !search.isTrimmed;
  return html`
    <div class="status">
      <span role="status">${isRunning ? 'Searching… ' : ''}${read}${limit}</span>
      ${search.skipped > 0 && html`<span>Live view left out ${plural(search.skipped, 'record')}: they came too fast.</span>`}
      ${isRunning && params.filter && progress && html`<progress max=${total} value=${search.read} aria-label="Searched" />`}
      ${(isRunning || canContinue) && html`
        <button onClick=${isRunning ? search.stop : search.more}>${isRunning ? 'Stop' : params.filter ? 'Continue' : 'Show more'}</button>`}
      ${(records.length > 0 || params.columns) && html`
        <div class="actions">
          <button onClick=${() => open('columns')}>Columns</button>
          ${records.length > 0 && html`<button onClick=${() => open('export')}>Export</button>`}
        </div>`}
    </div>`;
}

const Preview = ({ shown, none }) => !shown ? html`<${Soft}>${none}<//>`
  : !shown.bytes ? html`<${Soft}>empty<//>`
  : html`<code>${['json', 'text'].includes(shown.format) || html`<small>${shown.format} </small>`}<${Code} shown=${shown} /></code>`;

/** The widths of the columns before the value, in letters. Each gets only as much as its texts need. */
function widthsOf(records, { columns, hasPartitions, hasDates }, keyFormat) {
  const longest = textOf => records.reduce((most, record) => Math.max(most, textOf(record).length), 0);
  const previewOf = shown => !shown ? '' : ['json', 'text'].includes(shown.format) ? shown.text : `${shown.format} ${shown.text}`;
  const columnMax = Math.min(32, lettersOfColumns / columns.length);
  return [
    hasDates ? 24 : 15,
    ...hasPartitions ? [7] : [],
    Math.max(5, longest(record => String(record.offset)) * 1.1),
    Math.max(keyFormat ? 19 : 11, Math.min(columns.length ? 16 : 24, longest(record => previewOf(record.key)))),
    ...columns.map(name => Math.min(columnMax, Math.max(name.length, longest(record => previewOf(record.fields?.[name]))))),
  ];
}

function List({ topic, records, columns, params }) {
  const today = moment(Date.now()).slice(0, 11);
  const hasDates = records.some(record => !moment(record.timestamp).startsWith(today));
  const layout = { columns, hasDates, hasPartitions: topic.partitions > 1 };
  return html`
    <div class="card"><table class="records" aria-label="Records">
      <colgroup>
        ${widthsOf(records, layout, params.key).map(letters => html`<col style=${{ width: `calc(${letters}ch + 16px)` }} />`)}
        <col />
      </colgroup>
      <thead><tr>
        <th scope="col" class="time">${hasDates ? 'Time' : 'Today'}, ${zone()}</th>
        ${layout.hasPartitions && html`<th scope="col" class="n">Partition</th>`}
        <th scope="col" class="n">Offset</th>
        <th scope="col" class="key">Key <${FormatChoice} part="key" params=${params} /></th>
        ${columns.map(name => html`<th scope="col" class="column" title=${name}>${name}</th>`)}
        <th scope="col">Value <${FormatChoice} part="value" params=${params} /></th>
      </tr></thead>
      <tbody>${records.map(record => html`<${Row} key=${placeOf(record)} record=${record} ...${layout} />`)}</tbody>
    </table></div>`;
}

function Row({ record, columns, hasDates, hasPartitions }) {
  const time = moment(record.timestamp).slice(hasDates ? 0 : 11);
  const href = linkWith({ open: placeOf(record) });
  const open = event => { if (!event.target.closest('a') && getSelection().isCollapsed) event.currentTarget.querySelector('a').click(); };
  return html`
    <tr class="${record.marker ? 'marker' : record.transaction ?? ''} ${record.isNew ? 'new' : ''}" onClick=${open}>
      <td class="time plain"><a href=${href}><span class="unseen">Open the record of </span>${time}</a></td>
      ${hasPartitions && html`<td class="n" data-title="Partition">${record.partition}</td>`}
      <td class="n" data-title="Offset">${record.offset}</td>
      ${record.marker
        ? html`
          <td colspan=${2 + columns.length} class="value plain soft">
            End of a transaction: ${record.marker === 'commit' ? 'committed' : 'aborted'}
          </td>`
        : html`
          <td class="key" data-title="Key"><${Preview} shown=${record.key} none="none" /></td>
          ${columns.map(name => html`
            <td class="column" data-title=${name}><${Preview} shown=${record.fields?.[name]} none="–" /></td>`)}
          <td class="value plain"><${Marks} record=${record} />${record.value && html`<${Preview} shown=${record.value} />`}</td>`}
    </tr>`;
}

/** Why the search has found nothing. The broker marks parts of filters with backticks. */
const Hint = ({ hint }) => html`
  <p class="hint">
    ${hint.text.replace(/^[a-z]/, first => first.toUpperCase()).split('`').map((part, i) => i % 2 ? html`<code>${part}</code>` : part)}
  </p>
  ${hint.filter && html`<a class="button" href=${linkWith({ filter: hint.filter })}>Search for that</a>`}`;

function Nothing({ topic, params, session, send, progress, hint }) {
  if (topic.records !== 0 || params.filter) {
    const text = progress.left || progress.unavailable.length ? 'Nothing found so far.'
      : params.filter ? 'No record matches.' : 'No records here.';
    return html`
      <div class="card nothing">
        <p>${text}${params.live ? ' Waiting for new ones…' : ''}</p>
        ${hint && html`<${Hint} hint=${hint} />`}
      </div>`;
  }
  return html`
    <div class="card nothing first">
      <h2>This topic has no records</h2>
      <p>They appear here as soon as a client writes some.</p>
      ${send && html`
        <button class="primary" onClick=${() => send(example)}>Send an example</button>
        <${Command} text="echo hello | chronik produce ${topic.name} -b ${session.kafka}" />`}
    </div>`;
}

export function Records({ topic, params, session, send }) {
  const search = useSearch(topic.name, params, !!params.live);
  const { records, progress, hint } = search;
  const [dialog, setDialog] = useState(null);
  const close = () => setDialog(null);
  const columns = progress?.columns ?? [];
  const missing = progress?.unavailable ?? [];
  const where = missing.length > 20 ? plural(missing.length, 'partition') : `partition ${missing.join(', ')}`;

  // A partition that was away has records that the list lacks.
  useEffect(() => { if (missing.length && topic.trouble !== 'Leaderless') search.again(); }, [topic.trouble]);
  return html`
    <${Tools} topic=${topic} params=${params} search=${search} />
    <${Problem} error=${search.error} />
    ${missing.length > 0 && html`
      <p class="notice warn">
        Records are missing: no leader answers for ${where}.
      </p>`}
    <${LettersLink} topic=${topic.name} records=${records} />
    ${records.length > 0 && html`<${List} ...${{ topic, records, columns, params }} />`}
    ${!records.length && !search.isRunning && progress && html`<${Nothing} ...${{ topic, params, session, send, progress, hint }} />`}
    ${(records.length > 0 || search.isRunning || params.filter || params.columns || progress?.left > 0)
      && html`<${Status} search=${search} params=${params} open=${setDialog} />`}
    ${dialog === 'columns' && html`<${ColumnsDialog} params=${params} shown=${columns} fields=${search.fields} onClose=${close} />`}
    ${dialog === 'export' && html`<${ExportDialog} topic=${topic.name} params=${params} onClose=${close} />`}
    ${params.open && html`<${RecordDrawer} topic=${topic} params=${params} places=${records.map(placeOf)} send=${send} />`}`;
}
