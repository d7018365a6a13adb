// The history of messages and depths: what qmgrd history shows.
import { get } from './api.js';
import { chart } from './chart.js';
import { h, update } from './dom.js';
import { visible, withLocalTimes, ZONE } from './format.js';
import { bar, button, columns, form, link, searchBox, select, stack, table, timestamp } from './widgets.js';

/**
 * @import { View } from './view.js'
 * @typedef {{time: string, text: string, msgId?: string}} HistoryEvent
 * @typedef {{notes: string[]}} Coverage
 * @typedef {{events: HistoryEvent[], first?: HistoryEvent, more: boolean, unfollowed?: boolean, notFound?: string,
 *   coverage: Coverage}} Answer
 * @typedef {{time: string, seconds: number, depth: number, highest?: number, hourly?: boolean, puts: number, gets: number}} DepthPoint
 */

const SHOWN = 200;
const FILTERS = { msgid: 'MsgId', correlid: 'CorrelId', queue: 'Queue', topic: 'Topic' };
const PERIODS = { 48: 'Last two days', 1: 'Last hour', 744: 'Last month' };

/** @param {string[]} notes */
const muted = notes => h('p', { class: 'muted' }, withLocalTimes(notes.join(' ')));

/** Stands for the events between the first one and those that are listed. @type {HistoryEvent} */
const OMITTED = { time: '', text: 'Further events are not shown yet.' };

/** Lists the newest events that match, and the first. @param {View} view @param {Record<string, string>} query */
export function eventList(view, query) {
  const list = stack();
  /** @type {Answer | undefined} */
  let shown;
  /** @param {Answer} answer */
  const show = answer => {
    shown = answer;
    earlier.hidden = !answer.more;
    update(list, table('History', [...answer.first ? [answer.first, OMITTED] : [], ...answer.events], [
      ['Time', e => e.time && timestamp(e.time)],
      ['Event', e => [visible(e.text),
        e.msgId && e.msgId !== query.msgid?.toUpperCase() ? h('small', {}, link('history', { msgid: e.msgId }, e.msgId)) : '']],
    ], answer.notFound ?? ''), muted([...answer.coverage.notes, `Times are in ${ZONE}.`,
      answer.unfollowed ? 'The story leads to further messages, which are left out.' : '']));
  };
  const showEarlier = async () => {
    const later = shown;
    if (!later) return;
    const until = later.events[0].time, known = later.events.filter(e => e.time === until).length; // until includes those
    /** @type {Answer} */
    const { events, first, more } = await get('qmgrd/history', { ...query, until, limit: SHOWN + known });
    if (shown === later) show({ ...later, first, more, events: [...events, ...later.events.slice(known)] });
  };
  const earlier = button('Show earlier events', () => view.attempt(showEarlier));
  earlier.hidden = true;
  view.load(async () => {
    /** @type {Answer | Error} */
    const answer = await get('qmgrd/history', { ...query, limit: SHOWN }).catch(error => error);
    if (!(answer instanceof Error)) return () => show(answer);
    return () => {
      earlier.hidden = true;
      update(list, muted([answer.message]));
    };
  });
  return stack(bar(h('h2', { class: 'grow' }, 'History'), earlier), list);
}

/** Returns the times of the points that do not continue the one before, as after a stop. @param {DepthPoint[]} points */
function breaksOf(points) {
  return points.slice(1).filter((p, i) => {
    const uncovered = Date.parse(p.time) - 1000 * p.seconds - Date.parse(points[i].time);
    const minutesBegin = points[i].hourly && !p.hourly; // up to an hour lies between the two kinds
    return !p.seconds || uncovered > (minutesBegin ? 3600000 : 5);
  }).map(p => Date.parse(p.time));
}

/** @param {View} view @param {string} queue */
function depthCharts(view, queue) {
  const charts = stack(), period = select(PERIODS, '48');
  period.ariaLabel = 'Period';
  period.onchange = view.load(async () => {
    /** @type {{points: DepthPoint[] | null, notice?: string, summary?: string, coverage: Coverage}} */
    const reply = await get('qmgrd/history/depth', { queue, since: new Date(Date.now() - Number(period.value) * 3600000).toISOString() });
    const points = reply.points ?? [], breaks = breaksOf(points);
    /** @type {import('./chart.js').Point[]} */
    const depths = points.map(p => [Date.parse(p.time), p.depth, p.hourly ? p.depth : p.highest]);
    /** @param {'puts' | 'gets'} key @returns {import('./chart.js').Point[]} */
    const rates = key => points.filter(p => p.seconds >= 1).map(p => [Date.parse(p.time), p[key] / p.seconds]);
    const texts = [h('p', {}, withLocalTimes(reply.summary ?? '')), muted(reply.coverage.notes)];
    if (reply.notice && !points.length) return () => update(charts, ...texts);
    return () => update(charts, columns(
      chart('Depth', { label: 'queued', tone: 'accent', points: depths, breaks }),
      chart('Messages per second', { label: 'in', tone: 'accent', points: rates('puts'), breaks },
        { label: 'out', tone: 'good', points: rates('gets'), breaks })),
    ...texts);
  });
  return stack(h('div', { class: 'bar' }, period), charts);
}

/** @param {View} view */
export function historyView(view) {
  const name = Object.keys(FILTERS).find(filter => view.params.has(filter)) ?? 'msgid', value = view.params.get(name) ?? '';
  const filter = select(FILTERS, name), text = searchBox('Identifier in hexadecimal, or name', value);
  filter.ariaLabel = 'Search by';
  const search = () => {
    if (filter.value === name && text.value.trim() === value) view.refresh();
    else location.hash = `history?${new URLSearchParams({ [filter.value]: text.value.trim() })}`;
  };
  view.show('History', form(search, filter, text, h('button', {}, 'Search')),
    ...name === 'queue' && value && !value.endsWith('*') ? [depthCharts(view, value)] : [],
    ...value ? [eventList(view, { [name]: value })] : []);
}
