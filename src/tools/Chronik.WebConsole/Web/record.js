// One record in full, in a drawer beside the list. The page never parses a value, so large numbers stay exact.
import { useState } from './hooks.js';
import { html } from './html.js';
import { linkWith, setParams } from './address.js';
import { ask, topicPath, urlOf, usePolled } from './api.js';
import { bytes, duration, moment, zone } from './format.js';
import { Badge, Copy, Dialog, isTyping, Loaded, Problem } from './parts.js';
import { RecordSchema } from './schemas.js';

const formats = { text: 'Text', json: 'JSON', msgpack: 'MessagePack', int: 'Integer', float: 'Float', uuid: 'UUID', hex: 'Hex' };
const largeBytes = 65536;
const colouredLength = 20000;
const tokens = /("(?:[^"\\]|\\.)*"?:?|-?\d[\d.eE+-]*|true|false|null)/;

const transactions = {
  committed: ['good', 'committed', 'Written in a transaction that was committed'],
  aborted: ['bad', 'aborted', 'Its transaction was aborted. Consumers with read_committed never get this record'],
  pending: ['warn', 'pending', 'A transaction is still open. Consumers with read_committed do not get this record yet'],
};

const isJson = shown => shown.format === 'json' || shown.format === 'msgpack';

/** A piece of a text, with the search's hits marked. `start` is its place in the whole text. */
function marked(piece, start, hits = []) {
  const parts = [];
  let at = 0;
  for (const hit of hits.filter(one => one.end > start && one.start < start + piece.length)) {
    const from = Math.max(0, hit.start - start);
    parts.push(piece.slice(at, from), html`<mark>${piece.slice(from, at = hit.end - start)}</mark>`);
  }
  return parts.length ? [...parts, piece.slice(at)] : piece;
}

/** The text of a key or a value, with colours for JSON. */
export function Code({ shown }) {
  const kindOf = token => token.endsWith(':') ? 'field' : token[0] === '"' ? 'string' : 'literal';
  let end = 0;
  const text = (isJson(shown) && shown.text.length < colouredLength ? shown.text.split(tokens) : [shown.text]).map((part, i) => {
    const piece = marked(part, end, shown.hits);
    end += part.length;
    return i % 2 ? html`<span class="json-${kindOf(part)}">${piece}</span>` : piece;
  });
  return [text, shown.isCut && '…'];
}

