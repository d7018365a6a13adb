// Searches, downloads, moves, deletes and retries many messages.
import { queryString, readLines, send } from './api.js';
import { ask } from './dialog.js';
import { h } from './dom.js';
import { count, number } from './format.js';
import { button } from './widgets.js';

/**
 * @typedef {{messages: {id: string, token: string}[]} | {all: true, text: string}} Selection
 * @typedef {{examined: number, done: number, failed: number, problem?: string}} Progress
 */

const MAX_DOWNLOAD = 256 << 20;
const PAST = { search: 'found', download: 'downloaded', move: 'moved', delete: 'deleted', retry: 'delivered' };

/** @param {keyof typeof PAST} action @param {Progress} p */
const describe = (action, p) => `${count(p.done, 'message')} ${PAST[action]}, ${number(p.examined)} examined.` +
  (p.failed ? ` ${number(p.failed)} failed; the last because ${p.problem}.` : '');

/**
 * Runs an action and returns its totals as text.
 * @param {keyof typeof PAST} action @param {string} queue @param {Selection & {to?: string}} request
 * @param {(progress: string) => void} report @param {AbortSignal} signal
 * @param {(line: {message?: import('./message.js').Message}, text: string) => void} [each] Receives each message.
 */
export async function runBulk(action, queue, request, report, signal, each) {
  let totals = '';
  const response = await send('POST', `qmgrd/messages/${action}${queryString({ queue })}`, JSON.stringify(request), undefined, signal);
  await readLines(response, (/** @type {Progress | {message?: import('./message.js').Message}} */ line, text) => {
    if ('examined' in line) report(totals = describe(action, line));
    else each?.(line, text);
  });
  return totals;
}

/** @param {Selection} s */
function scope(s) {
  if ('messages' in s) return `the ${count(s.messages.length, 'selected message')}`;
  return s.text ? `all messages that contain “${s.text}”` : 'all messages';
}

/** @param {string} queue @param {Selection} selection @returns {import('./dialog.js').Action['run']} */
const download = (queue, selection) => async (report, signal) => {
  /** @type {string[]} */
  const lines = [];
  let size = 0;
  const totals = await runBulk('download', queue, selection, report, signal, (_, text) => {
    if ((size += text.length) > MAX_DOWNLOAD) throw new Error('The download is larger than 256 MiB. Select fewer messages, or use dmpmqmsg.');
    lines.push(`${text}\n`);
  });
  const href = URL.createObjectURL(new Blob(lines, { type: 'application/x-ndjson' }));
  h('a', { href, download: `${queue}.jsonl` }).click();
  signal.addEventListener('abort', () => setTimeout(() => URL.revokeObjectURL(href), 60000));
  return totals;
};

/** @param {string} queue @param {Selection} selection */
export const askRetry = (queue, selection) => ask(
  { title: `Retry ${scope(selection)} on ${queue}`, verb: 'Retry', run: (...args) => runBulk('retry', queue, selection, ...args) },
  h('p', {}, 'Each message moves to the destination in its dead-letter header. One that fails again stays here.'));

/** @param {string} queue @param {Selection} selection */
function askMove(queue, selection) {
  const to = h('input', { required: true, 'aria-label': 'Destination queue', placeholder: 'Destination queue', spellcheck: 'false' });
  ask({ title: `Move ${scope(selection)} on ${queue}`, verb: 'Move', run: (...args) => runBulk('move', queue, { ...selection, to: to.value.trim() }, ...args) },
    to, h('p', {}, 'The messages keep their order, identifiers, headers and context. The move stops at the first one that cannot be put.'));
}

/** @param {string} queue @param {Selection} selection */
const askDelete = (queue, selection) => ask({
  title: `Delete ${scope(selection)} on ${queue}`, verb: 'Delete',
  warning: `Deleted messages cannot be recovered.${'all' in selection ? ' Messages that arrive meanwhile may be deleted too.' : ''}`,
  run: (...args) => runBulk('delete', queue, selection, ...args),
});

/** @param {string} queue @param {Selection} selection */
const askDownload = (queue, selection) => ask({ title: `Download ${scope(selection)} on ${queue}`, verb: 'Download', run: download(queue, selection) },
  h('p', {}, 'The file has one line of JSON for each message, with its descriptor, properties and data. The messages stay on the queue.'));

/** @param {string} queue @param {() => Selection} selection */
export const bulkButtons = (queue, selection) =>
  Object.entries({ Download: askDownload, Move: askMove, Retry: askRetry, Delete: askDelete })
    .map(([label, open]) => button(`${label}…`, () => open(queue, selection())));
