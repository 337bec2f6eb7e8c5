// The frame of the console: the navigation, the keyboard, and the view that the address names.
import { useLayoutEffect, useRef, useState } from './hooks.js';
import { html } from './html.js';
import { render } from './render.js';
import { go, link, useAddress } from './address.js';
import { firstAnswers, useLostNode, usePolled } from './api.js';
import { Clients } from './clients.js';
import { plural, showsUtc, switchZone } from './format.js';
import { Group } from './group.js';
import { Groups } from './groups.js';
import { NodeLost } from './health.js';
import { Nodes } from './nodes.js';
import { Overview } from './overview.js';
import { Partitions } from './partitions.js';
import { Badge, Dialog, Heading, isTyping, Loaded } from './parts.js';
import { shownProblems } from './problems.js';
import { Rights } from './rights.js';
import { Subject, Subjects } from './schemas.js';
import { Topic } from './topic.js';
import { Topics } from './topics.js';

// `one` is the view of a single item. Only operators see the pages that need Describe on the cluster.
const pages = [
  { part: '', title: 'Overview', key: 'o', view: Overview },
  { part: 'topics', title: 'Topics', key: 't', view: Topics, one: Topic },
  { part: 'groups', title: 'Groups', key: 'g', view: Groups, one: Group },
  { part: 'schemas', title: 'Schemas', key: 's', view: Subjects, one: Subject },
  { part: 'clients', title: 'Clients', key: 'c', view: Clients, isForOperators: true },
  { part: 'nodes', title: 'Nodes', key: 'n', view: Nodes, isForOperators: true },
  { part: 'partitions', title: 'Partitions', key: 'p', view: Partitions, isForOperators: true },
  { part: 'rights', title: 'ACLs', key: 'r', view: Rights, isForOperators: true },
];

const isOperator = session => session.may.includes('Describe');

const NotFound = () => html`<${Heading} title="No such page" /><p><a href=${link([])}>Go to the overview</a></p>`;

function Help({ onClose }) {
  const keys = [
    ['/', 'Search or filter'], ['j k', 'Next or previous row or record'], ['Enter', 'Open the row'], ['Esc', 'Close'],
    ...pages.map(page => [`g ${page.key}`, page.title]), ['?', 'This help'],
  ];
  return html`
    <${Dialog} title="Keyboard" onClose=${onClose}>
      <dl class="list">${keys.map(([pressed, does]) =>
        html`<dt>${pressed.split(' ').map(key => html`<kbd>${key}</kbd>`)}</dt><dd>${does}</dd>`)}</dl>
      <p>Scripts can do all that this console does: <a class="within" href="api/v1/openapi.json">the API in OpenAPI</a>.</p>
    <//>`;
}

function moveInRows(by) {
  const links = [...document.querySelectorAll('main tbody td:first-child a')];
  const at = links.findIndex(one => one.closest('tr').contains(document.activeElement));
  links[Math.max(0, Math.min(links.length - 1, at + by))]?.focus();
}

function useKeyboard(showHelp) {
  useLayoutEffect(() => {
    let isGoing = false; // True after g.
    const press = event => {
      if (isTyping(event) || document.querySelector('dialog[open]')) return;
      const page = isGoing && pages.find(one => one.key === event.key);
      isGoing = !isGoing && event.key === 'g';
      if (page) go([page.part]);
      else if (event.key === '/') document.querySelector('main input[type=search]')?.focus();
      else if (event.key === '?') showHelp();
      else if (event.key === 'j' || event.key === 'k') moveInRows(event.key === 'j' ? 1 : -1);
      else return;
      event.preventDefault();
    };
    addEventListener('keydown', press);
    return () => removeEventListener('keydown', press);
  }, []);
}

/** The last change that was made. Screen readers read it aloud. */
function Said() {
  const [text, setText] = useState('');
  useLayoutEffect(() => {
    let timer;
    const show = event => { setText(event.detail); clearTimeout(timer); timer = setTimeout(() => setText(''), 6000); };
    addEventListener('say', show);
    return () => removeEventListener('say', show);
  }, []);
  return html`<div class="said" role="status">${text && html`<p>${text}</p>`}</div>`;
}

const Alarm = ({ found }) =>
  found.length > 0 && html`<a href=${link([])}><${Badge} kind=${found[0].level}>${plural(found.length, 'problem')}<//></a>`;

function Console() {
  const { parts, params } = useAddress();
  const caller = usePolled('session', {}, 30);
  const session = caller.data && { ...caller.data, isOperator: isOperator(caller.data) };
  const page = pages.find(one => one.part === (parts[0] ?? ''));
  const cluster = usePolled(session?.isOperator || (session && page?.part === 'nodes') ? 'cluster' : null);
  const lost = useLostNode();
  const failures = usePolled('failures', {}, page?.view === Overview ? 5 : 10);
  const problems = lost ? [] : shownProblems(cluster, failures);
  const [hasHelp, setHelp] = useState(false);
  const [, setUtc] = useState(showsUtc());
  const main = useRef();
  useKeyboard(() => setHelp(true));

  // A link inside a view goes away with the view, so the focus needs a new place.
  const place = JSON.stringify(parts.slice(0, 2));
  const firstPlace = useRef(place);
  useLayoutEffect(() => {
    if (firstPlace.current === place) return;
    firstPlace.current = null;
    if (!main.current.contains(document.activeElement)) main.current.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);

  const View = (parts.length > 1 ? page?.one : page?.view) ?? NotFound;
  return html`
    <header>
      <button class="skip" onClick=${() => main.current.focus()}>Skip to the content</button>
      <a class="brand" href=${link([])}><img src="page/icon.svg" alt="" width="24" height="24" />Chronik</a>
      <nav aria-label="Pages">
        ${pages.filter(one => !one.isForOperators || session?.isOperator).map(one =>
          html`<a href=${link([one.part])} aria-current=${one === page ? 'page' : null}>${one.title}</a>`)}
      </nav>
      <div class="aside">
        <${Alarm} found=${lost ? [{ level: 'bad' }] : problems} />
        ${session && session.user !== 'User:ANONYMOUS' && html`<span class="soft user">${session.user.replace(/^User:/, '')}</span>`}
        <button class="quiet" title="Switch between local time and UTC" onClick=${() => { switchZone(); setUtc(showsUtc()); }}>
          ${showsUtc() ? 'UTC' : 'Local time'}
        </button>
        <button class="quiet" aria-label="Help" onClick=${() => setHelp(true)}>?</button>
      </div>
    </header>
    <main ref=${main} tabindex="-1">
      ${lost && html`<${NodeLost} lastAt=${lost.lastAt} session=${session} cluster=${cluster.data} />`}
      ${session ? html`<${View} key=${place} ...${{ session, cluster, failures, problems, parts, params }} />`
        : html`<${Loaded} of=${caller} />`}
      ${hasHelp && html`<${Help} onClose=${() => setHelp(false)} />`}
      <${Said} />
    </main>`;
}

render(html`<${Console} />`, document.getElementById('console'));
firstAnswers.clear();
