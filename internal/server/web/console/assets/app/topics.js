// The topic tree: its largest branches, or every topic by name with branches that open in place.
import { ApiError, get, queryString } from './api.js';
import { branchCard, branchTable, offerRemedy, retainedLoader, selectedTopicsCard } from './branches.js';
import { chart } from './chart.js';
import { closeConnection, commandButton, quote, subscriptionDeletion, withMessages } from './command.js';
import { h, update } from './dom.js';
import { dateTime, duration, number, visible } from './format.js';
import { Pager } from './pager.js';
import { explainButton, publishButton } from './put.js';
import { card, columns, fields, filters, form, link, searchBox, select, stack, table } from './widgets.js';

/**
 * @typedef {{name: string, filter: string, durable: boolean, open: boolean, proxyFor?: string, backlog?: number}} Subscription
 * @typedef {{topic: string, children?: number, object?: string, retained?: boolean, retainedUntil?: string, publishers?: number,
 *   connections?: string[], subscribers?: number, subscriptions?: Subscription[], unused?: boolean,
 *   keptBy?: string[], removal?: string}} Usage
 * @typedef {{self: Usage, children: Usage[], sorted: boolean, next: string, time: number, topics: number,
 *   subscriptions: number, treeLife: number}} TopicPage
 */

/** @typedef {{usage: Usage, depth: number, more?: number}} TreeRow With more, it stands for the children that are not listed. */

const MAX_POINTS = 3000, BRANCH_ROWS = 50;
const ORDERS = {
  size: 'Size', topics: 'Topics', growth: 'Growth', retained: 'Retained publications', bytes: 'Retained bytes', subscriptions: 'Subscriptions',
  unused: 'Unused topics', name: 'Name (every topic)',
};

/** @param {import('./view.js').View} view */
export function topicsView(view) {
  const topic = view.params.get('topic'), target = searchBox('Go to a topic string', null);
  const summary = stack(), list = stack(), pager = new Pager();
  const sort = select(ORDERS, view.params.get('sort')), match = searchBox('Pattern or text', view.params.get('match'));
  const application = searchBox('Application', view.params.get('application'));
  sort.name = 'sort';
  match.name = 'match';
  application.name = 'application';
  const query = () => ({ topic, sort: sort.value, match: match.value || null, application: application.value || null,
    unfold: view.params.get('unfold') });
  const surveyQuery = () => ({ ...query(), match: patternOf(match.value, topic) });
  const apply = () => {
    view.remember(query());
    pager.restart();
  };
  const go = () => location.assign(`#topics${queryString({ topic: target.value || null, sort: sort.value })}`);
  view.show('Topics', form(go, breadcrumbs(topic), target, h('button', {}, 'Go'), publishButton(topic ?? ''), explainButton('topic', topic ?? '')),
    summary, filters(apply, h('label', {}, 'Sort by ', sort), match, application), list, pager.element);
  /** @type {DOMStringMap} */
  let chosen = {};
  const offerChosen = () => offerRemedy(surveyQuery(), chosen);
  view.element.onclick = ({ target: clicked }) => {
    if (!(clicked instanceof HTMLElement) || !clicked.dataset.remedy) return;
    chosen = { ...clicked.dataset };
    view.attempt(offerChosen);
  };
  /** @type {import('./chart.js').Point[]} */
  let points = [];
  /** @type {Set<string>} */
  const opened = new Set();
  list.onclick = ({ target: clicked }) => {
    const branch = clicked instanceof HTMLElement ? clicked.dataset.branch : undefined;
    if (branch === undefined) return;
    if (opened.has(branch)) opened.delete(branch);
    else opened.add(branch);
    pager.reload();
  };
  const loadRetained = retainedLoader();
  /** @returns {Promise<import('./branches.js').Survey | undefined>} Nothing for the list by name, which needs less authority. */
  const loadSurvey = async () => {
    try {
      if (sort.value !== 'name') return await get('qmgrd/branches', surveyQuery());
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 403) throw error;
      sort.value = 'name';
      sort.disabled = true;
    }
    return undefined;
  };
  /** @type {import('./view.js').Loader} */
  const loadLevel = async () => {
    if (!points.length || points.length > MAX_POINTS) points = await get('qmgrd/topics/history');
    const survey = await loadSurvey();
    /** @type {TopicPage} */
    const page = await get('qmgrd/topics', { topic, ...survey ? { limit: 1 } : pager.query });
    const rows = survey ? [] : await treeRows(page.children, opened, 0), value = page.self.retained && await loadRetained(page.self.topic);
    return () => {
      points.push([page.time, page.topics]);
      match.hidden = application.hidden = !survey;
      update(summary, columns(...topic === null
        ? [chart('TPCOUNT', { label: 'topics', tone: 'accent', points }), survey ? branchCard(survey) : treeCard(page)]
        : topicCards(page, survey), value));
      update(list, sort.disabled && h('p', { class: 'muted' }, 'Sizes and remedies need DSP authority over this topic.'),
        survey ? branchTable(survey, query()) : nameTable(page, rows, opened),
        survey && selectedTopicsCard(survey));
      pager.show(page.children.length, page.next, page.self.children);
      if (survey) pager.element.hidden = true;
    };
  };
  pager.reload = view.poll(view.counting(() => loadLevel().catch(error => {
    if (topic === null || !(error instanceof ApiError) || error.status !== 404) throw error;
    return () => {
      update(summary, absentCard(topic));
      update(list);
      pager.element.hidden = true;
    };
  })));
}

