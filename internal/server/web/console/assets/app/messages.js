// The messages of a queue: browsing, searching and selecting.
import { ApiError, get } from './api.js';
import { BulkButtons, runBulk, wholeQueue } from './bulk.js';
import { CheckedMessages } from './checked.js';
import { h, update } from './dom.js';
import { number } from './format.js';
import { Pager } from './pager.js';
import { badge, bar, button, form, link, searchBox, select, stack, table, timestamp } from './widgets.js';

/**
 * @import { Progress, Scan, Selection } from './bulk.js'
 * @import { Message } from './message.js'
 * @typedef {{messages: Message[], next: string, selection: Selection, incomplete?: boolean}} Listing
 */

const MAX_FOUND = 1000;
const MQRC_GET_INHIBITED = 2016;

/** @param {Error} error @returns {never} */
function explainInhibited(error) {
  const inhibited = error instanceof ApiError && error.reasonCode === MQRC_GET_INHIBITED;
  throw inhibited ? new Error('The messages cannot be browsed while gets are disabled.') : error;
}

/** @param {string} queue @param {Message[]} messages @param {CheckedMessages} checked */
const messageTable = (queue, messages, checked) => table('Messages', messages, [
  ['Select', m => checked.box(m)],
  ['Put time', m => link('message', { queue, messageId: m.id, token: m.token }, m.putTime ? timestamp(m.putTime) : 'Not set')],
  ['Data', m => (m.binary ? badge('muted', 'Binary') : h('code', {}, m.body, m.truncated && '…'))],
  ['Destination', m => [m.destination, ' ', m.reason && badge('bad', m.reason)]],
  ['Bytes', m => number(m.length), 'number'],
], 'No messages found.');

/** @param {Message[]} messages @returns {Selection} */
const found = messages =>
  ({ scope: 'found', size: messages.length, request: { messages: messages.map(({ id, token }) => ({ id, token })) } });

/** @param {import('./view.js').View} view @param {string} queue */
export function messageList(view, queue) {
  const list = stack(), pager = new Pager(), wanted = searchBox('Text, or an identifier in hexadecimal', null);
  const key = select({ text: 'Text', messageId: 'MsgId', correlationId: 'CorrelId' }, null);
  const progress = h('span', { class: 'muted grow', role: 'status' }), target = h('span', { class: 'muted grow' });
  const checked = new CheckedMessages(queue), actions = new BulkButtons(queue);
  let search = new AbortController(), applied = { key: 'text', value: '' };
  /** @type {Listing | undefined} Nothing while the list loads, or after that has failed. */
  let listing;
  const cancel = button('Cancel search', () => search.abort());
  const countAll = button('Count all matches', () => view.attempt(countMatches));
  addEventListener('hashchange', () => search.abort(), { once: true });

  const typed = () => ({ key: key.value, value: key.value === 'text' ? wanted.value : wanted.value.trim() });
  const showActions = () => {
    const query = typed(), unapplied = query.value !== applied.value || query.value !== '' && query.key !== applied.key;
    target.textContent = unapplied ? 'Choose Browse to apply the search.' : applied.value ? 'Search result:' : 'Whole queue:';
    actions.show(unapplied ? undefined : listing?.selection);
    countAll.hidden = unapplied || !listing?.incomplete || !cancel.hidden;
  };
  wanted.oninput = key.onchange = showActions;

  /**
   * Returns the totals, or nothing if the user has cancelled.
   * @param {'search' | 'count'} action @param {Scan} request @param {Message[]} [messages] Receives those of a search.
   */
  const scan = async (action, request, messages) => {
    const { signal } = search;
    /** @type {Progress | undefined} */
    let totals;
    cancel.hidden = false;
    showActions();
    try {
      await runBulk(action, queue, request, (text, line) => {
        progress.textContent = text;
        totals = line;
      }, signal, line => line.message && messages?.push(line.message));
      return totals;
    } catch (error) {
      if (!signal.aborted) throw error;
      if (signal === search.signal) progress.append(' The search was cancelled.');
      return undefined;
    } finally {
      if (signal === search.signal) cancel.hidden = true;
      showActions();
    }
  };
  /** @param {string} text @returns {Promise<Listing>} */
  const findText = async text => {
    /** @type {Message[]} */
    const messages = [];
    const matches = (await scan('search', { all: true, text }, messages))?.done;
    if (matches === MAX_FOUND) progress.append(' The search stopped at its limit, so more may match.');
    return { messages, next: '', selection: found(messages), incomplete: matches === undefined || matches === MAX_FOUND };
  };
  const countMatches = async () => {
    const counted = listing;
    if (!counted || !cancel.hidden) return;
    search = new AbortController();
    const totals = await scan('count', { all: true, text: applied.value });
    if (!totals?.mark) return;
    counted.selection = { scope: 'found', size: totals.done, request: { all: true, before: totals.mark } };
    counted.incomplete = false;
    showActions();
  };
  /** @param {typeof applied} query @returns {Promise<Listing>} */
  const browse = async query => {
    /** @type {{messages: Message[], next: string, depth: number, mark: string}} */
    const page = await get('qmgrd/messages', { queue, [query.key]: query.value || null, ...pager.query }).catch(explainInhibited);
    if (query.value) return { ...page, selection: found(page.messages) };
    return { ...page, selection: wholeQueue(page) };
  };
  /** @param {Listing | undefined} result */
  const show = result => {
    listing = result;
    checked.list(result?.messages ?? [], !!result && !applied.value && !pager.query.from && !result.next);
    list.replaceChildren(); // a check box must not pass to another message
    update(list, result && messageTable(queue, result.messages, checked));
    pager.show(result?.messages.length ?? 0, result?.next ?? '');
    showActions();
  };
  pager.reload = view.load(async () => {
    search.abort();
    search = new AbortController();
    cancel.hidden = true;
    progress.textContent = '';
    const query = applied = typed();
    listing = undefined;
    showActions();
    try {
      const result = await (query.key === 'text' && query.value ? findText(query.value) : browse(query));
      return () => show(result);
    } catch (error) {
      if (query === applied) show(undefined);
      throw error;
    }
  });
  return stack(
    form(() => pager.restart(), h('h2', { class: 'grow' }, 'Messages'), h('label', {}, 'Find by ', key), wanted, h('button', {}, 'Browse')),
    list, pager.element, bar(progress, cancel, countAll), checked.element, bar(target, ...actions.elements));
}
