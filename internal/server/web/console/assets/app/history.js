// The history of messages and depths: what qmgrd history shows.
import { get } from './api.js';
import { chart } from './chart.js';
import { h, update } from './dom.js';
import { visible } from './format.js';
import { columns, form, link, searchBox, select, stack, table, timestamp } from './widgets.js';

/**
 * @import { View } from './view.js'
 * @typedef {{time: string, text: string, msgId?: string}} HistoryEvent
 * @typedef {{notes: string[]}} Coverage
 * @typedef {{time: string, seconds: number, depth: number, puts: number, gets: number}} DepthPoint
 */

const SHOWN = 200;
const FILTERS = { msgid: 'MsgId', correlid: 'CorrelId', queue: 'Queue', topic: 'Topic' };
const PERIODS = { 48: 'Last two days', 1: 'Last hour', 744: 'Last month' };

/** @param {string[]} notes */
const muted = notes => h('p', { class: 'muted' }, notes.join(' '));

/** Lists the events that match. @param {View} view @param {Record<string, string>} query */
export function eventList(view, query) {
  const element = stack(), heading = h('h2', {}, 'History');
  view.load(async () => {
    /** @type {{events: HistoryEvent[], more: boolean, unfollowed?: boolean, notFound?: string, coverage: Coverage} | Error} */
    const answer = await get('qmgrd/history', { ...query, limit: SHOWN }).catch(error => error);
    if (answer instanceof Error) return () => update(element, heading, muted([answer.message]));
    return () => update(element, heading, table('History', answer.events, [
      ['Time', e => timestamp(e.time)],
      ['Event', e => [visible(e.text),
        e.msgId && e.msgId !== query.msgid?.toUpperCase() ? h('small', {}, link('history', { msgid: e.msgId }, e.msgId)) : '']],
    ], answer.notFound ?? ''), muted([...answer.coverage.notes, answer.more ? 'qmgrd history shows further events.' : '',
      answer.unfollowed ? 'The story leads to further messages, which are left out.' : '']));
  });
  return element;
}

/** @param {View} view @param {string} queue */
function depthCharts(view, queue) {
  const charts = stack(), period = select(PERIODS, '48');
  period.ariaLabel = 'Period';
  period.onchange = view.load(async () => {
    /** @type {{points: DepthPoint[] | null, notice?: string, coverage: Coverage}} */
    const reply = await get('qmgrd/history/depth', { queue, since: new Date(Date.now() - Number(period.value) * 3600000).toISOString() });
    const points = reply.points ?? [];
    /** @param {'puts' | 'gets'} key @returns {import('./chart.js').Point[]} */
    const rates = key => points.filter(p => p.seconds >= 1).map(p => [Date.parse(p.time), p[key] / p.seconds]);
    const notes = muted([reply.notice ?? '', ...reply.coverage.notes]);
    if (reply.notice && !points.length) return () => update(charts, notes);
    return () => update(charts, columns(
      chart('Depth', { label: 'queued', tone: 'accent', points: points.map(p => [Date.parse(p.time), p.depth]) }),
      chart('Messages per second', { label: 'in', tone: 'accent', points: rates('puts') },
        { label: 'out', tone: 'good', points: rates('gets') })),
    notes);
  });
  return stack(h('div', { class: 'bar' }, period), charts);
}

/** @param {View} view */
export function historyView(view) {
  const name = Object.keys(FILTERS).find(filter => view.params.has(filter)) ?? 'msgid', value = view.params.get(name) ?? '';
  const filter = select(FILTERS, name), text = searchBox('Identifier in hexadecimal, or name', value);
  filter.ariaLabel = 'Search by';
  const search = () => { location.hash = `history?${new URLSearchParams({ [filter.value]: text.value.trim() })}`; };
  view.show('History', form(search, filter, text, h('button', {}, 'Search')),
    ...name === 'queue' && value && !value.endsWith('*') ? [depthCharts(view, value)] : [],
    ...value ? [eventList(view, { [name]: value })] : []);
}
