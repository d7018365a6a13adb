// Line charts over time. The pointer or the keyboard moves a cursor, whose values are written below the chart.
import { h, svg, update } from './dom.js';
import { dateTime, number, ZONE, zoneOffset } from './format.js';
import { bar } from './widgets.js';

/**
 * @typedef {[time: number, value: number, highest?: number]} Point The line shows the highest value since the point before, if given.
 * @typedef {{label: string, tone: import('./widgets.js').Tone, points: Point[], breaks?: number[]}} Series
 *   No line leads over a time in breaks.
 */

const WIDTH = 600, LEFT = 44, RIGHT = 596, TOP = 8, BOTTOM = 108;
const MINUTE = 60000, HOUR = 60 * MINUTE, DAY = 24 * HOUR, MAX_TICKS = 6;
const TICK_STEPS = [10000, 30000, ...[1, 2, 5, 15, 30].map(n => n * MINUTE), ...[1, 3, 6, 12].map(n => n * HOUR), DAY, 2 * DAY, 7 * DAY];
const compact = new Intl.NumberFormat('en', { notation: 'compact' }).format;

/** A refresh keeps a chart's elements but not their handlers, so events find their chart here. @type {Map<number, Chart>} */
const latestCharts = new Map();
const KEPT_CHARTS = 20;
let lastId = 0;

/** It outlasts a refresh. @type {{title: string, time: number} | undefined} */
let cursor;

/** Returns a round, even number that is at least the value. @param {number} value */
function axisMaximum(value) {
  const half = Math.max(1, value / 2), unit = 10 ** Math.floor(Math.log10(half));
  return 2 * Math.ceil(half / unit) * unit;
}

/** Returns round local times in a period, with their labels. @param {number} start @param {number} end */
function ticks(start, end) {
  const step = TICK_STEPS.find(s => (end - start) / s <= MAX_TICKS) ?? Math.ceil((end - start) / MAX_TICKS / DAY) * DAY;
  const [from, to] = step >= DAY ? [5, 10] : step >= 3 * HOUR ? [5, 16] : [11, step < MINUTE ? 19 : 16];
  const list = [];
  for (let shown = Math.ceil((start + zoneOffset(start)) / step) * step; ; shown += step) {
    const time = shown - zoneOffset(shown - zoneOffset(start));
    if (time > end) return list;
    if (time >= start) list.push({ time, label: dateTime(time).slice(from, to) });
  }
}

/** Splits a series at its breaks. @param {Series} series */
function segments({ points, breaks = [] }) {
  /** @type {Point[][]} */
  const list = [];
  points.forEach((point, i) => {
    if (i === 0 || breaks.some(time => points[i - 1][0] < time && time <= point[0])) list.push([]);
    list[list.length - 1].push(point);
  });
  return list;
}

/** @param {Point} point */
const height = ([, value, highest = value]) => highest;

class Chart {
  /** @param {string} title @param {Series[]} series */
  constructor(title, series) {
    this.title = title;
    this.series = series.filter(s => s.points.length);
    const all = this.series.flatMap(s => s.points);
    this.times = [...new Set(all.map(([time]) => time))].sort((a, b) => a - b);
    this.end = this.times.at(-1) ?? Date.now();
    this.start = Math.min(this.times[0] ?? this.end, this.end - 30000);
    this.top = axisMaximum(Math.max(0, ...all.map(height)));
    this.id = ++lastId;
    latestCharts.set(this.id, this);
    latestCharts.delete(this.id - KEPT_CHARTS);
  }

  /** @param {number} time */
  x(time) {
    return Math.round(10 * (LEFT + (RIGHT - LEFT) * (time - this.start) / (this.end - this.start))) / 10;
  }

  /** @param {number} value */
  y(value) {
    return (BOTTOM - (BOTTOM - TOP) * value / this.top).toFixed(1);
  }

  /** Returns the index of the nearest sample. @param {number} time */
  indexAt(time) {
    return this.times.reduce((best, t, i) => (Math.abs(t - time) < Math.abs(this.times[best] - time) ? i : best), 0);
  }

  /** That of the last sample, if the cursor is not in this chart. */
  get cursorIndex() {
    return cursor?.title === this.title ? this.indexAt(cursor.time) : this.times.length - 1;
  }

  /** @param {number} time */
  valuesAt(time) {
    const values = this.series.flatMap(({ label, points }) => {
      const [, value, highest] = points.find(point => point[0] === time) ?? [];
      if (value === undefined) return [];
      if (highest === value) return `up to ${number(value)} ${label}`;
      return `${number(value)} ${label}${highest === undefined ? '' : `, after up to ${number(highest)}`}`;
    });
    return `${dateTime(time)}: ${values.join(', ')}`;
  }

