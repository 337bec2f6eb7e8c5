// Writes numbers and times. A figure that is not known becomes a dash, never 0.

export const known = value => value !== null && value !== undefined;

const dash = '–';

// The first call of toLocaleString would delay the first view.
export const count = value => known(value) ? String(value).replace(/^\d+/, whole => whole.replace(/\B(?=(\d{3})+$)/g, ',')) : dash;
export const plural = (value, word) => `${count(value)} ${word}${value === 1 ? '' : 's'}`;

function scaled(value, units, step) {
  let at = 0;
  while (Math.abs(value) >= step && at < units.length - 1) { value /= step; at++; }
  return (value >= 100 || Number.isInteger(value) ? Math.round(value) : Number(value.toPrecision(2))) + (units[at] ? ' ' + units[at] : '');
}

export const bytes = value => known(value) && value >= 0 ? scaled(value, ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'], 1024) : dash;
export const number = value => known(value) ? scaled(value, ['', 'k', 'M', 'G'], 1000) : dash;
export const perSecond = value => known(value) ? number(value) + '/s' : dash;
export const bytesPerSecond = value => known(value) ? bytes(value) + '/s' : dash;

export function milliseconds(value) {
  if (!known(value)) return dash;
  return value >= 1000 ? (value / 1000).toPrecision(3) + ' s' : Number(value.toPrecision(value < 1 ? 1 : 2)) + ' ms';
}

export function duration(seconds) {
  if (!known(seconds)) return dash;
  if (seconds < 120) return Math.round(seconds) + ' s';
  if (seconds < 7200) return Math.floor(seconds / 60) + ' min';
  if (seconds < 172800) return Math.floor(seconds / 3600) + ' h';
  return count(Math.floor(seconds / 86400)) + ' days';
}

// One switch decides between UTC and local time, for output and for input.
let isUtc = false;
try { isUtc = localStorage.getItem('zone') === 'utc'; } catch { /* The browser forbids storage. */ }

export const showsUtc = () => isUtc;

export function switchZone() {
  isUtc = !isUtc;
  try { localStorage.setItem('zone', isUtc ? 'utc' : 'local'); } catch { /* The choice then ends with the page. */ }
}

const minutesAhead = time => isUtc ? 0 : -new Date(time).getTimezoneOffset();

/** The zone at a time, such as UTC or UTC+01:00. */
export function zone(time = Date.now()) {
  const ahead = minutesAhead(time);
  return 'UTC' + (ahead ? (ahead < 0 ? '-' : '+') + new Date(Math.abs(ahead) * 60000).toISOString().slice(11, 16) : '');
}

/** A time in milliseconds as 2026-12-24 18:00:00.000, in the chosen zone. Producers may write any number. */
export function moment(time) {
  if (time < 0) return dash;
  return time > 2.5e14 ? String(time) : new Date(time + minutesAhead(time) * 60000).toISOString().slice(0, 23).replace('T', ' ');
}

/** A time of day with its zone, with the date unless it is today. */
export function clock(time) {
  const text = moment(time);
  return `${text.slice(text.startsWith(moment(Date.now()).slice(0, 10)) ? 11 : 0, 19)} ${zone(time)}`;
}

/** The value of a field for date and time, from a position; empty if the position is no time. */
export const toField = position => /^\d{4}-/.test(position) && Date.parse(position) >= 0
  ? moment(Date.parse(position)).slice(0, 19).replace(' ', 'T') : '';

/** A position with its zone, from the value of such a field. */
export const fromField = value => value && new Date(value + (isUtc ? 'Z' : '')).toISOString();
