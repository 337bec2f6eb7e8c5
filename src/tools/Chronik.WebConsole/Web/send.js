// Writes a record: a new one, or one that is sent again.
import { html } from './html.js';
import { topicPath } from './api.js';
import { ChangeDialog, Field } from './change.js';
import { LaterFields, laterParams, withScheduleId } from './later.js';
import { SchemaFields, schemaParams } from './schemas.js';

const editableLength = 65536;

export const example = { key: 'order-1', value: '{"customer": "anna", "item": "tea", "amount": 2}' };

/** Binary and very long parts cannot be edited. They are sent as they are. */
const isFixed = (record, part) => `${part}Base64` in record || record[part]?.length > editableLength
  || record[part]?.includes('\0') || record.headers?.some(one => one.key === `__${part}_schema_id`);

const hasFixedHeaders = record => (record.headers ?? [])
  .some(one => typeof one.value !== 'string' || /[=\r\n]/.test(one.key) || /[\r\n]/.test(one.value));

const headerLines = record => (record.headers ?? []).map(one => `${one.key}=${one.value}`).join('\n');

function readHeaders(text) {
  return text.split(/\r?\n/).filter(line => line.trim()).map(line => {
    const equals = line.indexOf('=');
    if (equals < 1) throw new Error(`Write each header on a line of its own, as NAME=VALUE: ${line}`);
    return { key: line.slice(0, equals), value: line.slice(equals + 1) };
  });
}

/** A part of the request. Fields change the ends of lines, so a part that was not edited is taken from the record. */
function partOf(record, part, typed) {
  if (`${part}Base64` in record) return { [`${part}Base64`]: record[`${part}Base64`] };
  const lines = text => text.replace(/\r\n?/g, '\n');
  if (typed === undefined || (typeof record[part] === 'string' && lines(typed) === lines(record[part]))) return { [part]: record[part] };
  return part === 'key' && !typed ? {} : { [part]: lines(typed) };
}

/** The record has the form that `chronik consume --json` prints. */
export function SendDialog({ topic, isSchedule, record, onDone, onClose }) {
  const requestOf = fields => {
    const headers = withScheduleId(fields.headers === undefined ? record.headers : readHeaders(fields.headers), fields);
    return {
      method: 'POST',
      path: topicPath(topic.name) + '/records',
      params: { partition: fields.partition, ...schemaParams(fields), ...laterParams(fields) },
      body: {
        ...partOf(record, 'key', fields.key),
        ...fields.tombstone ? { value: null } : partOf(record, 'value', fields.value),
        ...headers.length ? { headers } : {},
      },
    };
  };
  const fixed = html`<input disabled value="Stays as it is: binary, or too long to edit" />`;
  const text = (name, rows, value, placeholder) =>
    html`<textarea name=${name} rows=${rows} spellcheck=${false} placeholder=${placeholder} defaultValue=${value ?? ''} />`;
  return html`
    <${ChangeDialog} title="Send a record to ${topic.name}" verb="Send" requestOf=${requestOf} onDone=${onDone} onClose=${onClose}>
      <div class="fields wide">
        <${Field} label="Key" hint="optional">${isFixed(record, 'key') ? fixed : text('key', 1, record.key, example.key)}<//>
        <${Field} label="Partition">
          <input name="partition" type="number" min="0" max=${topic.partitions - 1} placeholder="by key"
            defaultValue=${record.partition ?? ''} />
        <//>
      </div>
      <${Field} label="Value" hint="text or JSON">${isFixed(record, 'value') ? fixed : text('value', 7, record.value, example.value)}<//>
      <${SchemaFields} topic=${topic.name} parts=${['key', 'value'].filter(part => !isFixed(record, part))} />
      ${isSchedule && html`<${LaterFields} />`}
      <${Field} label="Headers" hint="optional, one NAME=VALUE on each line">
        ${hasFixedHeaders(record) ? fixed : text('headers', 2, headerLines(record))}
      <//>
      <label class="switch">
        <input type="checkbox" name="tombstone" defaultChecked=${record.value === null} />Tombstone: send no value
      </label>
    <//>`;
}
