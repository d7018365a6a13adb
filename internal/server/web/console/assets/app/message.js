// One message, with its headers.
import { ApiError, get, isUnanswered, queryString, send } from './api.js';
import { h } from './dom.js';
import { count, dateTime } from './format.js';
import { eventList } from './history.js';
import { bar, button, card, columns, fields, queueLink, stack } from './widgets.js';

/**
 * @import { View } from './view.js'
 * @typedef {{name: string, fields: [string, string][]}} Header
 * @typedef {{id: string, token: string, putTime?: string, length: number, reason?: string, destination?: string, carriedId?: string,
 *   headers?: Header[], binary: boolean, body: string, truncated: boolean}} Message
 */

/** @param {string} id In hexadecimal. */
const isSet = id => /[1-9a-f]/i.test(id);

/** An empty field of a header is left out, but an empty property is still a property. @param {Header} header */
const shownFields = ({ name, fields: all }) => all.map(([key, value], i) => /** @type {[string, import('./dom.js').Child]} */ (
  [key, value || name.startsWith('Properties') && i > 0 && h('span', { class: 'muted' }, '(empty)')])); // the first field is the format

/** @param {View} view */
export function messageView(view) {
  const queue = view.params.get('queue') ?? '', content = stack();
  const summary = h('p', { class: 'muted' }, 'Queue ', queueLink(queue));
  const id = view.params.get('messageId') ?? '';
  const past = stack(), { carriedId, ...named } = Object.fromEntries(view.params);
  /** @param {string} msgid */
  const showHistory = msgid => { if (isSet(msgid)) past.append(eventList(view, { msgid })); };
  view.show('Message', summary, content, past);
  view.attempt(async () => {
    /** @type {Message} */
    const m = await get('qmgrd/message', named).catch(error => {
      showHistory(carriedId ?? id);
      throw error;
    });
    showHistory(m.carriedId ?? id);
    summary.replaceChildren('On ', queueLink(queue), ` · ${count(m.length, 'byte')}`, m.putTime ? ` · Put ${dateTime(m.putTime)} · ` : ' · ',
      h('a', { href: `../qmgrd/message/data${queryString({ queue, messageId: m.id, token: m.token })}`, download: '' }, 'Download the data'));
    if (m.reason) content.append(deadLetter(view, queue, m, summary));
    content.append(
      card(m.truncated ? 'Data (beginning only)' : 'Data', h('pre', { class: 'body', tabindex: 0 }, m.body)),
      columns(...(m.headers ?? []).map(header => card(header.name, fields(shownFields(header))))));
  });
}

/** @param {View} view @param {string} queue @param {Message} m @param {HTMLElement} summary It says where the message is. */
function deadLetter(view, queue, m, summary) {
  const outcome = h('p', { role: 'status', class: 'notice bad grow' }, `Not delivered to ${m.destination}: ${m.reason}`);
  /** @param {import('./widgets.js').Tone} tone @param {string} text */
  const conclude = (tone, text) => {
    outcome.className = `notice ${tone} grow`;
    outcome.textContent = text;
    summary.replaceChildren('Was on ', queueLink(queue));
  };
  const retry = async () => {
    control.ariaDisabled = 'true';
    try {
      await send('POST', `qmgrd/message/retry${queryString({ queue, messageId: m.id, token: m.token })}`);
      conclude('good', `The message was put to ${m.destination} and removed from ${queue}.`);
    } catch (error) {
      control.ariaDisabled = 'false';
      if (isUnanswered(error)) {
        conclude('warn', `No reply has arrived, so the message may have been put to ${m.destination}. Another retry cannot deliver it twice.`);
      } else if (error instanceof ApiError && error.status === 404 && !error.reasonCode) {
        conclude('warn', 'This retry did not find the message. The history shows what is recorded of it.');
      }
      throw error;
    } finally {
      view.refresh();
    }
  };
  const control = button('Retry 1 message', () => view.attempt(retry), 'primary');
  return bar(outcome, control);
}
