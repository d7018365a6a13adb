// What the branches of the topic tree cost, and their remedies. The queue manager counts and words both, as for qmgrd topics.
import { ApiError, get, mayRead } from './api.js';
import { askCommands, withMessages } from './command.js';
import { h } from './dom.js';
import { bytes, count, duration, number, visible } from './format.js';
import { bar, card, fields, link, table } from './widgets.js';

/**
 * @typedef {{topic: string, branches: number, pattern: string, size: number, topics: number, addedLastMinute: number, retained: number,
 *   retainedBytes: number, durableSubscriptions: number, nondurableSubscriptions: number, proxySubscriptions: number, unused: number,
 *   keptBy: string, addedBy: {application: string, topics: number}[], applications: number, mostlyIn?: string,
 *   selection?: Selection}} Branch
 * @typedef {{pattern: string, characters?: boolean, application?: string, keptBy?: string}} Selection
 * @typedef {{id?: string, label?: string, effect: string, commands?: string[], discards?: number, selection?: Selection,
 *   applications?: string[]}} Remedy
 * @typedef {{exact: boolean, total: Branch, rows: Branch[], summary: string, remedies: Remedy[], warnings?: string[],
 *   advice?: string[], selected?: Selection, selectedTopics?: string[], memory?: {estimatedBytes: number, boundBytes: number}}} Survey
 * @typedef {{body: string, length: number, truncated: boolean, ageSeconds: number, application: string, user: string,
 *   persistent: boolean}} Retained
 */

const SHOWN_APPLICATIONS = 3, TOPICS_PER_PAGE = 1000;

/** The button of a row that has a selection. @type {Record<string, string>} */
const ROW_ACTIONS = { retained: 'Clear…', durable: 'Unsubscribe…', nondurable: 'Disconnect…', publishers: 'Disconnect…' };

/** @type {Record<string, string>} */
const KEEPERS = {
  retained: 'Retained publications', durable: 'Durable subscriptions', nondurable: 'Nondurable subscriptions', proxy: 'Proxy subscriptions',
  publishers: 'Open publishers', objects: 'Topic objects', treelife: 'TREELIFE', children: 'The topics below',
};

/** @param {Branch} b */
function addedBy({ addedBy: shares, applications, selection }) {
  if (selection?.application) return visible(selection.application);
  if (applications === 1) return visible(shares[0].application);
  const named = shares.slice(0, SHOWN_APPLICATIONS).map(share => `${visible(share.application)} (${number(share.topics)})`).join(', ');
  return applications > SHOWN_APPLICATIONS ? `${named} and ${number(applications - SHOWN_APPLICATIONS)} more` : named;
}

