// Small line charts. The caption has the present value, or the one under the pointer.
import { useState } from './hooks.js';
import { html } from './html.js';
import { bytesPerSecond, clock, duration, known, milliseconds, number, perSecond } from './format.js';

const [width, height] = [300, 60];

/** The runs of known values, as points. An unknown value leaves a gap. */
function runs(values, xs, top) {
  const all = [[]];
  values.forEach((value, i) =>
    known(value) ? all.at(-1).push([xs[i], (height - 1 - (height - 6) * value / top).toFixed(1)]) : all.push([]));
  return all.filter(run => run.length).map(run => [[run[0][0] - 0.5, run[0][1]], ...run]);
}

/** The newest value; nothing if it is too old. */
export const last = values => values.slice(-3).findLast(known) ?? null;

/** Draws series of { name, values } at times in milliseconds. The chart begins at the first known value, and spans at least a minute. */
export function Chart({ title, form, times, series }) {
  const [at, setAt] = useState(null);
  const first = times.findIndex((_, i) => series.some(one => known(one.values[i])));
  const span = Math.max(60000, first < 0 ? 0 : times.at(-1) - times[first]);
  const xs = times.map(time => width - (times.at(-1) - time) / span * width);
  const all = series.flatMap(one => one.values.filter(known));
  const top = Math.max(1e-9, ...all);
  const point = event => {
    const box = event.currentTarget.getBoundingClientRect();
    const x = (event.clientX - box.left) / box.width * width;
    setAt(xs.reduce((best, one, i) => Math.abs(one - x) < Math.abs(xs[best] - x) ? i : best, 0));
  };
  const highest = all.length ? 'highest ' + form(Math.max(...all)) : 'no values yet';
  return html`
    <figure class="card">
      <figcaption>
        <span>${title}</span>
        <b>${series.map((one, i) => html`
          <span class=${series.length > 1 ? 'key s' + i : null}>
            ${one.name && html`<small>${one.name} </small>`}${form(at === null ? last(one.values) : one.values[at])}
          </span>`)}
        </b>
      </figcaption>
      <svg viewBox="0 0 ${width} ${height}" preserveAspectRatio="none" role="img" aria-label="${title}: ${highest}"
        onPointerMove=${point} onPointerLeave=${() => setAt(null)}>
        <line class="base" x1="0" x2=${width} y1=${height - 1} y2=${height - 1} />
        ${series.map((one, i) => runs(one.values, xs, top).map(run => html`
          <path class="area s${i}" d="M${run[0][0]},${height - 1}L${run.join('L')}V${height - 1}Z" />
          <path class="line s${i}" d="M${run.join('L')}" />
          ${run.length === 2 && html`<path class="line dot s${i}" d="M${run[1]}h0" />`}`))}
        ${at !== null && html`<line class="at" x1=${xs[at]} x2=${xs[at]} y1="0" y2=${height} />`}
      </svg>
      <div class="axis"><span>${duration(span / 1000)} ago</span><span>${at === null ? highest : clock(times[at])}</span></div>
    </figure>`;
}

/** The work of the cluster. Rates are sums over all nodes, times are those of the slowest node. */
export function ClusterCharts({ samples }) {
  const times = samples.bytesIn.map((_, i, all) => (samples.end - (all.length - 1 - i) * samples.step) * 1000);
  const draw = (title, form, ...series) =>
    html`<${Chart} title=${title} form=${form} times=${times} series=${series.map(([ring, name]) => ({ name, values: samples[ring] }))} />`;
  return html`
    <div class="charts">
      ${draw('Records committed', perSecond, ['records'])}
      ${draw('Client traffic', bytesPerSecond, ['bytesIn', 'in'], ['bytesOut', 'out'])}
      ${draw('Requests', perSecond, ['requests'])}
      ${draw('Errors in responses', perSecond, ['errors'])}
      ${draw('Commit', milliseconds, ['commitMedian', 'median'], ['commitHigh', 'p99'])}
      ${draw('Produce, p99', milliseconds, ['produceHigh'])}
      ${draw('Disk sync, p99', milliseconds, ['syncHigh'])}
      ${draw('Elections in 5 s', number, ['elections'])}
    </div>`;
}
