// Message flows and their counts.
import { display, queryString, session } from './api.js';
import { commandButton, quote } from './command.js';
import { h, update } from './dom.js';
import { number } from './format.js';
import { Pager } from './pager.js';
import { link, stack, statusBadge, table } from './widgets.js';

/**
 * @import { Row } from './api.js'
 * @import { View } from './view.js'
 */

/** @param {string} heading @param {string} key @returns {import('./widgets.js').Column<Row>} */
const counter = (heading, key) => [heading, row => number(Number(row[key] || 0)), 'number'];

/** @param {Row[]} flows */
const flowTable = flows => table('Flows', flows, [
  ['Flow', f => link('flow', { name: f.flow }, f.flow)],
  ['Status', f => statusBadge(f.status)],
  counter('In', 'msgsin'), counter('Out', 'msgsout'), counter('In flight', 'inflight'),
  counter('Backouts', 'backouts'), counter('Exceptions', 'exceptions'),
  ['Last error', f => f.lasterr],
  ['Actions', f => (f.status === 'STOPPED' ? commandButton('Start flow', `START FLOW(${quote(f.flow)})`)
    : commandButton('Stop flow', `STOP FLOW(${quote(f.flow)})`, { warning: 'Messages wait on its input queues until it is started again.' }))],
], 'No message flows found.');

/** @param {View} view */
export function flowsView(view) {
  const list = stack(), pager = new Pager();
  view.show('Flows', list, pager.element);
  pager.reload = view.poll(async () => {
    const flows = await display('flstatus', '*', {}, ['all']);
    return () => update(list, flowTable(pager.slice(flows)));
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
      if (!frame.hidden) drawing.src = `../qmgrd/flow.svg${queryString({ name, time: Date.now() })}`;
      update(status, flowTable(flows));
      update(list, table('Nodes', nodes, [
        ['Node', n => n.fnode], ['Type', n => n.ntype],
        counter('Messages', 'msgs'), counter('Exceptions', 'excs'), counter('Average µs', 'avgusec'),
      ], 'No nodes.'));
    };
  });
}