/**
 * Turns what the user has typed into a pattern for whole topic strings of a branch. The row that results shows it.
 * @param {string} text A pattern, with or without the branch's own levels, or a text to search for. @param {string | null} topic
 */
function patternOf(text, topic) {
  if (!text) return null;
  const prefix = topic === null ? '' : `${topic}/`, below = text.startsWith(prefix) ? text.slice(prefix.length) : text;
  if (/(^|\/)[+#](\/|$)/.test(below)) return prefix + below;
  return prefix.replace(/[*?%]/g, '%$&') + (/[*?]/.test(below) ? below : `*${below.replaceAll('%', '%%')}*`);
}

/** A topic that a remedy has left unused goes while its page is open. @param {string} topic */
function absentCard(topic) {
  const parent = topic.includes('/') ? topic.slice(0, topic.lastIndexOf('/')) : null;
  return card('Nothing keeps this topic', h('p', { class: 'wrap' }, `'${visible(topic)}' is not in the topic tree: it was removed as unused, ` +
    'or has never been used. Topic strings are case-sensitive, and a branch has no wildcards.'),
  h('p', {}, link('topics', { topic: parent }, 'Go up one level')));
}

/** Describes a branch, and its own topic if more than children keep that. @param {TopicPage} page @param {import('./branches.js').Survey} [survey] */
function topicCards(page, survey) {
  const u = page.self;
  if (!survey || !u.children) return [topicCard(page)];
  // The last reason counts the topics below, which the survey does exactly.
  return [branchCard(survey), reasons(u).length > 1 && topicCard({ ...page, self: { ...u, keptBy: [...reasons(u).slice(0, -1), 'its children'] } })];
}

/** @param {TopicPage} page @param {TreeRow[]} rows @param {Set<string>} opened */
const nameTable = (page, rows, opened) => table('Topics', rows, [
  [page.sorted ? 'Topic' : 'Topic (too many to sort)', row => treeCell(row, opened)],
  ['Kept by', row => !row.more && reasons(row.usage).map(reason => h('div', {}, reason))],
  ['Removal', row => !row.more && removal(row.usage)],
], 'There are no topics below this one.');

/** Lists topics, each followed by its branch if that is open. @param {Usage[]} topics @param {Set<string>} opened @param {number} depth */
async function treeRows(topics, opened, depth) {
  /** @type {TreeRow[]} */
  const rows = [];
  for (const usage of topics) {
    rows.push({ usage, depth });
    if (!usage.children || !opened.has(usage.topic)) continue;
    /** @type {TopicPage | undefined} */
    const branch = await get('qmgrd/topics', { topic: usage.topic, limit: BRANCH_ROWS }).catch(error => {
      if (!(error instanceof ApiError) || error.status !== 404) throw error; // it may have been removed meanwhile
    });
    rows.push(...await treeRows(branch?.children ?? [], opened, depth + 1));
    if (branch?.next) rows.push({ usage, depth: depth + 1, more: (branch.self.children ?? 0) - branch.children.length });
  }
  return rows;
}

/** @param {TreeRow} row @param {Set<string>} opened */
function treeCell({ usage: { topic, children }, depth, more }, opened) {
  const indent = () => h('span', { class: 'branch' });
  const toggle = children && !more && h('button', {
    type: 'button', class: 'branch', 'data-branch': topic, 'aria-expanded': String(opened.has(topic)), 'aria-label': `Branch ${topic}`,
  });
  return [...Array.from({ length: depth }, indent), toggle || indent(),
    link('topics', { topic, sort: 'name' }, more ? `${number(more)} more…` : levelName(topic))];
}

/** @param {string} topic */
const levelName = topic => visible(topic.slice(topic.lastIndexOf('/') + 1)) || '(empty level)';

/** @param {string | null} topic */
function breadcrumbs(topic) {
  const levels = topic?.split('/') ?? [];
  return h('nav', { class: 'grow', 'aria-label': 'Topic levels' }, link('topics', {}, 'All topics'),
    ...levels.flatMap((level, i) => [' / ', link('topics', { topic: levels.slice(0, i + 1).join('/') }, levelName(level))]));
}

/** The queue manager words the reasons, for this page and for \tree in runmqsc. @param {Usage} u */
const reasons = u => u.keptBy?.map(visible) ?? [u.unused ? 'nothing' : 'a publication in progress'];

/** @param {Usage} u */
const removal = u => u.removal ?? 'not while in use';

/** @param {TopicPage} page */
function treeCard(page) {
  return card('Topic tree',
    fields([['Topics', number(page.topics)], ['Subscriptions', number(page.subscriptions)], ['TREELIFE', `${number(page.treeLife)} s`]]),
    h('p', { class: 'muted' }, 'A topic stays while it has a topic object, a retained publication, a subscription, a publisher or a child. ',
      page.treeLife ? `It is removed after ${duration(page.treeLife)} without any.` : 'Unused topics stay until a restart.'));
}

/**
 * A command with a control character is left out, because MQSC cannot express it.
 * @param {string} text @param {HTMLElement | false | ''} action A command button.
 */
const withCommand = (text, action) => h('div', { class: 'bar' }, text, action && !/\p{Cc}/u.test(action.dataset.command ?? '') && action);

/** @param {Node[]} named @param {number} total */
const holders = (named = [], total = 0) => total > 0 && h('div', {}, ...named, total > named.length && `and ${number(total - named.length)} more`);

/** @param {Subscription} s */
const subscriptionUse = s => s.proxyFor ? `subscribers on or beyond ${s.proxyFor}`
  : `${s.durable ? 'durable' : 'nondurable'}, ${s.open ? 'open' : 'not open'}`;

/** @param {Subscription} s @param {boolean} frees Deleting it can free its topic. */
const subscription = (s, frees) => withCommand(`${visible(s.filter)} (${subscriptionUse(s)})`,
  frees && s.durable && !s.proxyFor && commandButton(withMessages('Delete subscription', s.backlog), `DELETE SUB(${quote(s.name)})`,
    { warning: subscriptionDeletion(s.backlog !== undefined), discards: s.backlog }));

/** Lists what keeps the topic, each with the command that ends it. @param {TopicPage} page */
function topicCard({ self: u }) {
  const publishers = u.connections?.map(id =>
    withCommand('Open for output', id && closeConnection(id, `a publisher that has '${visible(u.topic)}' open`)));
  const wildcard = u.topic.split('/').some(level => level === '#' || level === '+'); // CLEAR would match other topics
  return card(u.unused ? 'This topic is unused' : 'Why this topic is in use', h('p', { class: 'wrap' }, `Kept by ${reasons(u).join(', ')}.`), fields([
    ['Topic object', u.object && withCommand(u.object, !u.object.startsWith('SYSTEM.') &&
      commandButton('Delete topic object', `DELETE TOPIC(${quote(u.object)})`, { warning: 'The definition is deleted.' }))],
    ['Retained publication', u.retained && withCommand(u.retainedUntil ? `Expires ${dateTime(u.retainedUntil)}` : 'Never expires',
      !wildcard && commandButton('Clear 1 publication', `CLEAR TOPICSTR(${quote(u.topic)}) CLRTYPE(RETAINED)`,
        { warning: 'New subscribers will no longer receive it.', discards: 1 }))],
    ['Subscriptions', holders(u.subscriptions?.map(s => subscription(s, !u.children)), u.subscribers)],
    ['Publishers', holders(publishers, u.publishers)],
    ['Child topics', !!u.children && number(u.children)],
    ['Removal', removal(u)],
  ]));
}
