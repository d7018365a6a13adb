// Searches, downloads, moves, deletes and retries many messages.
import { get, queryString, readLines, send } from './api.js';
import { ask } from './dialog.js';
import { h } from './dom.js';
import { count, number } from './format.js';
import { button } from './widgets.js';

/**
 * @typedef {{id: string, token: string}} Named
 * @typedef {{all: true, text?: string}} Scan
 * @typedef {{messages: Named[]} | {all: true, before: string}} Counted The queue manager's mark stands for exactly the counted messages.
 * @typedef {{scope: 'checked' | 'found' | 'all', size: number, request: Counted, onEnded?: (all: boolean) => unknown}} Selection
 *   onEnded is called after each attempt to remove the messages, with whether it has removed all.
 * @typedef {{examined: number, done: number, failed: number, problem?: string, held: number, gone: number, untried: number,
 *   mark?: string}} Progress
 */

const MAX_DOWNLOAD = 256 << 20;
const PAST = { search: 'found', count: 'found', download: 'downloaded', move: 'moved', delete: 'deleted', retry: 'delivered' };

/** @param {keyof typeof PAST} action @param {Progress} p */
function describe(action, p) {
  const counted = action !== 'search' && action !== 'count';
  return [
    `${count(p.done, 'message')} ${PAST[action]}, ${number(p.examined)} examined.`,
    p.failed && `${number(p.failed)} failed; the last because ${p.problem}.`,
    p.held && `${number(p.held)} left on the queue, in use by an application.`,
    counted && p.gone && `${number(p.gone)} no longer on the queue.`,
    counted && p.untried && `${number(p.untried)} not tried, because the action stopped.`,
  ].filter(Boolean).join(' ');
}

/** @param {{depth: number, mark: string}} page @returns {Selection} */
export const wholeQueue = ({ depth, mark }) => ({ scope: 'all', size: depth, request: { all: true, before: mark } });

/** @param {string} queue */
export const countQueue = async queue => wholeQueue(await get('qmgrd/messages', { queue, limit: 1 }));

/**
 * Runs an action and returns its totals.
 * @param {keyof typeof PAST} action @param {string} queue @param {(Counted | Scan) & {to?: string, refused?: boolean}} request
 *   With refused, a retry also delivers the letters that it would otherwise hold back.
 * @param {(text: string, progress: Progress) => void} report @param {AbortSignal} signal
 * @param {(line: {message?: import('./message.js').Message}, text: string) => void} [each] Receives each message.
 * @param {number} [earlier] The messages of the request that earlier attempts have removed.
 */
export async function runBulk(action, queue, { refused, ...request }, report, signal, each, earlier = 0) {
  let totals = { text: '', done: 0, failed: 0 };
  const query = queryString({ queue, ...refused && { refused: 'yes' } });
  const response = await send('POST', `qmgrd/messages/${action}${query}`, JSON.stringify(request), undefined, signal);
  await readLines(response, (/** @type {Progress | {message?: import('./message.js').Message}} */ line, text) => {
    if ('examined' in line) {
      // The queue manager counts the earlier ones as gone or, if the action has stopped early, as untried.
      const gone = Math.max(line.gone - earlier, 0), untried = Math.max(line.untried - Math.max(earlier - line.gone, 0), 0);
      const p = { ...line, done: line.done + earlier, gone, untried };
      totals = { text: describe(action, p), done: p.done, failed: p.failed + p.held + p.gone + p.untried };
      report(totals.text, p);
    } else {
      each?.(line, text);
    }
  });
  return totals;
}

/** @param {string} verb @param {string} queue @param {Selection} s */
const wording = (verb, queue, s) => ({
  title: `${verb} ${s.scope === 'all' ? `all ${count(s.size, 'message')}` : count(s.size, `${s.scope} message`)} on ${queue}`,
  verb: `${verb} ${count(s.size, 'message')}`,
});

/** @param {Selection} selection */
const laterMessages = ({ request }) => h('p', {}, 'all' in request
  ? 'Messages that have arrived or been backed out since the count stay on the queue.'
  : 'If a message is a segment, the other segments of its logical message go with it.');

/**
 * All attempts in one dialog share its messages.
 * @param {'move' | 'retry' | 'delete'} action @param {string} queue @param {Selection} selection @param {HTMLInputElement} [to]
 * @returns {import('./dialog.js').Action['run']}
 */
