// The messages of a queue: browsing, searching and selecting.
import { ApiError, get, mayRead } from './api.js';
import { BulkButtons, runBulk, wholeQueue } from './bulk.js';
import { CheckedMessages } from './checked.js';
import { h, update } from './dom.js';
import { count, number } from './format.js';
import { Pager } from './pager.js';
import { badge, bar, button, form, link, searchBox, select, stack, table, timestamp } from './widgets.js';

/**
 * @import { Progress, Scan, Selection } from './bulk.js'
 * @import { Message } from './message.js'
 * @typedef {{messages: Message[], next: string, selection: Selection, incomplete?: boolean}} Listing
 * @typedef {{messages: Message[], next: string, depth: number, mark: string}} Page
 */

const MAX_FOUND = 1000, MAX_SKIPPED = 10000;
const MQRC_GET_INHIBITED = 2016;

/** @param {Error} error @returns {never} */
function explainInhibited(error) {
  const inhibited = error instanceof ApiError && error.reasonCode === MQRC_GET_INHIBITED;
  throw inhibited ? new Error('The messages cannot be browsed while gets are disabled.') : error;
}

/**
 * Gets the current page. If its first message has left the queue, that is the page after as many messages as came before it.
 * @param {import('./api.js').Query} query @param {Pager} pager @returns {Promise<Page>}
 */
async function getPage(query, pager) {
  /** @param {import('./api.js').Query} position @returns {Promise<Page>} */
  const from = position => get('qmgrd/messages', { ...pager.query, ...query, ...position }).catch(explainInhibited);
  try {
    return await from({});
  } catch (error) {
    if (!pager.query.from || !(error instanceof ApiError) || error.status !== 404) throw error;
    return pager.skipped > MAX_SKIPPED ? { messages: [], next: '', depth: 0, mark: '' } : from({ from: `skip${pager.skipped}` });
  }
}

/** @param {string} queue @param {Message[]} messages @param {CheckedMessages} checked */
const messageTable = (queue, messages, checked) => table('Messages', messages, [
  ['Select', m => checked.box(m)],
  ['Put time', m => link('message', { queue, messageId: m.id, token: m.token, carriedId: m.carriedId },
    m.putTime ? timestamp(m.putTime) : 'Not set')],
  ['Data', m => (m.binary ? badge('muted', 'Binary') : h('code', {}, m.body, m.truncated && '…'))],
  ['Destination', m => [m.destination, m.reason && ' ', m.reason && badge('bad', m.reason)]],
  ['Bytes', m => number(m.length), 'number'],
], 'No messages found.');

/** @param {Message[]} messages @returns {Selection} */
const found = messages =>
  ({ scope: 'found', size: messages.length, request: { messages: messages.map(({ id, token }) => ({ id, token })) } });

/** @param {import('./view.js').View} view @param {string} queue */
export function messageList(view, queue) {
  const list = stack(), pager = new Pager(), wanted = searchBox('Text, or an identifier in hexadecimal', view.params.get('find'));
  const key = select({ text: 'Text', messageId: 'MsgId', correlationId: 'CorrelId' }, view.params.get('by'));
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
    if (matches !== undefined) progress.append(' Only the first 256 KiB of each message were searched.');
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
    if (!query.value) {
      const page = await getPage({ queue }, pager);
      return { ...page, selection: wholeQueue(page) };
    }
    const page = await getPage({ queue, [query.key]: query.value, limit: MAX_FOUND }, pager);
    const total = count(pager.skipped + page.messages.length, 'message');
    if (query === applied) progress.textContent = page.next ? `More than ${total} match. Next lists the following ones.` : `${total} found.`;
    return { ...page, selection: found(page.messages) };
  };
  /** @param {Listing | undefined} result */
  const show = result => {
    if (result && !result.messages.length && pager.query.from) return pager.back(); // the queue has shrunk
    listing = result;
    checked.list(result?.messages ?? [], !!result && !applied.value && !pager.query.from && !result.next);
    list.replaceChildren(); // a check box must not pass to another message
    update(list, result && messageTable(queue, result.messages, checked));
    pager.show(result?.messages.length ?? 0, result?.next ?? '');
    showActions();
  };
  const submit = () => {
    view.remember({ name: queue, ...wanted.value && { by: key.value, find: wanted.value } });
    pager.restart();
  };
  const heading = h('h2', { class: 'grow' }, 'Messages'), element = stack();
  const controls = [form(submit, heading, h('label', {}, 'Find by ', key), wanted, h('button', {}, 'Browse')),
    list, pager.element, bar(progress, cancel, countAll), checked.element, bar(target, ...actions.elements)];
  const refusal = h('p', { class: 'card muted' }, 'To see the messages, you need BROWSE authority over this queue.');
  element.append(...controls);
  pager.reload = view.load(async () => {
    search.abort();
    search = new AbortController();
    cancel.hidden = true;
    progress.textContent = '';
    const query = applied = typed();
    listing = undefined;
    showActions();
    try {
      if (!await mayRead({ queue })) return () => element.replaceChildren(heading, refusal);
      const result = await (query.key === 'text' && query.value ? findText(query.value) : browse(query));
      return () => show(result);
    } catch (error) {
      if (query === applied) show(undefined);
      throw error;
    }
  });
  return element;
}
