// An object's entries in the change log, newest first.
import { get, session } from './api.js';
import { h, update } from './dom.js';
import { count } from './format.js';
import { stack, table, timestamp } from './widgets.js';

/**
 * @typedef {{time: string, user: string, origin: string, application?: string, address?: string, action: string, type: string,
 *   name: string, attributes?: {name: string, old: string, new: string}[], messagesDiscarded?: number}} Change
 */

const SHOWN = 20;

/** @param {Change} change */
function details({ action, attributes = [], messagesDiscarded }) {
  const lines = attributes.map(a => (action === 'change' ? `${a.name}(${a.old}) → ${a.name}(${a.new})` : `${a.name}(${a.new || a.old})`));
  if (messagesDiscarded) lines.push(`${count(messagesDiscarded, 'message')} discarded`);
  return lines.map(line => h('div', {}, line));
}

/**
 * Empty unless the user is an administrator.
 * @param {import('./view.js').View} view @param {{object?: string, type?: string}} selection
 */
export function changeList(view, selection, title = 'Changes') {
  const element = stack();
  if (!session.admin || selection.object === '') return element;
  view.load(async () => {
    /** @type {{entries: Change[], more: boolean}} */
    const { entries, more } = await get('qmgrd/changes', { ...selection, limit: SHOWN });
    return () => update(element, h('h2', {}, title), table('Changes', entries.reverse(), [
      ['Time', c => timestamp(c.time)],
      ['User', c => [c.user, h('small', {}, [c.origin, c.application, c.address].filter(Boolean).join(', '))]],
      ['Action', c => [c.action, h('small', {}, `${c.type} ${c.name}`)]],
      ['Details', details],
    ], 'No change is recorded.'), more && h('p', { class: 'muted' }, 'qmgrd changes shows the older ones.'));
  });
  return element;
}