/** Marks what is special about a record. */
export function Marks({ record }) {
  const [kind, word, meaning] = transactions[record.transaction] ?? [];
  return html`
    ${word && html`<${Badge} kind=${kind} title=${meaning}>${word}<//>`}
    ${!record.value && !record.marker && html`
      <${Badge} kind="warn" title="No value: in a compacted topic it deletes its key">tombstone<//>`}
    ${record.value?.bytes > largeBytes && html`<${Badge}>${bytes(record.value.bytes)}<//>`}`;
}

/** Chooses the format of all keys or all values. `found` is the format that is shown. */
export const FormatChoice = ({ part, params, found }) => html`
  <select class="quiet" aria-label="Format of ${part}s" value=${params[part] ?? ''}
    onChange=${event => setParams({ [part]: event.target.value })}>
    <option value="">${found && !params[part] ? `Auto: ${formats[found]}` : 'Auto'}</option>
    ${Object.entries(formats).map(([name, title]) => html`<option value=${name}>${title}</option>`)}
  </select>`;

/** Filters for records that are like this one. The broker writes each field of JSON on a line, indented by its depth. */
function likeThis({ key, value }) {
  const isShort = key && !key.isCut && /^[\w.:@-]{1,60}$/.test(key.text) && key.format !== 'hex';
  const found = isShort ? [key.format === 'text' ? `key = "${key.text}"` : `key = ${key.text}`] : [];
  const path = [];
  for (const line of value && isJson(value) ? value.text.split('\n', 200).slice(0, -1) : []) {
    const [, indent, name, rest] = /^( *)(?:"(.*?)": )?(.*?),?$/.exec(line) ?? [, ''];
    path.length = indent.length / 2;
    path.push(name);
    const names = path.filter(one => one !== undefined);
    if (!name || !names.every(one => /^[\w-]+$/.test(one)) || !/^("[^"\\]{1,40}"|[\w.+-]+)$/.test(rest)) continue;
    const field = (/^(key|value|headers?)$/.test(names[0]) ? 'value.' : '') + names.join('.');
    found.push(`${field} = ${rest}`);
  }
  return [...new Set(found)].slice(0, 8);
}

function Part({ part, title, shown, path, params }) {
  if (!shown) return html`<h3>${title}</h3><p class="soft">The record has no ${part}.</p>`;
  return html`
    <div class="titled between">
      <div class="titled"><h3>${title}</h3><span class="soft">${bytes(shown.bytes)}</span></div>
      <div class="titled">
        <${FormatChoice} part=${part} params=${params} found=${shown.format} />
        ${!shown.isCut && html`<${Copy} text=${shown.text} label="Copy the ${part}" />`}
        <a class="button quiet" href=${urlOf(`${path}/${part}`)} aria-label="Download the ${part}" download>Download</a>
      </div>
    </div>
    ${shown.schema && html`<${RecordSchema} schema=${shown.schema} />`}
    ${params[part] && params[part] !== shown.format && html`
      <p class="notice note">These bytes are not ${formats[params[part]]}. They are shown as ${formats[shown.format]}.</p>`}
    ${shown.isCut && html`<p class="notice note">This is only the beginning. The download has all ${bytes(shown.bytes)}.</p>`}
    <pre class=${shown.format}><${Code} shown=${shown} /></pre>`;
}

function Details({ record, path, params }) {
  const alike = likeThis(record);
  const age = (Date.now() - record.timestamp) / 1000;
  return html`
    <p class="brief">
      <span>${moment(record.timestamp)} ${zone(record.timestamp)}</span>
      ${record.timestamp >= 0 && age >= 0 && html`<span>${duration(age)} ago</span>`}
    </p>
    ${record.transaction && html`<p class="notice ${transactions[record.transaction][0]}">${transactions[record.transaction][2]}.</p>`}
    ${record.marker ? html`<p>The broker wrote this marker to ${record.marker} a transaction. Consumers never get it.</p>` : html`
      <${Part} part="key" title="Key" shown=${record.key} path=${path} params=${params} />
      <${Part} part="value" title="Value" shown=${record.value} path=${path} params=${params} />
      ${!record.value && html`<p class="notice warn">This is a tombstone. In a compacted topic it deletes its key.</p>`}
      ${record.headerCount > 0 && html`
        <h3>Headers${record.headerCount > record.headers.length ? `: the first ${record.headers.length} of ${record.headerCount}` : ''}</h3>
        <dl class="list">
          ${record.headers.map(one => html`
            <dt>${one.name}</dt><dd>${one.value ? html`<code><${Code} shown=${one.value} /></code>` : 'none'}</dd>`)}
        </dl>`}
      ${alike.length > 0 && html`
        <h3>Find records like this</h3>
        <div class="chips">
          ${alike.map(filter => html`<a href=${linkWith({ filter, open: null, partition: null })}>${filter}</a>`)}
        </div>`}`}`;
}

/** Shows the record that the parameter `open` names. `places` are the records of the list, for j and k. */
export function RecordDrawer({ topic, params, places, send }) {
  const [partition, offset] = params.open.split('@');
  const path = `${topicPath(topic.name)}/records/${encodeURIComponent(partition)}/${encodeURIComponent(offset)}`;
  const record = usePolled(path, { key: params.key, value: params.value, filter: params.filter }, 3600);
  const [error, setError] = useState(null);
  const at = places.indexOf(params.open);
  const neighbour = by => at >= 0 && places[at + by];
  const move = by => neighbour(by) && setParams({ open: neighbour(by) });
  const keys = event => { if (!isTyping(event) && 'jk'.includes(event.key)) move(event.key === 'j' ? 1 : -1); };
  const again = () => ask({ path: path + '/record' })
    .then(whole => send({ ...whole, partition: whole.key === null ? null : whole.partition }), setError);
  return html`
    <${Dialog} title="Partition ${partition}, offset ${offset}" kind="drawer" onKeyDown=${keys} onClose=${() => setParams({ open: null })}>
      <${Loaded} of=${record}>${data => html`<${Details} record=${data} path=${path} params=${params} />`}<//>
      <${Problem} error=${error} />
      <div class="actions">
        <button aria-disabled=${!neighbour(-1)} title="Key: k" onClick=${() => move(-1)}>Previous</button>
        <button aria-disabled=${!neighbour(1)} title="Key: j" onClick=${() => move(1)}>Next</button>
        ${send && record.data && !record.data.marker && html`<button class="primary" onClick=${again}>Send again</button>`}
      </div>
    <//>`;
}
