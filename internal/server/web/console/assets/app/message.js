// One message, with its headers.
import { get, queryString, send } from './api.js';
import { h } from './dom.js';
import { count, dateTime } from './format.js';
import { eventList } from './history.js';
import { bar, button, card, columns, fields, queueLink, stack } from './widgets.js';

/**
 * @import { View } from './view.js'
 * @typedef {{id: string, token: string, putTime?: string, length: number, reason?: string, destination?: string, carriedId?: string,
 *   headers?: {name: string, fields: [string, string][]}[], binary: boolean, body: string, truncated: boolean}} Message
 */

/** @param {string} id In hexadecimal. */
const isSet = id => /[1-9a-f]/i.test(id);

/** @param {View} view */
export function messageView(view) {
  const queue = view.params.get('queue') ?? '', content = stack();
  const summary = h('p', { class: 'muted' }, 'On ', queueLink(queue));
  const id = view.params.get('messageId') ?? '';
  const past = stack();
  /** @param {string} msgid */
  const showHistory = msgid => { if (isSet(msgid)) past.append(eventList(view, { msgid })); };
  view.show('Message', summary, content, past);
  view.attempt(async () => {
    /** @type {Message} */
    const m = await get('qmgrd/message', Object.fromEntries(view.params)).catch(error => {
      showHistory(id);
      throw error;
    });
    showHistory(m.carriedId ?? id);
    summary.append(` · ${count(m.length, 'byte')}`, m.putTime ? ` · Put ${dateTime(m.putTime)} · ` : ' · ',
      h('a', { href: `../qmgrd/message/data${queryString({ queue, messageId: m.id, token: m.token })}`, download: '' }, 'Download the data'));
    if (m.reason) content.append(deadLetter(view, queue, m));
    content.append(
      card(m.truncated ? 'Data (beginning only)' : 'Data', h('pre', { class: 'body', tabindex: 0 }, m.body)),
      columns(...(m.headers ?? []).map(header => card(header.name, fields(header.fields)))));
  });
}

/** @param {View} view @param {string} queue @param {Message} m */
function deadLetter(view, queue, m) {
  const outcome = h('p', { role: 'status', class: 'notice bad grow' }, `Not delivered to ${m.destination}: ${m.reason}`);
  const retry = async () => {
    control.ariaDisabled = 'true';
    try {
      await send('POST', `qmgrd/message/retry${queryString({ queue, messageId: m.id, token: m.token })}`);
    } catch (error) {
      control.ariaDisabled = 'false';
      throw error;
    }
    outcome.classList.replace('bad', 'good');
    outcome.textContent = `The message was put to ${m.destination} and removed from ${queue}.`;
  };
  const control = button('Retry 1 message', () => view.attempt(retry), 'primary');
  return bar(outcome, control);
}
