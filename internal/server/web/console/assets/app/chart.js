import { h, svg } from './dom.js';
import { dateTime, number } from './format.js';
import { bar } from './widgets.js';

/** @typedef {[time: number, value: number]} Point */
/** @typedef {{label: string, tone: import('./widgets.js').Tone, points: Point[]}} Series */

const LEFT = 44, RIGHT = 596, TOP = 8, BOTTOM = 108;
const compact = new Intl.NumberFormat('en', { notation: 'compact' }).format;

/** Returns a round, even number that is at least the value. @param {number} value */
function axisMaximum(value) {
  const half = Math.max(1, value / 2), unit = 10 ** Math.floor(Math.log10(half));
  return 2 * Math.ceil(half / unit) * unit;
}

/** A line chart, with the latest values as its legend. @param {string} title @param {Series[]} series */
export function chart(title, ...series) {
  const all = series.flatMap(s => s.points);
  const end = all.at(-1)?.[0] ?? Date.now(), start = Math.min(all[0]?.[0] ?? end, end - 30000);
  const top = axisMaximum(Math.max(0, ...all.map(([, value]) => value)));
  /** @param {number} time */
  const x = time => (LEFT + (RIGHT - LEFT) * (time - start) / (end - start)).toFixed(1);
  /** @param {number} value */
  const y = value => (BOTTOM - (BOTTOM - TOP) * value / top).toFixed(1);
  /** @param {number} time */
  const timeLabel = time => dateTime(time).slice(end - start > 2 * 3600000 ? 0 : 11);

  const grid = [0, top / 2, top].flatMap(value => [
    svg('line', { x1: LEFT, x2: RIGHT, y1: y(value), y2: y(value) }),
    svg('text', { x: LEFT - 8, y: y(value), dy: 4, 'text-anchor': 'end' }, compact(value)),
  ]);
  const drawn = series.filter(s => s.points.length);
  const lines = drawn.map(({ tone, points }) => {
    const path = points.map(([time, value]) => `${x(time)},${y(value)}`).join(' ');
    return svg('g', { class: tone },
      svg('polygon', { points: `${x(points[0][0])},${BOTTOM} ${path} ${RIGHT},${BOTTOM}` }), svg('polyline', { points: path }),
      points.length === 1 && svg('circle', { cx: RIGHT, cy: y(points[0][1]), r: 2, fill: 'currentColor' }));
  });
  const legend = drawn.map(s => h('span', { class: s.tone }, h('strong', {}, number(s.points[s.points.length - 1][1])), ` ${s.label}`));
  return h('section', { class: 'card' }, bar(h('h2', { class: 'grow' }, title), ...legend),
    svg('svg', { class: 'chart', viewBox: '0 0 600 130', role: 'img', 'aria-label': `${title} over time` }, ...grid, ...lines,
      svg('text', { x: LEFT, y: 127 }, timeLabel(start)), svg('text', { x: RIGHT, y: 127, 'text-anchor': 'end' }, timeLabel(end))));
}
