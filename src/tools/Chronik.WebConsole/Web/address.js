// The page's address says what it shows: #/topics/orders?filter=anna. So reloading, Back and links work, also behind a proxy with a path.
import { useLayoutEffect, useState } from './hooks.js';

/** The part after the question mark, without empty values. */
export function query(params = {}) {
  const given = Object.entries(params).filter(([, value]) => value !== undefined && value !== null && value !== '' && value !== false);
  return given.length ? '?' + new URLSearchParams(given) : '';
}

export const link = (parts, params) => '#/' + parts.map(encodeURIComponent).join('/') + query(params);

function decode(part) {
  try { return decodeURIComponent(part); } catch { return part; }
}

function read() {
  const [path, ...rest] = location.hash.replace(/^#\/?/, '').split('?');
  return { parts: path ? path.split('/').map(decode) : [], params: Object.fromEntries(new URLSearchParams(rest.join('?'))) };
}

export function useAddress() {
  const [address, setAddress] = useState(read);
  useLayoutEffect(() => {
    const follow = () => setAddress(read());
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return address;
}

export function go(parts, params) {
  location.hash = link(parts, params);
}

/** The present address with other parameters. */
export function linkWith(changes) {
  const { parts, params } = read();
  return link(parts, { ...params, ...changes });
}

/** Changes parameters without a new step for Back. */
export function setParams(changes) {
  location.replace(linkWith(changes));
}
