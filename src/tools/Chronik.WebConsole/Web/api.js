// Requests to /api/v1. Addresses are relative, because a proxy may serve the page below a path.
import { useLayoutEffect, useState } from './hooks.js';
import { query } from './address.js';

export const urlOf = (path, params) => 'api/v1/' + path + query(params);

export const topicPath = name => 'topics/' + encodeURIComponent(name);

/** Browsers and proxies change paths with slashes and dots, and a group's id may have any letters. */
export const groupPlace = (id, below = '') =>
  /^\w[\w.-]*$/.test(id) ? { path: `groups/${id}${below}`, params: {} } : { path: `groups/-${below}`, params: { id } };

const nodeLost = () => Object.assign(new Error('The broker does not answer.'), { isNodeLost: true });

/** Sends a request. Throws an error with the broker's reason, and with the status if there is one. */
export async function request({ method = 'GET', path, params, body, signal }) {
  let answer;
  try {
    // An address with a user and a password cannot be the base of a request.
    const url = new URL(urlOf(path, params), location.origin + location.pathname);
    const json = body === undefined ? {} : { headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
    answer = await fetch(url, { method, signal, ...json });
  } catch (failure) {
    throw signal?.aborted ? failure : nodeLost();
  }
  if (answer.ok) return answer;
  if (answer.status === 502 || answer.status === 504) throw nodeLost(); // A proxy answers for the node.
  const refusal = await answer.json().catch(() => ({}));
  throw Object.assign(new Error(refusal.message ?? `The broker answers with status ${answer.status}.`), { status: answer.status });
}

export const ask = async asked => (await request(asked)).json();

/** The answers that came with the page. Only the first view uses them, because they get old. */
export const firstAnswers = new Map(Object.entries(JSON.parse(document.getElementById('answers').textContent)));

/** The lines of an answer, as many at a time as have arrived. */
export async function* lines(asked) {
  const reader = (await request(asked)).body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '', piece; !(piece = await reader.read()).done;) {
    const whole = (rest + piece.value).split('\n');
    rest = whole.pop();
    yield whole.map(line => JSON.parse(line));
  }
}

/** Makes all views ask again, after a change. */
export const refresh = () => dispatchEvent(new Event('refresh'));

// The polls whose last request did not reach the node, and when the node last answered one.
const lostPolls = new Set();
let answeredAt = firstAnswers.size ? Date.now() : null;

function noteContact(poll, isLost) {
  const wasLost = lostPolls.size > 0;
  if (isLost) lostPolls.add(poll);
  else lostPolls.delete(poll);
  if (wasLost !== lostPolls.size > 0) dispatchEvent(new Event('contact'));
}

/** Returns { lastAt } while the node that serves the page does not answer, and otherwise null. */
export function useLostNode() {
  const [lost, setLost] = useState(null);
  useLayoutEffect(() => {
    const follow = () => setLost(lostPolls.size ? { lastAt: answeredAt } : null);
    addEventListener('contact', follow);
    return () => removeEventListener('contact', follow);
  }, []);
  return lost;
}

/**
 * Asks again and again while the tab is visible. Returns { data, error, at }. The last data stays beside a temporary error, and while other
 * parameters are loading. A path of null asks nothing.
 */
export function usePolled(path, params, seconds = 3) {
  const first = firstAnswers.get(path + query(params));
  const [state, setState] = useState(first ? { path, data: first, at: Date.now() } : {});
  useLayoutEffect(() => {
    if (path === null) return;
    let timer, running;
    const wake = () => document.hidden || load();
    const load = async () => {
      clearTimeout(timer);
      running?.abort();
      const { signal } = running = new AbortController();
      try {
        const data = await ask({ path, params, signal });
        if (signal.aborted) return;
        const wasLost = lostPolls.has(load);
        setState({ path, data, at: answeredAt = Date.now() });
        noteContact(load, false);
        if (wasLost) [...lostPolls].forEach(poll => poll()); // The slower polls need not wait for their turn.
      } catch (error) {
        if (signal.aborted) return;
        noteContact(load, error.isNodeLost);
        setState(old => old.path === path && !(error.status < 500) ? { ...old, error } : { path, error });
        if (error.status === 401) return; // Each request would ask for the password again.
      }
      timer = setTimeout(wake, seconds * 1000);
    };
    if (first) timer = setTimeout(wake, seconds * 1000);
    else load();
    addEventListener('refresh', load);
    addEventListener('visibilitychange', wake);
    return () => {
      clearTimeout(timer);
      running?.abort();
      noteContact(load, false);
      removeEventListener('refresh', load);
      removeEventListener('visibilitychange', wake);
    };
  }, [path, query(params)]);
  return state.path === path ? state : {};
}
