// Runs a search for records: shows them while they arrive, stops it, continues it, and adds new records.
import { useEffect, useLayoutEffect, useRef, useState } from './hooks.js';
import { lines, topicPath } from './api.js';

const liveRowsMax = 500;

export const placeOf = record => `${record.partition}@${record.offset}`;

/** A stopped search repeats the records that came after its last bookmark. */
const distinct = records => [...new Map(records.map(record => [placeOf(record), record])).values()];

const begun = { records: [], fields: [], read: 0, bytes: 0, skipped: 0, isRunning: true };

const claimOf = hint => hint?.text.replace(' that was read', '').split(';')[0];

/** Each request explains only the records that it has read. So a hint stays only while all requests agree. */
function learn(before, last) {
  const fields = [...new Set([...before.fields, ...last.fields ?? []])];
  if (!before.read) return { fields, hint: last.hint };
  return { fields, hint: !last.read || claimOf(before.hint) === claimOf(last.hint) ? before.hint : null };
}

/**
 * Searches a topic, and again whenever the parameters change. Without `from`, the newest records come first.
 * Returns the state, with stop() and more(). Its progress is the broker's last line; read and bytes count all requests.
 */
export function useSearch(topic, { from, filter, partition, key, value, columns }, isLive) {
  const [state, setState] = useState(begun);
  const running = useRef();
  const order = from ? 'oldest' : 'newest';
  const asked = { method: 'POST', path: topicPath(topic) + '/search', params: { order, filter, partition, key, value, columns } };

  async function search(range, before) {
    const { signal } = running.current = new AbortController();
    let now = { ...before, isRunning: true, error: null };
    setState(now);
    try {
      for await (const some of lines({ ...asked, body: range, signal })) {
        const progress = some.findLast(line => line.progress)?.progress;
        now = { ...now, records: distinct([...now.records, ...some.filter(line => line.record).map(line => line.record)]) };
        if (progress) {
          const [read, bytes] = [before.read + progress.read, before.bytes + progress.bytes];
          now = { ...now, progress, end: now.end ?? progress.end, read, bytes, ...learn(before, progress) };
        }
        if (!signal.aborted) setState(now);
      }
      if (!now.progress?.ended) throw new Error('The broker has broken off the search.');
      if (now.progress.ended === 'error') throw new Error(now.progress.why);
    } catch (error) {
      now = { ...now, error };
    }
    if (!signal.aborted) setState({ ...now, isRunning: false });
  }

  const again = () => { running.current?.abort(); search({ from }, begun); };
  useLayoutEffect(() => {
    again();
    return () => running.current.abort();
  }, [topic, from, filter, partition, key, value, columns]);

  // Live view asks once a second, so a tab holds no connection and no search open. An empty list waits for its first record, too.
  const waits = !from && !state.isRunning && !!state.end
    && (isLive || (!filter && !state.records.length && state.progress.ended === 'done'));
  useEffect(() => {
    if (!waits) return;
    const stop = new AbortController();
    const timer = setTimeout(async () => {
      const found = [];
      let change = {};
      try {
        const newer = document.hidden ? [] : lines({ ...asked, body: { from: state.end }, signal: stop.signal });
        for await (const some of newer) found.push(...some);
        const last = found.at(-1)?.progress;
        if (last?.ended === 'error') throw new Error(last.why);
        if (last?.ended) {
          const records = distinct([...found.filter(line => line.record).map(line => ({ ...line.record, isNew: true })), ...state.records]);
          change = {
            records: records.slice(0, liveRowsMax), isTrimmed: state.isTrimmed || records.length > liveRowsMax, end: last.end, error: null,
            read: state.read + last.read, skipped: state.skipped + last.left, ...learn(state, last),
            progress: { ...state.progress, unavailable: last.unavailable },
          };
        }
      } catch (error) {
        change = { error };
      }
      if (!stop.signal.aborted) setState({ ...state, ...change });
    }, 1000);
    return () => { clearTimeout(timer); stop.abort(); };
  }, [waits, state]);

  return {
    ...state,
    again,
    stop: () => { running.current.abort(); setState(now => ({ ...now, isRunning: false })); },
    more: () => search(from ? { from: state.progress.next } : { to: state.progress.next }, state),
  };
}
