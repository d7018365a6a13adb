import { queryString } from './api.js';
import { h } from './dom.js';
import { dateTime } from './format.js';

/** @import { Child } from './dom.js' */
/** @typedef {'good' | 'warn' | 'bad' | 'accent' | 'muted'} Tone */
/** @template T @typedef {[heading: string, cell: (row: T) => Child | Child[], style?: 'number']} Column */

/** @param {Child[]} children */
export const stack = (...children) => h('div', { class: 'stack' }, ...children);

/** @param {Child[]} children */
export const bar = (...children) => h('div', { class: 'bar' }, ...children);

/** @param {Child[]} children */
export const columns = (...children) => h('div', { class: 'columns' }, ...children);

/** @param {string} title @param {Child[]} children */
export const card = (title, ...children) => h('section', { class: 'card stack' }, h('h2', {}, title), ...children);

/** @param {Tone} tone @param {string} text */
export const badge = (tone, text) => h('span', { class: `badge ${tone}` }, text);

/** @param {string} view @param {import('./api.js').Query} query @param {Child} text */
export const link = (view, query, text) => h('a', { href: `#${view}${queryString(query)}` }, text);

/** @param {string} name */
export const queueLink = name => link('queue', { name }, name);

/** @param {string} time */
export const timestamp = time => h('time', {}, dateTime(time));

/** @param {[string, Child][]} pairs Those without a value are left out. */
export const fields = pairs => h('dl', {}, ...pairs.flatMap(([name, value]) => (value ? [h('dt', {}, name), h('dd', {}, value)] : [])));

/** @param {string} status An MQSC STATUS value. @returns {Tone} */
export function statusTone(status) {
  if (['RUNNING', 'ACTIVE'].includes(status)) return 'good';
  if (['RETRYING', 'STOPPED', 'ERROR', 'REFUSED', 'FAILED'].includes(status)) return 'bad';
  return status === 'INACTIVE' ? 'muted' : 'warn';
}

/** @param {string} status */
export const statusBadge = status => badge(statusTone(status), status);

/** @param {string} text @param {() => unknown} action */
export function button(text, action, style = '') {
  const element = h('button', { type: 'button', class: style }, text);
  // aria-disabled keeps the keyboard focus, which disabled would lose.
  element.onclick = () => element.ariaDisabled !== 'true' && action();
  return element;
}

/** @param {string} label @param {string | null} value */
export const searchBox = (label, value) =>
  h('input', { type: 'search', 'aria-label': label, placeholder: label, value: value ?? '', spellcheck: 'false' });

/** @param {Record<string, string>} labels By value. @param {string | null} chosen */
export const select = (labels, chosen) =>
  h('select', {}, ...Object.entries(labels).map(([value, text]) => h('option', { value, selected: value === chosen }, text)));

/** Returns a function that calls another once typing has paused. @param {() => unknown} action */
export function debounced(action) {
  let timer = 0;
  return () => {
    clearTimeout(timer);
    timer = setTimeout(action, 200);
  };
}

/** A row of controls that apply as they change. @param {() => void} apply @param {Child[]} controls */
export function filters(apply, ...controls) {
  const element = bar(...controls);
  element.oninput = debounced(apply);
  return element;
}

/** @param {() => void} submit @param {Child[]} controls */
export function form(submit, ...controls) {
  const element = h('form', { class: 'bar' }, ...controls);
  element.onsubmit = event => {
    event.preventDefault();
    submit();
  };
  return element;
}

/** @template T @param {string} label @param {T[]} rows @param {Column<T>[]} layout @param {string} empty */
export function table(label, rows, layout, empty) {
  if (!rows.length) return h('p', { class: 'card muted' }, empty);
  const headings = layout.map(([heading, , style]) => h('th', { scope: 'col', class: style }, heading));
  const body = rows.map(row => h('tr', {}, ...layout.map(([heading, cell, style]) =>
    h('td', { class: style, 'data-heading': heading }, ...[cell(row)].flat()))));
  return h('div', { class: 'card table scroll' },
    h('table', { 'aria-label': label }, h('thead', {}, h('tr', {}, ...headings)), h('tbody', {}, ...body)));
}
