// The connected applications.
import { display } from './api.js';
import { closeConnection } from './command.js';
import { h, update } from './dom.js';
import { Pager } from './pager.js';
import { badge, filters, searchBox, stack, table } from './widgets.js';

/** The console's own requests are connections too. */
const OWN = ['qmgrd console', 'qmgrd REST'];
const SHOWN = ['appltag', 'appltype', 'userid', 'channel', 'conname', 'uowstate', 'uowstda', 'uowstti'];

/** @param {Record<string, string>} c */
const describe = c => [c.appltag || 'an unnamed application', c.userid && `of user ${c.userid}`, c.channel && `on channel ${c.channel}`,
  c.conname && `from ${c.conname}`].filter(Boolean).join(' ');

/** @param {import('./view.js').View} view */
export function connectionsView(view) {
  const match = searchBox('Filter by application, user or address', view.params.get('match')), list = stack(), pager = new Pager();
  const work = h('input', { type: 'checkbox', checked: view.params.get('work') === 'yes' });
  const system = h('input', { type: 'checkbox', checked: view.params.get('system') === 'yes' });
  const apply = () => {
    view.remember({ match: match.value || null, work: work.checked ? 'yes' : null, system: system.checked ? 'yes' : null });
    pager.restart();
  };
  view.show('Connections', filters(apply, match, h('label', {}, work, ' With a unit of work'),
    h('label', {}, system, " The queue manager's own")), list, pager.element);
  pager.reload = view.poll(async () => {
    const text = match.value.trim().toUpperCase();
    const rows = (await display('conn', '*', {}, SHOWN)).filter(c =>
      (system.checked || !['QMGR', 'SYSTEM'].includes(c.appltype) && !OWN.includes(c.appltag)) && (!work.checked || c.uowstate !== 'NONE') &&
      [c.appltag, c.userid, c.channel, c.conname].some(value => value?.toUpperCase().includes(text)));
    return () => update(list, table('Connections', pager.slice(rows), [
      ['Application', c => [c.appltag, h('small', {}, c.conn)]],
      ['User', c => c.userid],
      ['Channel', c => [c.channel, h('small', {}, c.conname)]],
      ['Unit of work', c => c.uowstate !== 'NONE' && [badge('warn', c.uowstate), h('small', {}, `${c.uowstda} ${c.uowstti}`)]],
      ['Actions', c => closeConnection(c.conn, describe(c))],
    ], 'No connection matches.'));
  });
}
