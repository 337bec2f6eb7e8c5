// One topic: its figures, and tabs for its records, its partitions, the groups that read it, and its settings.
import { useState } from './hooks.js';
import { html } from './html.js';
import { link, setParams } from './address.js';
import { topicPath, usePolled } from './api.js';
import { ChangeDialog, Field, Opener } from './change.js';
import { bytes, bytesPerSecond, known, number, plural } from './format.js';
import { GroupTable } from './groups.js';
import { Keys } from './keys.js';
import { DeadLetters } from './letters.js';
import { TopicPartitions } from './partitions.js';
import { Heading, Loaded, Pager, say } from './parts.js';
import { Waiting } from './queues.js';
import { Records } from './records.js';
import { SendDialog } from './send.js';
import { Settings } from './settings.js';
import { recordRate, recordsHint, TopicState, trafficHint, withoutTraffic } from './topics.js';

function AddPartitions({ topic }) {
  const requestOf = ({ count }) => ({ method: 'POST', path: topicPath(topic.name) + '/partitions', body: { count: +count } });
  return html`
    <${Opener} label="Add partitions">${close => html`
      <${ChangeDialog} title="Add partitions" verb="Add" requestOf=${requestOf} onClose=${close}
        onDone=${(_, { body }) => say(`${topic.name} has ${plural(body.count, 'partition')}.`)}>
        <${Field} label="Partitions in all" hint="now ${topic.partitions}">
          <input name="count" type="number" required min=${topic.partitions + 1} defaultValue=${topic.partitions + 1} />
        <//>
      <//>`}
    <//>`;
}

function Readers({ name, params }) {
  const page = usePolled('groups', { topic: name, order: params.order ?? 'lag', offset: params.offset });
  return html`
    <${Loaded} of=${page}>${data => html`
      <${GroupTable} page=${data} order=${params.order ?? 'lag'} nothing="No group reads this topic." /><${Pager} page=${data} />`}
    <//>`;
}

export function Topic({ session, parts: [, name, tab = ''], params }) {
  const answer = usePolled(topicPath(name));
  const [draft, setDraft] = useState(null); // The record in the dialog for sending.
  const [sent, setSent] = useState(0);
  const topic = answer.data?.topic;
  const may = right => answer.data.may.includes(right);
  const send = topic && may('Write') && !topic.isInternal ? setDraft : null;
  const tabs = () => [
    ['', 'Records'], answer.data.keyIndex !== 'off' && ['keys', 'Keys'],
    answer.data.scheduleTarget && ['waiting', 'Waiting'],
    (answer.data.takesDeadLetters || tab === 'dead-letters') && ['dead-letters', 'Dead letters'],
    ['partitions', 'Partitions'], ['groups', 'Groups'], ['settings', 'Settings'],
  ].filter(Boolean).map(([part, title]) =>
    html`<a href=${link(['topics', name, part].filter(Boolean))} aria-current=${tab === part ? 'page' : null}>${title}</a>`);
  const done = ({ record }) => {
    say(record ? `The record is in partition ${record.partition}, at offset ${record.offset}.` : 'The record is written.');
    setParams({ open: null });
    setSent(sent + 1);
  };
  const content = () => {
    if (tab === 'keys') return html`<${Keys} topic=${name} hasVersions=${answer.data.keyIndex === 'versions'} params=${params} />`;
    if (tab === 'waiting') {
      return html`<${Waiting} topic=${name} target=${answer.data.scheduleTarget} mayCancel=${may('Write')} filter=${params.filter} />`;
    }
    if (tab === 'dead-letters') return html`<${DeadLetters} key=${name} topic=${name} params=${params} />`;
    if (tab === 'groups') return html`<${Readers} name=${name} params=${params} />`;
    if (tab === 'settings') return html`<${Settings} topic=${topic} may=${may} params=${params} />`;
    if (tab === 'partitions') {
      return html`
        <${TopicPartitions} name=${name} params=${params}>
          ${may('Alter') && !topic.isInternal && html`<${AddPartitions} topic=${topic} />`}
        <//>`;
    }
    return may('Read')
      ? html`<${Records} key=${sent} topic=${topic} params=${params} session=${session} send=${send} />`
      : html`<p class="card nothing">${session.user} needs the permission Read on this topic to see its records.</p>`;
  };
  return html`
    <${Heading} title=${name} above=${{ name: 'Topics', href: link(['topics']) }} beside=${topic && html`<${TopicState} topic=${topic} />`}>
      ${send && html`<button class="primary" onClick=${() => send({})}>Send a record</button>`}
    <//>
    <${Loaded} of=${answer}>${() => html`
      <p class="brief">
        <span title=${recordsHint}>${known(topic.records) ? plural(topic.records, 'record') : 'Number of records unknown'}</span>
        ${known(topic.bytes) && html`<span>${bytes(topic.bytes)}</span>`}
        <span>${plural(topic.partitions, 'partition')}</span>
        <span>${plural(topic.replicas, 'replica')}</span>
        <span title=${trafficHint}>
          ${known(recordRate(topic)) ? `${number(recordRate(topic))} records/s` : `traffic: ${withoutTraffic(topic)}`}
        </span>
        ${topic.perSecond && html`
          <span>${bytesPerSecond(topic.perSecond.bytesIn)} in</span><span>${bytesPerSecond(topic.perSecond.bytesOut)} out</span>`}
      </p>
      <nav class="tabs" aria-label="Topic">${tabs()}</nav>
      ${content()}
      ${draft && html`
        <${SendDialog} topic=${topic} isSchedule=${!!answer.data.scheduleTarget} record=${draft} onDone=${done}
          onClose=${() => setDraft(null)} />`}`}
    <//>`;
}
