// The schema registry: its subjects, a subject's versions with their differences, and the schemas of records.
import { html } from './html.js';
import { link, setParams } from './address.js';
import { usePolled } from './api.js';
import { Field } from './change.js';
import { plural } from './format.js';
import { Badge, Copy, Filter, Heading, Loaded, Pager, Table } from './parts.js';
import { RegisterSchema, schemaTypes } from './registerSchema.js';

/** @typedef {Record<string, string | undefined>} Params */
/** @typedef {{subject: string, version: number, id: number, type: string, compatibility: string, topic: string | null}} Row */
/** @typedef {{name: string, subject: string, version: number}} Reference */
/** @typedef {{schema: Row, versions: number[], references: Reference[], against: number, lines: {mark: string, text: string}[]}} Answer */

/** @param {Answer['lines']} lines */
const textOf = lines => lines.filter(line => line.mark !== '-').map(line => line.text).join('\n');

/** @param {{subject: string, version: number}} schema */
const versionLink = ({ subject, version }) =>
  html`<a class="within" href=${link(['schemas', subject], { version })}>${subject}, version ${version}</a>`;

/** @param {Row} row */
const topicLink = ({ topic }) => topic ? html`<a class="within" href=${link(['topics', topic])}>${topic}</a>` : '–';

/** @type {{title: string, kind?: string, cell: (row: Row) => unknown}[]} */
const subjectColumns = [
  { title: 'Subject', kind: 'name', cell: row => html`<a href=${link(['schemas', row.subject])}>${row.subject}</a>` },
  { title: 'Type', cell: row => schemaTypes[row.type] },
  { title: 'Topic', cell: topicLink },
  { title: 'Compatibility', cell: row => row.compatibility },
  { title: 'Latest version', kind: 'n', cell: row => row.version },
  { title: 'Id', kind: 'n', cell: row => row.id },
];

/** @param {{params: Params}} props */
export function Subjects({ params }) {
  const page = usePolled('subjects', { filter: params.filter, offset: params.offset }, 10);
  const nothing = params.filter ? 'No subject matches.' : page.data?.mayRegister ? 'No schema is registered yet.' : html`
    No schema is registered. With <code>chronik --registry</code>, serializers and <code>chronik schema register</code> add some.`;
  return html`
    <${Heading} title="Schemas">${page.data?.mayRegister && html`<${RegisterSchema} label="Register schema" />`}<//>
    <div class="tools"><${Filter} value=${params.filter} label="Filter subjects" /></div>
    <${Loaded} of=${page}>${(/** @type {{rows: Row[]}} */ data) => html`
      <${Table} name="Subjects" rows=${data.rows} keyOf=${(/** @type {Row} */ row) => row.subject} columns=${subjectColumns}
        nothing=${nothing} />
      <${Pager} page=${data} />`}
    <//>`;
}

/** @param {{label: string, chosen: number, versions: number[], choose: (version: string) => void}} props */
const VersionChoice = ({ label, chosen, versions, choose }) => html`
  <label class="switch">${label}
    <select value=${`${chosen}`} onChange=${(/** @type {{target: HTMLSelectElement}} */ event) => choose(event.target.value)}>
      ${[...new Set([...versions, chosen])].map(version => html`<option value=${version}>${version}</option>`)}
    </select>
  </label>`;

/** @param {Answer['lines'][number]} line */
function schemaLine({ mark, text }) {
  if (mark === '+') return html`<ins>${`+ ${text}`}</ins>`;
  return mark === '-' ? html`<del>${`- ${text}`}</del>` : html`<span>${`  ${text}`}</span>`;
}

/** @param {Answer} props */
const SubjectVersion = ({ schema, versions, references, against, lines }) => html`
  <p class="brief">
    <span>id ${schema.id}</span><span>${plural(versions.length, 'version')}</span><span>compatibility ${schema.compatibility}</span>
    ${schema.topic && html`<span>topic ${topicLink(schema)}</span>`}
  </p>
  <div class="tools">
    <${VersionChoice} label="Version" chosen=${schema.version} versions=${versions}
      choose=${(/** @type {string} */ version) => setParams({ version, against: null })} />
    ${versions.length > 1 && html`
      <${VersionChoice} label="Compared with" chosen=${against} versions=${versions}
        choose=${(/** @type {string} */ version) => setParams({ against: version })} />`}
    <${Copy} text=${textOf(lines)} label="Copy the schema" />
  </div>
  ${references.map(one => html`<p><code>${one.name}</code> is ${versionLink(one)}.</p>`)}
  <pre class="card schema">${lines.map(schemaLine)}</pre>`;

/** @param {{parts: string[], params: Params}} props */
export function Subject({ parts: [, subject], params }) {
  const answer = usePolled('schema', { subject, version: params.version, against: params.against }, 30);
  const type = answer.data && html`<${Badge}>${schemaTypes[answer.data.schema.type]}<//>`;
  return html`
    <${Heading} title=${subject} above=${{ name: 'Schemas', href: link(['schemas']) }} beside=${type}>
      ${answer.data?.mayRegister && html`
        <${RegisterSchema} label="New version"
          draft=${{ subject, type: answer.data.schema.type, schema: textOf(answer.data.lines), references: answer.data.references }} />`}
    <//>
    <${Loaded} of=${answer}>${(/** @type {Answer} */ data) => html`<${SubjectVersion} ...${data} />`}<//>`;
}

/** @param {{schema: Row & {problem: string | null, note: string | null}}} props The schema that a key or a value names. */
export const RecordSchema = ({ schema }) => schema.problem
  ? html`<p class="notice warn">These bytes begin like ${versionLink(schema)}, but do not fit it: ${schema.problem}</p>`
  : html`<p class="soft">${schemaTypes[schema.type]} with id ${schema.id}: ${versionLink(schema)}</p>
    ${schema.note && html`<p class="notice warn">${schema.note}</p>`}`;

/**
 * The fields that send JSON with a topic's schemas. Their names are parameters of the API.
 * @param {{topic: string, parts: string[]}} props The parts are those that the user can edit.
 */
export function SchemaFields({ topic, parts }) {
  /** @type {Row[]} */
  const rows = usePolled('subjects', { topic }, 3600).data?.rows ?? [];
  return parts.flatMap(part => rows.filter(row => row.subject.endsWith(`-${part}`)).map(row => html`
    <label class="switch">
      <input type="checkbox" name="${part}-schema" value=${row.version} defaultChecked=${true} />
      Write the ${part} as ${schemaTypes[row.type]}: ${row.subject}, version ${row.version}
    </label>
    ${row.type === 'PROTOBUF' && html`
      <${Field} label="Message of the ${part}" hint="optional"><input name="${part}-message" placeholder="the first one" /><//>`}`));
}

/** @param {Params} fields */
export const schemaParams = fields => Object.fromEntries(Object.entries(fields).filter(([name]) => /-(schema|message)$/.test(name)));
