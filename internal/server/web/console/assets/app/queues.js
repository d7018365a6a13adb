// The list of queues.
import { get } from './api.js';
import { diagnose, loadSenders } from './diagnosis.js';
import { h, update } from './dom.js';
import { bytes, duration, number } from './format.js';
import { Pager } from './pager.js';
import { consumers, marks, readElsewhere } from './queue-usage.js';
import { findRoutes, routeTable } from './routes.js';
import { Traffic } from './traffic.js';
import { badge, filters, link, queueLink, searchBox, select, stack, table } from './widgets.js';

/** @import { Queue, QueuePage } from './traffic.js' */

/** @param {import('./view.js').View} view */
export function queuesView(view) {
  const match = searchBox('Filter by name', view.params.get('match'));
  const sort = select({ depth: 'Depth', bytes: 'Size', age: 'Oldest message', rate: 'Rate', name: 'Name' }, view.params.get('sort'));
  const system = h('input', { type: 'checkbox', checked: view.params.get('system') === 'yes' });
  const read = () => ({ match: match.value.trim(), sort: sort.value, system: system.checked ? 'yes' : 'no' });
  const charts = stack(), list = stack(), routes = stack(), pager = new Pager();
  /** @type {Set<string>} */
  const denied = new Set();
  let query = read(), traffic = new Traffic();
  const apply = () => {
    const before = query;
    query = read();
    if (query.match !== before.match || query.system !== before.system) traffic = new Traffic();
    view.remember(query);
    pager.restart();
    if (query.match !== before.match) reloadRoutes();
  };
  view.show('Queues', charts,
    filters(apply, match, h('label', {}, 'Sort by ', sort), h('label', {}, system, ' All SYSTEM queues'),
      link('object', { kind: 'qlocal' }, 'Create…'), link('history', {}, 'Find a message')), routes, list, pager.element);
  const reloadRoutes = view.load(async () => {
    const found = query.match ? await findRoutes(nameTest(query.match)) : [];
    return () => update(routes, routeTable(found));
  });
  pager.reload = view.poll(async () => {
    await traffic.loadHistory(query);
    /** @type {QueuePage} */
    const page = await get('qmgrd/queues', { ...query, ...pager.query });
    const senders = await loadSenders(page.queues, denied);
    return () => {
      traffic.add(page);
      update(charts, traffic.charts());
      update(list, queueTable(page.queues, traffic, senders));
      pager.showCounted(page.queues.length, page.total);
    };
  });
}

/** Matches as the server does: part of a name, or a pattern with *, in any case. @param {string} match @returns {(name: string) => boolean} */
function nameTest(match) {
  const [first, ...parts] = match.toUpperCase().split('*'), last = parts.pop();
  return anyCase => {
    const name = anyCase.toUpperCase();
    if (last === undefined) return name.includes(first);
    const end = parts.reduce((from, part) => (name.includes(part, from) ? name.indexOf(part, from) + part.length : Infinity), first.length);
    return name.startsWith(first) && name.endsWith(last) && end + last.length <= name.length;
  };
}

/** @param {Queue} q */
const depthMeter = q => h('meter', {
  value: q.depth, max: q.maxDepth, low: 0.8 * q.maxDepth, high: q.maxDepth - 0.1, optimum: 0, title: `MAXDEPTH ${number(q.maxDepth)}`,
});

/** @param {number | undefined} rate */
const rateText = rate => (rate === undefined ? '–' : number(rate));

/** @param {Queue[]} queues @param {Traffic} traffic @param {import('./topology.js').Channel[] | undefined} senders */
function queueTable(queues, traffic, senders) {
  return table('Queues', queues, [
    ['Queue', q => [queueLink(q.name), ...marks(q), h('small', {}, q.description)]],
    ['Attention', q => diagnose(q, senders).map(({ tone, label }) => badge(tone, label))],
    ['Depth', q => (q.depth ? [depthMeter(q), h('span', { class: 'depth' }, number(q.depth))] : '0'), 'number'],
    ['Size', q => (q.bytes ? bytes(q.bytes) : '–'), 'number'],
    ['Oldest', q => (q.depth ? duration(q.oldestAge) : '–'), 'number'],
    ['In/s', q => rateText(traffic.rate(q, 'puts')), 'number'],
    ['Out/s', q => rateText(traffic.rate(q, 'gets')), 'number'],
    ['Producers', q => number(q.producers), 'number'],
    ['Consumers', q => h('span', { title: readElsewhere(q) }, q.consumingMembers > 0 && 'at least ', number(consumers(q))), 'number'],
  ], 'No local queue matches.');
}
