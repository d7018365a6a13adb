// What the branches of the topic tree cost, and their remedies. The queue manager counts and words both, as for qmgrd topics.
import { ApiError, get, mayRead } from './api.js';
import { askCommands, withMessages } from './command.js';
import { h } from './dom.js';
import { bytes, count, duration, number, visible } from './format.js';
import { bar, card, fields, link, table } from './widgets.js';

/**
 * @typedef {{topic: string, branches: number, pattern: string, size: number, topics: number, addedLastMinute: number, retained: number,
 *   retainedBytes: number, durableSubscriptions: number, nondurableSubscriptions: number, proxySubscriptions: number, unused: number,
 *   keptBy: string, addedBy: {application: string, topics: number}[], applications: number, mostlyIn?: string}} Branch
 * @typedef {{id?: string, label?: string, effect: string, commands?: string[], discards?: number}} Remedy
 * @typedef {{exact: boolean, total: Branch, rows: Branch[], summary: string, remedies: Remedy[], warnings?: string[],
 *   advice?: string[], leaks?: {example: string, match: string}[], matchRemedy?: Remedy,
 *   memory?: {estimatedBytes: number, boundBytes: number}}} Survey
 * @typedef {{body: string, length: number, truncated: boolean, ageSeconds: number, application: string, user: string,
 *   persistent: boolean}} Retained
 */

const SHOWN_APPLICATIONS = 3;

/** @type {Record<string, string>} */
const KEEPERS = {
  retained: 'Retained publications', durable: 'Durable subscriptions', nondurable: 'Nondurable subscriptions', proxy: 'Proxy subscriptions',
  publishers: 'Open publishers', objects: 'Topic objects', treelife: 'TREELIFE',
};

/** @param {Branch} b */
function addedBy({ addedBy: shares, applications }) {
  if (applications === 1) return visible(shares[0].application);
  const named = shares.slice(0, SHOWN_APPLICATIONS).map(share => `${visible(share.application)} (${number(share.topics)})`).join(', ');
  return applications > SHOWN_APPLICATIONS ? `${named} and ${number(applications - SHOWN_APPLICATIONS)} more` : named;
}

/** A folded row opens its largest branches, and the remainder of those opens the whole list. @param {Branch} b @param {Query} query */
function nameCell(b, { topic, sort, unfold, match }) {
  if (b.branches > 1) {
    return [link('topics', unfold || match ? { topic, sort: 'name' } : { topic, sort, unfold: 'yes' }, visible(b.pattern)),
      h('small', {}, `${number(b.branches)} branches`)];
  }
  return [link('topics', { topic: b.topic, sort }, visible(b.pattern) || '(empty level)'),
    b.mostlyIn && h('small', {}, 'mostly ', link('topics', { topic: b.mostlyIn, sort }, visible(b.mostlyIn)))];
}

/** @import { Query } from './api.js' */

/** @param {Survey} survey @param {Query} query */
export const branchTable = ({ rows, total }, query) => table('Branches', rows, [
  ['Branch', b => nameCell(b, query)],
  ['Share', b => h('meter', { class: 'share', max: total.size || 1, value: b.size, 'aria-label': `Share of ${b.pattern}` })],
  ['Topics', b => number(b.topics), 'number'],
  ['Last minute', b => `${b.addedLastMinute ? '+' : ''}${number(b.addedLastMinute)}`, 'number'],
  ['Retained', b => number(b.retained), 'number'],
  ['Bytes', b => bytes(b.retainedBytes), 'number'],
  ['Subs', b => number(b.durableSubscriptions + b.nondurableSubscriptions + b.proxySubscriptions), 'number'],
  ['Unused', b => number(b.unused), 'number'],
  ['Kept mainly by', b => KEEPERS[b.keptBy]],
  ['Added by', addedBy],
], query.match ? 'No name on this level contains that text.' : 'There are no topics below this one.');

/** The label of a deletion counts only subscriptions. @param {string} label @param {number} [discards] */
const stating = (label, discards) => (label.startsWith('Delete ') ? withMessages(label, discards) : label);

/** Offers the remedy for the branches whose names contain a text. @param {string} label @param {string} match */
export const matchButton = (label, match) =>
  bar(h('button', { type: 'button', class: 'wrap', 'data-remedy': 'match', 'data-match': match }, label));

/** @param {Survey} survey */
export function branchCard({ summary, total, exact, remedies, warnings = [], advice = [], leaks = [], memory }) {
  return card(memory ? 'What keeps the tree' : 'What keeps this branch', h('p', {}, summary),
    fields([['Added by', addedBy(total)],
      ['Memory', memory && `about ${bytes(memory.estimatedBytes)}; unused topics go early beyond ${bytes(memory.boundBytes)}`]]),
    ...warnings.map(text => h('p', { class: 'notice warn' }, `${visible(text)}.`)),
    ...advice.map(text => h('p', { class: 'wrap' }, visible(text))),
    ...leaks.map(({ example, match }) => matchButton(`Remedy for branches such as '${visible(example)}'…`, match)),
    ...remedies.map(({ id, label, effect, discards }) => !label ? h('p', { class: 'muted' }, effect)
      : bar(h('button', { type: 'button', 'data-remedy': id, 'data-stated': discards }, stating(label, discards)))),
    !exact && h('p', { class: 'muted' }, 'The figures are approximate, because the tree changed while it was counted.'));
}

/**
 * Counts the branch again. The title, the text and the limit of the dialog all come from that count.
 * @param {string | null} topic @param {{remedy?: string, stated?: string, match?: string}} button The data of the remedy's button.
 */
export async function offerRemedy(topic, { remedy, stated, match }) {
  /** @type {{moment: string}} */
  const { moment } = await get('qmgrd/moment');
  /** @type {Survey} */
  const { remedies, matchRemedy } = await get('qmgrd/branches', { topic, match, limit: 1, commands: 'yes' });
  const { label, effect, commands, discards } = (match ? matchRemedy : remedies.find(r => r.id === remedy)) ?? {};
  if (!label || !effect || !commands) throw new Error(visible(effect ?? 'The branch has changed, and this remedy no longer applies.'));
  const note = stated !== undefined && discards !== Number(stated)
    ? `The branch has changed since the page counted ${count(Number(stated), 'message')}.` : '';
  askCommands({ title: label, warning: visible(effect), note, discards, countedAt: moment }, commands);
}

/** Returns a function that loads the card of a retained publication. It does not repeat a refused request, because each is logged. */
export function retainedLoader() {
  let refusal = '';
  /** @param {string} text */
  const without = text => card('Retained value', h('p', { class: 'muted wrap' }, text));
  return async (/** @type {string} */ topic) => {
    if (refusal) return without(refusal);
    try {
      if (!await mayRead({ topic })) return without('The value needs the authority to subscribe.');
      /** @type {Retained} */
      const r = await get('qmgrd/retained', { topic });
      return card('Retained value', fields([['Age', duration(r.ageSeconds)], ['Publisher', visible(r.application)],
        ['User', visible(r.user)],
        ['Size', `${bytes(r.length)}, ${r.persistent ? 'persistent' : 'nonpersistent'}${r.truncated ? '; the beginning is shown' : ''}`]]),
      h('pre', { class: 'command value', tabindex: 0 }, r.body));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.status === 403) refusal = `The value needs the authority to subscribe. ${error.message}`;
      return without(refusal || error.message);
    }
  };
}
