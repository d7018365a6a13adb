// The form that creates or alters an object. Its fields come from the queue manager's attribute tables.
import { ApiError, display, get, queryString, session } from './api.js';
import { arrange } from './attribute-groups.js';
import { changeList } from './changes.js';
import { commandButton, quote, runCommand, subscriptionDeletion, withMessages } from './command.js';
import { askWithConsequences } from './consequences.js';
import { h } from './dom.js';
import { KINDS, knownKind } from './objects.js';
import { bar, button, filters, form, searchBox, select, stack } from './widgets.js';

/**
 * @typedef {{name: string, negation?: string, type: 'text' | 'list' | 'plain' | 'choice' | 'flag', words?: string[], default: string,
 *   define: boolean, alter: boolean, hidden: boolean, meaning: string}} Attribute
 * @typedef {{attribute: Attribute, control: HTMLInputElement | HTMLSelectElement, initial: string}} Field
 */

/** @param {Attribute} a @param {string} value */
function parameter(a, value) {
  if (a.type === 'flag') return value === 'YES' ? a.name : a.negation;
  if (a.type === 'list') return `${a.name}(${value.split(',').map(item => quote(item.trim())).join(',')})`;
  return `${a.name}(${a.type !== 'text' && /^[\w ,-]+$/.test(value) ? value : quote(value)})`;
}

/** @param {Attribute} attribute @param {string | undefined} current Undefined for a new object, which inherits what is left blank. @returns {Field} */
function field(attribute, current) {
  const { type, name } = attribute;
  if (type !== 'choice' && type !== 'flag') {
    const control = h('input', { name, type: attribute.hidden ? 'password' : 'text', value: current, spellcheck: 'false', autocomplete: 'off' });
    if (current === undefined) control.placeholder = attribute.default.replaceAll('\x1f', ',');
    return { attribute, control, initial: control.value };
  }
  const initial = current?.toUpperCase() ?? '', words = new Set([initial, ...attribute.words ?? ['YES', 'NO']]);
  const control = select(Object.fromEntries([...words].map(word => [word, word || '(default)'])), initial);
  control.name = name;
  return { attribute, control, initial };
}

/** @param {Field} f */
const isChanged = f => f.control.value !== f.initial;

/** @param {string} head The command without attributes. @param {Field[]} fields @param {string | undefined} then */
function submit(head, fields, then) {
  const changed = fields.filter(isChanged);
  /** @param {boolean} masked */
  const command = masked => [head, ...changed.map(f => parameter(f.attribute, masked && f.attribute.hidden ? '********' : f.control.value))].join(' ');
  const run = async () => {
    const reply = await runCommand(command(false));
    for (const f of changed) f.initial = f.control.value;
    return reply;
  };
  askWithConsequences({ title: then ? 'Create' : 'Save changes', verb: 'Run', then, run }, () => command(true),
    h('pre', { class: 'command' }, command(true)));
}

/** Copies the edits that have not been saved into a form that has been loaded again. @param {Field[]} old @param {Field[]} fields */
function keepEdits(old, fields) {
  for (const edited of old.filter(isChanged)) {
    const control = fields.find(f => f.attribute.name === edited.attribute.name)?.control;
    if (!control) continue;
    control.value = edited.control.value;
    control.closest('details')?.setAttribute('open', '');
  }
}

/** The usual fields, and the others in closed groups. A search opens the groups that match. @param {string} kindOrType @param {Field[]} fields */
function fieldGroups(kindOrType, fields) {
  const labels = new Map(fields.map(({ attribute: a, control }) =>
    [a.name, h('label', {}, h('strong', {}, a.name), control, h('small', { class: 'muted' }, a.meaning))]));
  /** @param {string[]} names */
  const grid = names => h('div', { class: 'fields' }, ...names.map(name => labels.get(name)));
  const { usual, groups } = arrange(kindOrType, [...labels.keys()]);
  const sections = [h('section', { class: 'card', 'aria-label': 'Usual attributes' }, grid(usual)), ...groups.map(({ title, names }) =>
    h('details', { class: 'card' }, h('summary', {}, h('strong', {}, title), h('small', { class: 'muted' }, names.join(', '))), grid(names)))];
  const match = searchBox('Find an attribute', null);
  const apply = () => {
    const text = match.value.trim().toUpperCase();
    for (const label of labels.values()) label.hidden = !label.textContent?.toUpperCase().includes(text);
    for (const section of sections) {
      section.hidden = !section.querySelector('label:not([hidden])');
      if (section instanceof HTMLDetailsElement) section.open = text !== '' || fields.some(f => isChanged(f) && section.contains(f.control));
    }
  };
  return [filters(apply, match), ...sections];
}

/** @param {string} kind @param {string | undefined} type @param {'define' | 'alter'} use @returns {Promise<Attribute[]>} */
async function attributesOf(kind, type, use) {
  /** @type {Attribute[]} */
  const all = await get('qmgrd/attributes', { kind: kind.toUpperCase() + (type ? `(${type})` : '') });
  return all.filter(a => a[use] && ![KINDS[kind].typeKey, 'trptype'].includes(a.name.toLowerCase())); // TCP is the only transport
}

