// The first page: how the cluster is, and the ways to its topics and groups. A fresh broker helps with the first record.
import { html } from './html.js';
import { link } from './address.js';
import { usePolled } from './api.js';
import { backupSummary } from './backup.js';
import { ClusterCharts } from './charts.js';
import { ClusterPicture } from './clusterPicture.js';
import { count } from './format.js';
import { GroupTable } from './groups.js';
import { Health } from './health.js';
import { Command, Facts, Figure, Heading, Loaded, Section, Soft } from './parts.js';
import { CreateTopic, TopicTable } from './topics.js';

function Welcome({ session, defaults }) {
  return html`
    <section class="card welcome" aria-label="First steps">
      <h2>Your broker is running. Send it a first record.</h2>
      <div class="ways">
        <div>
          <h3>Here</h3>
          <p>Records live in topics. Create one, and the console helps you with the record.</p>
          <${CreateTopic} label="Create your first topic" defaults=${defaults} />
        </div>
        <div>
          <h3>In a terminal</h3>
          <p>One line creates a topic, and writes a record to it. The topic then appears here.</p>
          <${Command} text="echo hello | chronik produce greetings -b ${session.kafka}" />
        </div>
        <div>
          <h3>From your program</h3>
          <p>Any Kafka client connects unchanged, in any language. Give it this setting.</p>
          <${Command} text="bootstrap.servers=${session.kafka}" />
        </div>
      </div>
    </section>`;
}

// FirstView.cs sends the answer to this request with the page.
const largest = { order: 'records', limit: 5 };

function groupCount({ total, isIncomplete }) {
  if (!isIncomplete) return count(total);
  return total ? `at least ${count(total)}` : html`<${Figure} />`;
}

const partitionCount = ({ all, internal = 0 }) =>
  html`${count(all - internal)}${internal > 0 && html` <small class="soft">+ ${count(internal)} internal</small>`}`;

/** Groups that only mark handled letters read nothing. Without a lag they come last, so they take no reader's place. */
const onlyReaders = page => ({ ...page, rows: page.rows.filter(group => !group.id.startsWith('chronik.letters.')) });

/** The message of an outage explains missing groups, so the table needs no warning of its own then. */
const SlowGroups = ({ page, hasOutage }) => page.isIncomplete && hasOutage
  ? html`<${GroupTable} page=${{ ...page, isIncomplete: false }} isShort nothing="The groups are not known at the moment." />`
  : html`<${GroupTable} page=${page} isShort />`;

export function Overview({ session, cluster, failures, problems }) {
  const groups = usePolled('groups', { order: 'lag', limit: 5 }, 5); // The answer to this request comes with the page.
  const topics = usePolled(session.refusal ? null : 'topics', largest);
  const report = cluster.data;
  const isFresh = topics.data?.total === 0 && session.mayCreateTopics;
  const isPresent = report && !cluster.error;
  const picture = isPresent && html`<${Section} title="Cluster"><${ClusterPicture} cluster=${report} /><//>`;
  return html`
    <${Heading} title="Overview">${report && html`<${Soft}>Cluster ${report.clusterId}, seen by node ${report.self}<//>`}<//>
    ${session.isOperator && html`<${Loaded} of=${cluster}>${() => null}<//>`}
    <${Health} cluster=${cluster} problems=${problems}
      lacksGroups=${[groups, failures].some(one => !one.data || one.error || one.data.isIncomplete)} />
    ${isFresh ? html`<${Welcome} session=${session} defaults=${topics.data.defaults} />${picture}` : html`
      <${Facts} facts=${[
        !session.refusal && { name: 'Topics', href: link(['topics']), value: count(topics.data?.total) },
        { name: 'Groups', href: link(['groups']), value: groups.data ? groupCount(groups.data) : count(null) },
        report && { name: 'Partitions', href: link(['partitions']), value: partitionCount(report.partitions) },
        report && {
          name: 'Nodes up', href: link(['nodes']),
          value: isPresent ? `${report.nodes.filter(one => one.state === 'up').length} of ${report.nodes.length}` : html`<${Figure} />`,
        },
      ]} />
      ${picture}
      ${isPresent && report.backup && html`<${Section} title="Backup"><p class="notice">${backupSummary(report.backup, report)}</p><//>`}
      <div class="pair">
        <${Section} title="Largest topics">
          ${session.refusal
            ? html`<p class="card nothing">${session.refusal}. <a class="within" href=${link(['topics'])}>Try to open the topics</a></p>`
            : html`<${Loaded} of=${topics}>${page => html`<${TopicTable} page=${page} isShort />`}<//>`}
        <//>
        <${Section} title="Groups with most lag">
          <${Loaded} of=${groups}>${page => html`
            <${SlowGroups} page=${onlyReaders(page)} hasOutage=${problems.some(one => one.kind === 'outage')} />`}
          <//>
        <//>
      </div>`}
    ${report && !isFresh && html`<${Section} title="Activity"><${ClusterCharts} samples=${report.samples} /><//>`}`;
}