/** A folded row opens its largest branches, and the remainder of those opens the whole list. @param {Branch} b @param {Query} query */
function nameCell(b, { topic, sort, unfold }) {
  if (!b.branches) return visible(b.pattern); // a selection of the user's
  if (b.branches > 1) {
    return [link('topics', unfold ? { topic, sort: 'name' } : { topic, sort, unfold: 'yes' }, visible(b.pattern)),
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
  ['Remedy', rowButton],
], query.match || query.application ? 'No topic matches. Topic strings are case-sensitive.' : 'There are no topics below this one.');

/** A row without a selection has no button, because no command would remove just what it counts. @param {Branch} b */
const rowButton = ({ selection, keptBy, retained, pattern }) => selection && h('button', {
  type: 'button', 'data-remedy': 'row', 'data-selection': JSON.stringify(selection), 'data-stated': keptBy === 'retained' ? retained : undefined,
  'aria-label': `${ROW_ACTIONS[keptBy]} ${visible(pattern)}`,
}, ROW_ACTIONS[keptBy]);

/** Links to the first topics of a selection. @param {Survey} survey */
export const selectedTopicsCard = ({ selectedTopics: topics, total }) => topics && card(
  topics.length < total.topics ? `The first ${number(topics.length)} of ${number(total.topics)} matching topics` : 'Matching topics',
  ...topics.map(topic => h('div', { class: 'wrap' }, link('topics', { topic }, visible(topic)))));

/** The label of a deletion counts only subscriptions. @param {string} label @param {number} [discards] */
const stating = (label, discards) => (label.startsWith('Delete ') ? withMessages(label, discards) : label);

/** The advice names flags of qmgrd topics. @param {string} text */
const adviceNote = text => h('p', { class: 'muted wrap' }, visible(text),
  text.includes('Give --match') || text.includes('give --match') ? ' On this page, enter the pattern beside Sort by.' : '');

/** @param {Remedy} remedy */
const remedyButton = ({ id, label, effect, discards, selection }) => !label ? adviceNote(effect)
  : bar(h('button', { type: 'button', 'data-remedy': id, 'data-selection': selection && JSON.stringify(selection), 'data-stated': discards },
    stating(label, discards)), selection && h('span', { class: 'wrap' }, visible(selection.pattern)));

/** @param {Survey} survey */
export function branchCard({ summary, total, exact, remedies, warnings = [], advice = [], selected, memory }) {
  return card(selected ? 'What keeps the matching topics' : memory ? 'What keeps the tree' : 'What keeps this branch', h('p', {}, summary),
    fields([['Added by', addedBy(total)],
      ['Memory', memory && `about ${bytes(memory.estimatedBytes)}; unused topics go early beyond ${bytes(memory.boundBytes)}`]]),
    ...warnings.map(text => h('p', { class: 'notice warn' }, `${visible(text)}.`)),
    ...advice.map(adviceNote), ...remedies.map(remedyButton),
    !exact && h('p', { class: 'muted' }, 'The figures are approximate, because the tree changed while it was counted.'));
}

/** @param {Selection} selection @returns {Query} */
const selectionQuery = ({ pattern, characters, application, keptBy }) =>
  ({ match: pattern, wschema: characters ? 'CHAR' : 'TOPIC', application, keptBy });

/** @param {string} title @param {...(Node | false)} content */
const disclosure = (title, ...content) => h('details', {}, h('summary', {}, title), ...content);

/** Lists every topic of a selection, a page at a time. @param {Query} query @param {Survey} survey The reply with the first page. */
function topicList(query, { selectedTopics = [], total }) {
  const list = h('pre', { class: 'command scroll', tabindex: 0, 'aria-label': 'Selected topics' }), problem = h('p', { role: 'status' });
  const more = h('button', { type: 'button' }, 'Show more topics');
  let shown = 0;
  /** @param {string[]} topics */
  const add = topics => {
    list.append(topics.map(topic => `${visible(topic)}\n`).join(''));
    shown += topics.length;
    more.hidden = topics.length < TOPICS_PER_PAGE || shown === total.topics;
  };
  more.onclick = async () => {
    more.disabled = true;
    try {
      /** @type {Survey} */
      const next = await get('qmgrd/branches', { ...query, skip: shown });
      add(next.selectedTopics ?? []);
      problem.textContent = next.total.topics === total.topics ? '' : 'The selection has changed, so this list may be incomplete.';
    } catch (error) {
      problem.textContent = String(error);
    }
    more.disabled = false;
  };
  add(selectedTopics);
  return disclosure(`Show the ${count(total.topics, 'topic')}`, list, more, problem);
}

/**
 * Counts a button's selection again. The title, the text, the topics and the limit of the dialog all come from that count.
 * @param {Query} page What the page shows. It is counted for a remedy without a selection.
 * @param {{remedy?: string, stated?: string, selection?: string}} button The data of the remedy's button.
 */
export async function offerRemedy(page, { remedy, stated, selection }) {
  /** @type {{moment: string}} */
  const { moment } = await get('qmgrd/moment');
  const query = selection ? { topic: page.topic, ...selectionQuery(JSON.parse(selection)), limit: TOPICS_PER_PAGE } : page;
  /** @type {Survey} */
  const survey = await get('qmgrd/branches', { ...query, commands: 'yes' });
  const found = selection ? survey.rows.length && survey.remedies[0] : survey.remedies.find(r => r.id === remedy);
  if (!found) throw new Error('The branch has changed, and this remedy no longer applies.');
  const { label, effect, commands, discards, applications } = found;
  if (!label || !commands) throw new Error(visible(effect));
  const note = stated !== undefined && discards !== Number(stated)
    ? `The branch has changed since the page counted ${count(Number(stated), 'message')}.` : '';
  const details = selection ? [topicList(query, survey)] : [];
  if (applications) {
    details.push(disclosure(`Show the ${count(applications.length, 'application')}`,
      h('pre', { class: 'command scroll', tabindex: 0 }, applications.map(visible).join('\n'))));
  }
  askCommands({ title: label, warning: visible(effect), note, discards, countedAt: moment, details }, commands);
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