/** @param {string} kind @param {string} name @param {string | undefined} type */
function identity(kind, name, type) {
  if (kind === 'qmgr') return 'QMGR';
  return `${kind.toUpperCase()}(${quote(name)})${type ? ` ${KINDS[kind].typeKey?.toUpperCase()}(${type})` : ''}`;
}

/** @param {string} kind */
const transport = kind => (kind === 'listener' ? ' TRPTYPE(TCP)' : '');

/** @param {import('./view.js').View} view */
export function objectView(view) {
  const kind = knownKind(view.params.get('kind')), name = view.params.get('name'), content = stack();
  view.show(name === null ? `Create ${kind.toUpperCase()}` : `${kind.toUpperCase()} ${name}`, content, changeList(view, { object: name ?? '' }),
    ...kind === 'qmgr' ? [changeList(view, { object: 'self', type: 'AUTHREC' }, 'Changes of authority')] : []);
  if (name === null) view.attempt(async () => content.append(await createForm(kind, view.params.get('type'))));
  else {
    /** @type {Field[]} */
    let shown = [];
    view.load(view.counting(async () => {
      const { element, fields } = await alterForm(kind, name, view.params.get('id'), view.params.get('type'));
      return () => {
        keepEdits(shown, fields);
        shown = fields;
        content.replaceChildren(element);
      };
    }));
  }
}

/** @param {string} kind @param {string | null} chosen */
async function createForm(kind, chosen) {
  const { types } = KINDS[kind], type = types?.find(t => t === chosen) ?? types?.[0];
  const name = h('input', { required: true, 'aria-label': 'Name', placeholder: 'Name, case-sensitive', spellcheck: 'false' });
  const chooser = types && select(Object.fromEntries(types.map(t => [t, t])), type ?? null);
  if (chooser) chooser.onchange = () => location.replace(`#object${queryString({ kind, type: chooser.value })}`);
  const fields = (await attributesOf(kind, type, 'define')).map(a => field(a, undefined));
  const create = () => submit(`DEFINE ${identity(kind, name.value, type)}${transport(kind)}`, fields, `#objects${queryString({ kind })}`);
  const element = form(create, bar(chooser && h('label', {}, 'Type ', chooser), name, h('button', { class: 'primary' }, 'Create…')),
    ...fieldGroups(type ?? kind, fields));
  element.className = 'stack';
  return element;
}

/** @param {string} kind @param {import('./api.js').Row} row */
const deletionWarning = (kind, row) => (kind === 'sub' ? subscriptionDeletion(row.destclas !== 'PROVIDED') : 'The definition is deleted.');

/** Returns 0 if the user cannot display the queue; a refused deletion then gives the number. @param {string} queue */
async function depthOf(queue) {
  try {
    return Number((await display('qlocal', queue, {}, ['curdepth']))[0]?.curdepth ?? 0);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return 0;
  }
}

/** @param {string} kind @param {string} name @param {string | null} id A subscription's identifier. @param {string | null} chosen The type. */
async function alterForm(kind, name, id, chosen) {
  const { key, typeKey, controls } = KINDS[kind];
  const rows = await display(kind, kind === 'qmgr' || id ? undefined : name, id ? { subid: id } : {}, ['all']);
  const row = rows.find(r => id || r[key] === name && (!chosen || !typeKey || r[typeKey] === chosen));
  if (!row) throw new ApiError(`${name} is not defined on ${session.manager}.`, 404);
  const type = typeKey && row[typeKey], subscription = id && `SUB SUBID(${quote(row.subid)})`;
  const fields = (await attributesOf(kind, type, 'alter')).filter(a => a.name.toLowerCase() in row).map(a => field(a, row[a.name.toLowerCase()]));
  const channelTable = kind === 'channel' ? ` CHLTABLE(${type === 'CLNTCONN' ? 'CLNTTBL' : 'QMGRTBL'})` : '';
  const discards = kind === 'sub' && row.destclas !== 'PROVIDED' ? await depthOf(row.dest) : undefined;
  const remove = kind !== 'qmgr' && commandButton(withMessages(discards ? 'Delete subscription' : 'Delete', discards),
    `DELETE ${subscription || identity(kind, name, undefined)}${channelTable}`,
    { warning: deletionWarning(kind, row), discards, then: `#objects${queryString({ kind })}` });
  const alter = `ALTER ${subscription || identity(kind, name, type)}${transport(kind)}`, isCopy = row.qsgdisp === 'COPY';
  const element = form(() => submit(alter, fields, undefined),
    isCopy && h('p', { class: 'muted' }, `This is the copy on ${session.manager} of a definition of the queue-sharing group.`),
    bar(h('button', { class: 'primary' }, isCopy ? 'Save for this member…' : 'Save changes…'),
      isCopy && button('Save for the group…', () => submit(`${alter} QSGDISP(GROUP)`, fields, undefined)),
      ...controls?.(name, row) ?? [], remove),
    ...fieldGroups(type ?? kind, fields));
  element.className = 'stack';
  return { element, fields };
}