function remove(action, queue, { scope, request, onEnded }, to) {
  const refused = action === 'retry' && scope === 'checked';
  let removed = 0;
  /** @type {Map<string | undefined, number>} How many messages each destination of a move has got. */
  const shares = new Map();
  /** @param {string} text @param {string | undefined} destination */
  const withShares = (text, destination) => ([...shares.keys()].every(name => name === destination) ? text
    : text.replace(' moved,', ` moved (${[...shares].map(([name, n]) => `${number(n)} to ${name}`).join(', ')}),`));
  return async (report, signal) => {
    const destination = to?.value.trim();
    let all = false;
    try {
      const totals = await runBulk(action, queue, { ...request, to: destination, refused }, (text, { done }) => {
        if (done !== removed) shares.set(destination, (shares.get(destination) ?? 0) + done - removed);
        removed = done;
        report(withShares(text, destination));
      }, signal, undefined, removed);
      all = !totals.failed;
      return { ...totals, text: withShares(totals.text, destination) };
    } finally {
      if (all || removed) await onEnded?.(all);
    }
  };
}

/** @param {string} queue @param {Selection} selection @returns {import('./dialog.js').Action['run']} */
const download = (queue, { request }) => async (report, signal) => {
  /** @type {string[]} */
  const lines = [];
  let size = 0;
  const totals = await runBulk('download', queue, request, report, signal, (_, text) => {
    if ((size += text.length) > MAX_DOWNLOAD) throw new Error('The download is larger than 256 MiB. Select fewer messages, or use dmpmqmsg.');
    lines.push(`${text}\n`);
  });
  const href = URL.createObjectURL(new Blob(lines, { type: 'application/x-ndjson' }));
  h('a', { href, download: `${queue}.jsonl` }).click();
  signal.addEventListener('abort', () => setTimeout(() => URL.revokeObjectURL(href), 60000));
  return totals;
};

/** @param {string} queue @param {Selection} selection */
export const askRetry = (queue, selection) => ask({ ...wording('Retry', queue, selection), run: remove('retry', queue, selection) },
  h('p', {}, 'Each message moves to the destination in its dead-letter header. One that fails again stays here.'),
  selection.scope !== 'checked' && h('p', {}, 'A message that was refused for lack of authority stays too, unless you tick or open it.'),
  laterMessages(selection));

/** @param {string} queue @param {Selection} selection */
function askMove(queue, selection) {
  const to = h('input', { required: true, 'aria-label': 'Destination queue', placeholder: 'Destination queue', spellcheck: 'false' });
  ask({ ...wording('Move', queue, selection), run: remove('move', queue, selection, to) }, to,
    h('p', {}, 'The messages keep their order, identifiers, headers and context. The move stops at the first one that cannot be put.'),
    laterMessages(selection));
}

/** @param {string} queue @param {Selection} selection */
const askDelete = (queue, selection) => ask(
  { ...wording('Delete', queue, selection), warning: 'Deleted messages cannot be recovered.', run: remove('delete', queue, selection) },
  laterMessages(selection));

/** @param {string} queue @param {Selection} selection */
const askDownload = (queue, selection) => ask({ ...wording('Download', queue, selection), doubt: '', run: download(queue, selection) },
  h('p', {}, 'The file has one line of JSON for each message, with its descriptor, properties and data. The messages stay on the queue.'));

/** The buttons for one kind of selection. Each acts on the selection that its label states. */
export class BulkButtons {
  /** @type {Selection | undefined} */
  #selection;
  #buttons;

  /** @param {string} queue */
  constructor(queue) {
    this.#buttons = Object.entries({ Download: askDownload, Move: askMove, Retry: askRetry, Delete: askDelete })
      .map(([verb, open]) => ({ verb, element: button(verb, () => this.#selection && open(queue, this.#selection)) }));
    this.elements = this.#buttons.map(b => b.element);
  }

  /** Without a selection, or with an empty one, they do nothing. @param {Selection | undefined} selection */
  show(selection) {
    const s = this.#selection = selection && selection.size > 0 ? selection : undefined;
    const what = !s ? '' : s.scope === 'all' ? ` all ${number(s.size)}` : ` ${number(s.size)} ${s.scope}`;
    for (const { verb, element } of this.#buttons) {
      element.textContent = `${verb}${what}…`;
      element.ariaDisabled = String(!s);
    }
  }
}
