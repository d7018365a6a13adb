// Message flows and aggregations, with their counts.
import { display, displayIfPermitted, queryString, session } from './api.js';
import { commandButton, quote } from './command.js';
import { h, update } from './dom.js';
import { number } from './format.js';
import { Pager } from './pager.js';
import { badge, link, stack, statusBadge, table } from './widgets.js';

/**
 * @import { Row } from './api.js'
 * @import { View } from './view.js'
 */

/** @param {string} heading @param {string} key @returns {import('./widgets.js').Column<Row>} */
const counter = (heading, key) => [heading, row => number(Number(row[key] || 0)), 'number'];

/** @param {Row} node */
const isCall = node => node.ntype === 'HTTPREQ';

/** @param {string} heading @param {string} key @returns {import('./widgets.js').Column<Row>} */
const callCounter = (heading, key) => [heading, node => (isCall(node) ? number(Number(node[key] || 0)) : ''), 'number'];

/** @type {import('./widgets.js').Column<Row>[]} */
const callColumns = [
  callCounter('Calls', 'calls'), callCounter('Failed calls', 'callerrs'), callCounter('Waiting', 'waiting'),
  ['Last error', node => node.lasterr ?? ''],
];

/** A running flow is not green while the calls of a node fail. @param {Row} flow */
const flowStatus = flow => (flow.status === 'RUNNING' && /\bCALLS\b/.test(String(flow.warn))
  ? badge('warn', 'RUNNING, calls fail') : statusBadge(flow.status));

/** @param {Row[]} flows */
const flowTable = flows => table('Flows', flows, [
  ['Flow', f => link('flow', { name: f.flow }, f.flow)],
  ['Status', flowStatus],
  counter('In', 'msgsin'), counter('Out', 'msgsout'), counter('Threads', 'threads'),
  counter('Backouts', 'backouts'), counter('Exceptions', 'exceptions'),
  ['Last error', f => f.lasterr],
  ['Actions', f => (f.status === 'STOPPED' ? commandButton('Start flow', `START FLOW(${quote(f.flow)})`)
    : commandButton('Stop flow', `STOP FLOW(${quote(f.flow)})`, { warning: 'Messages wait on its input queues until it is started again.' }))],
], 'No message flows found.');

/** Shows a list of FOLDER:COUNT. @param {string} [list] */
const folders = (list = '') => list.replace(/:(\d+)(,|$)/g, (_, count, comma) => ` (${number(Number(count))})${comma && ', '}`);

/** Those that need attention come first. @param {Row[]} rows */
function byUrgency(rows) {
  /** @param {Row} a */
  const urgency = a => [Number(a.stalled) > 0, a.latefolder, Number(a.timedout) > 0, true].findIndex(Boolean);
  return rows.sort((a, b) => urgency(a) - urgency(b));
}

/** @param {Row[]} aggregations */
const aggregationTable = aggregations => table('Aggregations', aggregations, [
  ['Aggregation', a => (a.qprefix ? `${a.aggrname} (prefix ${a.qprefix})` : a.aggrname)],
  ['Fan-in', a => (a.flow === 'NONE' ? statusBadge('STOPPED') : link('flow', { name: a.flow }, a.flow))],
  counter('Open', 'open'), counter('Completed', 'completed'), counter('Timed out', 'timedout'),
  ['Late folders', a => folders(a.latefolder)],
  ['Missing at timeouts', a => folders(a.tmofolder)],
], 'No aggregations.');

/** @param {View} view */
export function flowsView(view) {
  const list = stack(), pager = new Pager(), summary = stack(), summaryPager = new Pager('Aggregations');
  const ifPermitted = displayIfPermitted(new Set());
  const aggregationSection = h('section', { class: 'stack', hidden: true },
    h('h2', {}, 'Aggregations'), summary, summaryPager.element, h('h2', {}, 'Flows'));
  for (const key of summaryPager.element.querySelectorAll('[data-key]')) key.removeAttribute('data-key'); // n and p page the flows
  view.show('Flows', aggregationSection, list, pager.element);
  pager.reload = summaryPager.reload = view.poll(async () => {
    const [flows, aggregations] = await Promise.all([display('flstatus', '*', {}, ['all']), ifPermitted('aggrstatus', '*', {}, ['all'])]);
    return () => {
      aggregationSection.hidden = !aggregations.length;
      update(summary, aggregationTable(summaryPager.slice(byUrgency(aggregations))));
      update(list, flowTable(pager.slice(flows)));
    };
  });
}

/** @param {View} view */
export function flowView(view) {
  const name = view.params.get('name') ?? '', status = stack(), list = stack();
  const drawing = h('img', { alt: `Nodes and wires of ${name}` });
  const frame = h('div', { class: 'card stack drawing', hidden: true },
    h('label', {}, h('input', { type: 'checkbox', checked: true }), ' Fit to width'), h('div', { class: 'scroll', tabindex: 0 }, drawing));
  view.show(`Flow ${name}`, status, frame, list);
  view.poll(async () => {
    const [flows, nodes] = await Promise.all(['flow', 'node'].map(type => display('flstatus', name, { type }, ['all'])));
    return () => {
      frame.hidden = !session.admin || !flows.length;
      const theme = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
      if (!frame.hidden) drawing.src = `../qmgrd/flow.svg${queryString({ name, theme, time: Date.now() })}`;
      update(status, flowTable(flows));
      update(list, table('Nodes', nodes, [
        ['Node', n => n.fnode], ['Type', n => n.ntype],
        counter('Messages', 'msgs'), counter('Exceptions', 'excs'), counter('Average µs', 'avgusec'),
        ...(nodes.some(isCall) ? callColumns : []),
      ], 'No nodes.'));
    };
  });
}