  /** @param {Point[]} points */
  line(points) {
    const path = points.map(point => `${this.x(point[0])},${this.y(height(point))}`).join(' ');
    const left = this.x(points[0][0]), right = this.x(points[points.length - 1][0]);
    return [svg('polygon', { points: `${left},${BOTTOM} ${path} ${right},${BOTTOM}` }), svg('polyline', { points: path }),
      points.length === 1 && svg('circle', { cx: right, cy: this.y(height(points[0])), r: 2, fill: 'currentColor' })];
  }

  axes() {
    const values = [0, this.top / 2, this.top].flatMap(value => [
      svg('line', { x1: LEFT, x2: RIGHT, y1: this.y(value), y2: this.y(value) }),
      svg('text', { x: LEFT - 8, y: this.y(value), dy: 4, 'text-anchor': 'end' }, compact(value)),
    ]);
    const times = ticks(this.start, this.end).flatMap(({ time, label }) => [
      svg('line', { x1: this.x(time), x2: this.x(time), y1: TOP, y2: BOTTOM + 5 }),
      svg('text', { class: 'tick', x: Math.min(this.x(time), WIDTH - 3.5 * label.length), y: 127, 'text-anchor': 'middle' }, label),
    ]);
    return [...values, ...times];
  }

  /** Returns the children of the chart's section. */
  content() {
    const index = this.cursorIndex, time = this.times[index], hasCursor = cursor?.title === this.title && time !== undefined;
    const values = time === undefined ? 'No samples' : this.valuesAt(time);
    const legend = this.series.map(s =>
      h('span', { class: s.tone }, h('strong', {}, number(s.points[s.points.length - 1][1])), ` ${s.label}`));
    const picture = svg('svg', { class: 'chart', viewBox: `0 0 ${WIDTH} 130`, 'aria-hidden': 'true' }, ...this.axes(),
      ...this.series.map(s => svg('g', { class: s.tone }, ...segments(s).flatMap(points => this.line(points)))),
      hasCursor && svg('path', { class: 'cursor', d: `M${this.x(time)} ${TOP}V${BOTTOM}` }));
    return [bar(h('h2', { class: 'grow' }, this.title), ...legend),
      h('div', { 'data-chart': this.id, tabindex: 0, role: 'slider', 'aria-label': `${this.title} over time`, 'aria-valuemin': 0,
        'aria-valuemax': Math.max(0, this.times.length - 1), 'aria-valuenow': Math.max(0, index), 'aria-valuetext': values }, picture),
      h('small', { class: 'muted readout' }, hasCursor ? values : `Times are in ${ZONE}.`)];
  }
}

/** A line chart, with the latest values as its legend. @param {string} title @param {Series[]} series */
export const chart = (title, ...series) => h('section', { class: 'card' }, ...new Chart(title, series).content());

/**
 * Moves the cursor of the chart in which an event has happened.
 * @param {Event} event @param {(chart: Chart, element: HTMLElement) => number | undefined} choose Returns an index, or nothing to hide it.
 */
function moveCursor({ target }, choose) {
  const element = target instanceof Element ? target.closest('[data-chart]') : null;
  if (!(element instanceof HTMLElement) || !element.parentElement) return;
  const shown = latestCharts.get(Number(element.dataset.chart));
  if (!shown?.times.length) return;
  const index = choose(shown, element);
  cursor = index === undefined ? undefined : { title: shown.title, time: shown.times[Math.min(Math.max(index, 0), shown.times.length - 1)] };
  update(element.parentElement, ...shown.content());
}

addEventListener('pointermove', event => moveCursor(event, (shown, element) => {
  const { x } = new DOMPoint(event.clientX, event.clientY).matrixTransform(element.querySelector('svg')?.getScreenCTM()?.inverse());
  return shown.indexAt(shown.start + (shown.end - shown.start) * (x - LEFT) / (RIGHT - LEFT));
}));
addEventListener('pointerout', event => moveCursor(event, (shown, element) =>
  (element === document.activeElement || event.relatedTarget instanceof Node && element.contains(event.relatedTarget)
    ? shown.cursorIndex : undefined)));
addEventListener('focusin', event => moveCursor(event, shown => shown.cursorIndex));
addEventListener('focusout', event => moveCursor(event, () => undefined));
addEventListener('keydown', event => moveCursor(event, shown => {
  const count = shown.times.length, page = Math.ceil(count / 20);
  /** @type {Record<string, number | undefined>} */
  const steps = { ArrowLeft: -1, ArrowRight: 1, PageUp: -page, PageDown: page, Home: -count, End: count };
  const step = event.altKey || event.ctrlKey || event.metaKey ? undefined : steps[event.key];
  if (step) event.preventDefault();
  return shown.cursorIndex + (step ?? 0);
}));
