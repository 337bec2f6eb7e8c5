// Registers a schema: the first one of a subject, or its next version.
import { html } from './html.js';
import { go } from './address.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { readPairs } from './pairs.js';
import { say } from './parts.js';

/** @typedef {{name: string, subject: string, version: number}} Reference */
/** @typedef {{subject: string, type: string, schema: string, references: Reference[]}} Draft */

/** @type {Record<string, string>} */
export const schemaTypes = { AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' };

const latest = -1;
const referenceForm = 'NAME=SUBJECT or NAME=SUBJECT@VERSION';
const example = '{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}';

/** @type {(pair: [string, string]) => Reference} */
function referenceOf([name, text]) {
  const [, subject = text, version = latest] = /^(.+)@(\d+)$/.exec(text) ?? [];
  return { name, subject, version: +version };
}

/** @param {Record<string, string>} fields */
const requestOf = ({ subject, type, schema, references }) => ({
  method: 'POST',
  path: 'subjects',
  body: { subject: subject.trim(), type, schema, references: readPairs(references, referenceForm).map(referenceOf) },
});

/** @type {(change: unknown, request: {body: Draft}) => void} */
function showSubject(_, { body }) {
  say('The schema is registered.');
  go(['schemas', body.subject], {});
}

/** @param {{label: string, draft?: Draft}} props The draft fills the form. */
export const RegisterSchema = ({ label, draft }) => html`
  <${Opener} label=${label} kind="primary">${(/** @type {() => void} */ close) => html`
    <${ChangeDialog} title="Register a schema" verb="Register" requestOf=${requestOf} onDone=${showSubject} onClose=${close}>
      <div class="fields">
        <${Field} label="Subject" hint="TOPIC-value or TOPIC-key">
          <input name="subject" required placeholder="orders-value" autocomplete="off" spellcheck=${false}
            defaultValue=${draft?.subject ?? ''} />
        <//>
        <${Field} label="Type">
          <select name="type">
            ${[...new Set([draft?.type ?? 'AVRO', ...Object.keys(schemaTypes)])].map(type =>
              html`<option value=${type}>${schemaTypes[type]}</option>`)}
          </select>
        <//>
      </div>
      <${Field} label="Schema">
        <textarea name="schema" required rows="12" spellcheck=${false} placeholder=${example} defaultValue=${draft?.schema ?? ''} />
      <//>
      <${Field} label="References" hint="optional, ${referenceForm} on each line">
        <textarea name="references" rows="2" spellcheck=${false}
          defaultValue=${draft?.references.map(one => `${one.name}=${one.subject}@${one.version}`).join('\n') ?? ''} />
      <//>
    <//>`}
  <//>`;
