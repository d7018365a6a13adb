// The messages of a queue: browsing, searching and selecting.
import { ApiError, get } from './api.js';
import { bulkButtons, runBulk } from './bulk.js';
import { h, update } from './dom.js';
import { count, number } from './format.js';
import { Pager } from './pager.js';
import { badge, bar, button, form, link, searchBox, select, stack, table, timestamp } from './widgets.js';

/** @import { Message } from './message.js' */

const MAX_FOUND = 1000;
const MQRC_GET_INHIBITED = 2016;

/** @param {Error} error @returns {never} */
function explainInhibited(error) {
  const inhibited = error instanceof ApiError && error.reasonCode === MQRC_GET_INHIBITED;
  throw inhibited ? new Error('The messages cannot be browsed while gets are disabled.') : error;
}

/** @param {string} queue @param {Message[]} messages */
const messageTable = (queue, messages) => table('Messages', messages, [
  ['Select', m => h('input', { type: 'checkbox', 'aria-label': `Select ${m.id}`, value: m.id, 'data-token': m.token })],
  ['Put time', m => link('message', { queue, messageId: m.id, token: m.token }, m.putTime ? timestamp(m.putTime) : 'Not set')],
  ['Data', m => (m.binary ? badge('muted', 'Binary') : h('code', {}, m.body, m.truncated && '…'))],
  ['Destination', m => [m.destination, ' ', m.reason && badge('bad', m.reason)]],
  ['Bytes', m => number(m.length), 'number'],
], 'No messages found.');

/** @param {import('./view.js').View} view @param {string} queue */
export function messageList(view, queue) {
  const list = stack(), pager = new Pager(), wanted = searchBox('Text, or an identifier in hexadecimal', null);
  const key = select({ text: 'Text', messageId: 'MsgId', correlationId: 'CorrelId' }, null);
  const progress = h('span', { class: 'muted grow', role: 'status' }), target = h('span', { class: 'muted' });
  let search = new AbortController(), applied = { key: 'text', value: '' };
  const cancel = button('Cancel search', () => search.abort());
  addEventListener('hashchange', () => search.abort(), { once: true });

  const boxes = () => [...list.querySelectorAll('input')];
  /** Checked messages, or else all that the search would find. @returns {import('./bulk.js').Selection} */
  const selection = () => {
    const checked = boxes().filter(box => box.checked);
    if (!checked.length && (applied.key === 'text' || !applied.value)) return { all: true, text: applied.value };
    return { messages: (checked.length ? checked : boxes()).map(box => ({ id: box.value, token: box.dataset.token ?? '' })) };
  };
  const actions = bulkButtons(queue, selection);
  const showTarget = list.onchange = () => {
    const s = selection();
    for (const action of actions) action.ariaDisabled = String('messages' in s && !s.messages.length);
    target.textContent = 'messages' in s ? `${count(s.messages.length, 'message')} selected:` : s.text ? 'All matching messages:' : 'All messages:';
  };

  /** @param {string} text @param {AbortSignal} signal */
  const findText = async (text, signal) => {
    /** @type {Message[]} */
    const messages = [];
    cancel.hidden = false;
    try {
      await runBulk('search', queue, { all: true, text }, line => (progress.textContent = line), signal, line => line.message && messages.push(line.message));
      if (messages.length === MAX_FOUND) progress.append(' The search stopped at its limit, so more may match.');
    } catch (error) {
      if (!signal.aborted) throw error;
      if (signal === search.signal) progress.append(' The search was cancelled.');
    } finally {
      if (signal === search.signal) cancel.hidden = true;
    }
    return { messages, next: '' };
  };
  pager.reload = view.load(async () => {
    search.abort();
    search = new AbortController();
    cancel.hidden = true;
    progress.textContent = '';
    const query = { key: key.value, value: key.value === 'text' ? wanted.value : wanted.value.trim() };
    /** @type {{messages: Message[], next: string}} */
    const page = query.key === 'text' && query.value ? await findText(query.value, search.signal)
      : await get('qmgrd/messages', { queue, [query.key]: query.value || null, ...pager.query }).catch(explainInhibited);
    return () => {
      applied = query;
      list.replaceChildren(); // a check mark must not pass to another message
      update(list, messageTable(queue, page.messages));
      pager.show(page.messages.length, page.next);
      showTarget();
    };
  });
  return stack(
    form(() => pager.restart(), h('h2', { class: 'grow' }, 'Messages'), h('label', {}, 'Find by ', key), wanted, h('button', {}, 'Browse')),
    list, pager.element, bar(progress, cancel, target, ...actions));
}
