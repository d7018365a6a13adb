// One queue: its state, its applications and its messages.
import { display, get } from './api.js';
import { askRetry, countQueue } from './bulk.js';
import { changeList } from './changes.js';
import { diagnose, loadErrors, loadSenders } from './diagnosis.js';
import { h, update } from './dom.js';
import { duration, number } from './format.js';
import { helpLink } from './manual.js';
import { messageList } from './messages.js';
import { clearQueue, objectLink } from './objects.js';
import { Pager } from './pager.js';
import { explainButton, putButton } from './put.js';
import { marks, readElsewhere, sizeText } from './queue-usage.js';
import { Traffic } from './traffic.js';
import { bar, link, stack, table } from './widgets.js';

/** @import { View } from './view.js' */

/** @param {View} view */
export function queueView(view) {
  const name = view.params.get('name') ?? '', clear = h('span');
  view.show(name, bar(putButton(name), explainButton('queue', name), clear, objectLink('qlocal', name, 'Attributes'),
    link('history', { queue: name }, 'History')),
    state(view, name, clear), messageList(view, name), handles(view, name), changeList(view, { object: name }));
}

/** @param {View} view @param {string} name @param {HTMLElement} clear Receives the button that clears the queue. */
function state(view, name, clear) {
  const element = stack(), traffic = new Traffic();
  /** @type {Set<string>} */
  const denied = new Set();
  /** @type {boolean | undefined} */
  let existed;
  const retryAll = async () => askRetry(name, await countQueue(name));
  element.addEventListener('click', ({ target }) => {
    if (target instanceof HTMLElement && 'retry' in target.dataset) view.attempt(retryAll);
  });
  view.poll(view.counting(async () => {
    await traffic.loadHistory({ name });
    /** @type {import('./traffic.js').QueuePage} */
    const page = await get('qmgrd/queues', { name });
    const senders = await loadSenders(page.queues, denied);
    await loadErrors(name, senders ?? []);
    return () => {
      const q = page.queues.find(queue => queue.name === name);
      update(clear, q && clearQueue(name, q.depth));
      const hasChanged = existed === !q;
      existed = !!q;
      if (hasChanged) view.refresh(); // the listed messages were those of another queue
      if (!q) return update(element, h('p', { class: 'notice warn' }, `There is no local queue ${name} that you may display.`));
      traffic.add(page);
      const facts = [q.description, `Depth ${number(q.depth)} of ${number(q.maxDepth)}`, q.depth && `Oldest message ${duration(q.oldestAge)}`,
        sizeText(q), readElsewhere(q)];
      const findings = diagnose(q, senders).map(({ tone, label, cause, remedies, manual }) =>
        h('div', { class: `notice bar ${tone}` }, h('p', { class: 'grow' }, h('strong', {}, `${label}. `), cause), ...remedies, helpLink({ manual })));
      update(element, h('p', { class: 'muted' }, ...marks(q), facts.filter(Boolean).join(' · ')), stack(...findings),
        traffic.restricted ? currentRates(q, traffic) : traffic.charts());
    };
  }));
  return element;
}

/** Takes the place of the charts. @param {import('./traffic.js').Queue} queue @param {Traffic} traffic */
function currentRates(queue, traffic) {
  const puts = traffic.rate(queue, 'puts'), gets = traffic.rate(queue, 'gets');
  const rates = puts === undefined || gets === undefined ? '' : ` Messages per second: ${number(puts)} in, ${number(gets)} out.`;
  return h('p', { class: 'muted' }, `The charts of depth and rates need BROWSE authority over this queue.${rates}`);
}

/** @param {View} view @param {string} name */
function handles(view, name) {
  const list = stack(), pager = new Pager();
  pager.reload = view.poll(async () => {
    const rows = await display('qstatus', name, { type: 'handle' }, ['all']);
    return () => update(list, table('Applications', pager.slice(rows.filter(r => r.appltag !== 'qmgrd console')), [
      ['Application', r => r.appltag],
      ['Open for', r => ['input', 'output', 'browse', 'inquire', 'set'].filter(mode => r[mode] !== 'NO').join(', ')],
      ['User', r => r.userid],
      ['Channel', r => r.channel],
      ['Address', r => r.conname],
    ], 'No application on this queue manager has the queue open.'));
  });
  return stack(h('h2', {}, 'Applications'), list, pager.element);
}
