// The error log, newest entry first.
import { get, session } from './api.js';
import { h, update } from './dom.js';
import { Pager } from './pager.js';
import { badge, filters, searchBox, stack, table, timestamp } from './widgets.js';

/** @param {string} id */
const severity = id => (id.endsWith('I') ? 'muted' : id.endsWith('W') ? 'warn' : 'bad');

/** @param {import('./view.js').View} view */
export function logView(view) {
  if (!session.admin) return view.show('Error log', h('p', { class: 'card muted' }, 'Only an administrator can read the error log.'));
  const match = searchBox('Filter by text or AMQ number', view.params.get('match'));
  const problems = h('input', { type: 'checkbox', checked: view.params.get('problems') === 'yes' });
  const query = () => ({ match: match.value.trim(), problems: problems.checked ? 'yes' : 'no' });
  const list = stack(), pager = new Pager();
  const apply = () => {
    view.remember(query());
    pager.restart();
  };
  view.show('Error log', filters(apply, match, h('label', {}, problems, ' Warnings and errors only')), list, pager.element);
  pager.reload = view.poll(async () => {
    /** @type {{entries: {time: string, id: string, text: string, explanation: string}[], next: number}} */
    const page = await get('qmgrd/log', { ...query(), ...pager.query });
    return () => {
      update(list, table('Error log', page.entries, [
        ['Time', e => timestamp(e.time)],
        ['Code', e => badge(severity(e.id), e.id)],
        ['Message', e => [e.text, severity(e.id) !== 'muted' && h('small', {}, e.explanation.replace(/^(EXPLANATION|ACTION):$/gm, ''))]],
      ], page.next ? 'Nothing matches in this part of the log. Next searches older entries.' : 'No entries match.'));
      pager.show(page.entries.length, page.next);
    };
  });
}
