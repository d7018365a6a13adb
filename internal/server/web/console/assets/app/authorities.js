// Authority records.
import { display, get } from './api.js';
import { changeList } from './changes.js';
import { commandButton, quote, runCommand } from './command.js';
import { askWithConsequences } from './consequences.js';
import { h, update } from './dom.js';
import { visible } from './format.js';
import { Pager } from './pager.js';
import { bar, button, debounced, filters, searchBox, select, stack, table } from './widgets.js';

/** @import { Row } from './api.js' */

/** The parameters that identify a record. @param {Row} r */
const identity = r => [r.objtype !== 'QMGR' && `PROFILE(${quote(r.profile)})`, `OBJTYPE(${r.objtype})`, `${r.enttype}(${quote(r.entity)})`].filter(Boolean).join(' ');

/** Quotes a name that begins with a blank, which a page would not show. @param {string} name */
const shownName = name => visible(/^\s/.test(name) ? quote(name) : name);

/** @param {string[]} words @param {string | null} chosen */
const choice = (words, chosen) => select(Object.fromEntries(words.map(word => [word, word])), chosen);

/** @param {Row | undefined} record Undefined for a new one. */
async function edit(record) {
  /** @type {import('./object.js').Attribute[]} */
  const attributes = await get('qmgrd/attributes', { kind: 'AUTHREC' });
  /** @param {string} name */
  const words = name => attributes.find(a => a.name === name)?.words ?? [];
  const held = record?.authlist.split(',') ?? [], command = h('pre', { class: 'command' });
  const objtype = choice(words('OBJTYPE'), 'QUEUE'), enttype = choice(['GROUP', 'PRINCIPAL'], null);
  const [profile, entity] = ['Object name or profile', 'Group or user'].map(label => h('input', { 'aria-label': label, placeholder: label, spellcheck: 'false' }));
  objtype.ariaLabel = 'Kind of object';
  enttype.ariaLabel = 'Group or user';
  entity.ariaLabel = 'Name of the group or user';
  const boxes = words('AUTHADD').filter(word => word !== 'NONE').map(value => h('input', { type: 'checkbox', value, checked: held.includes(value) }));
  /** @param {string} keyword @param {boolean} checked */
  const changes = (keyword, checked) => {
    const list = boxes.filter(box => box.checked === checked && held.includes(box.value) !== checked).map(box => box.value);
    return list.length ? ` ${keyword}(${list.join(',')})` : '';
  };
  const target = () => record ?? { objtype: objtype.value, profile: profile.value.trim(), enttype: enttype.value, entity: entity.value.trim() };
  const authorities = () => changes('AUTHADD', true) + changes('AUTHRMV', false);
  const build = () => `SET AUTHREC ${identity(target())}${authorities()}`;
  const isComplete = () => authorities() && target().entity && (target().profile || target().objtype === 'QMGR');
  const content = stack(!record && bar(objtype, profile), !record && bar(enttype, entity), bar(...boxes.map(box => h('label', {}, box, ` ${box.value}`))), command);
  command.textContent = build();
  const action = { title: record ? 'Edit authorities' : 'Grant authorities', verb: 'Run', run: () => runCommand(build()) };
  const { outdate, refresh } = askWithConsequences(action, () => (isComplete() ? build() : ''), content);
  const refreshSoon = debounced(refresh);
  content.oninput = () => {
    command.textContent = build();
    outdate();
    refreshSoon();
  };
}

/** @param {import('./view.js').View} view */
export function authoritiesView(view) {
  const match = searchBox('Filter by profile, group or user', view.params.get('match')), list = stack(), pager = new Pager();
  /** @type {Row[]} */
  let shown = [];
  const apply = () => {
    view.remember({ match: match.value || null });
    pager.restart();
  };
  view.show('Authorities', filters(apply, match, button('Grant…', () => view.attempt(() => edit(undefined)))), list, pager.element,
    changeList(view, { type: 'AUTHREC' }));
  list.onclick = ({ target }) => {
    const record = shown.find(r => target instanceof HTMLElement && target.dataset.record === identity(r));
    if (record) view.attempt(() => edit(record));
  };
  pager.reload = view.load(async () => {
    const text = match.value.trim().toUpperCase();
    const rows = (await display('authrec')).filter(r => (text ? `${r.profile}\n${r.entity}`.toUpperCase().includes(text) : r.entity !== 'mqm'));
    return () => update(list, table('Authority records', shown = pager.slice(rows), [
      ['Object', r => [r.objtype === 'QMGR' ? 'Queue manager' : shownName(r.profile), h('small', {}, r.objtype)]],
      ['Granted to', r => [shownName(r.entity), h('small', {}, r.enttype)]],
      ['Authorities', r => r.authlist.replaceAll(',', ', ')],
      ['Actions', r => [h('button', { type: 'button', 'data-record': identity(r) }, 'Edit…'),
        commandButton('Delete', `DELETE AUTHREC ${identity(r)}`, { warning: 'The record is deleted.' })]],
    ], 'No record matches. Administrators, such as the group mqm, need none.'));
  });
}
