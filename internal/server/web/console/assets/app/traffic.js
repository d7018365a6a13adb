// Turns successive pages of queues into rates and charts.
import { get } from './api.js';
import { chart } from './chart.js';
import { h } from './dom.js';
import { columns, stack } from './widgets.js';

/**
 * @typedef {{name: string, description: string, depth: number, maxDepth: number, uncommitted: number, oldestAge: number,
 *   bytes: number, maxBytes: number, consumers: number, producers: number, puts: number, gets: number, putDisabled: boolean, getDisabled: boolean,
 *   transmission: boolean, deadLetter: boolean, shared: boolean, cluster: boolean, backout: boolean, consumingMembers: number,
 *   findings: import('./findings.js').Finding[]}} Queue
 * @typedef {{time: number, total: number, depth: number, puts: number, gets: number, queues: Queue[]}} QueuePage
 */

const SHOWN_MS = 3600000;
/** After a longer pause between two refreshes, the line has a break. */
const MAX_PAUSE_MS = 60000;

export class Traffic {
  /** @type {Record<'depth' | 'puts' | 'gets', import('./chart.js').Point[]>} */
  #points = { depth: [], puts: [], gets: [] };
  /** @type {QueuePage | undefined} */
  #last;
  /** @type {Map<string, Queue>} */
  #earlier = new Map();
  /** @type {number[]} The times at which a line begins anew. */
  #breaks = [];
  #seconds = 1;
  #hasHistory = false;
  /** The user may not browse one of the queues, and so has no history of them. */
  restricted = false;

  /** Starts the charts with the queue manager's history, once. @param {import('./api.js').Query} query */
  async loadHistory(query) {
    if (this.#hasHistory) return;
    const { restricted = false, starts = [], ...points } = await get('qmgrd/queues/history', query);
    if (!this.#hasHistory) [this.#points, this.#breaks] = [points, starts];
    this.#hasHistory = true;
    this.restricted = restricted;
  }

  /** @param {QueuePage} page */
  add(page) {
    const last = this.#last;
    this.#last = page;
    this.#points.depth.push([page.time, page.depth]);
    if (!last) return;
    if (page.time - last.time > MAX_PAUSE_MS) this.#breaks.push(page.time);
    this.#seconds = Math.max(1, page.time - last.time) / 1000;
    this.#earlier = new Map(last.queues.map(q => [q.name, q]));
    for (const key of /** @type {const} */ (['puts', 'gets'])) {
      // A total falls when a queue is deleted, and the rate is then unknown.
      if (page[key] >= last[key]) this.#points[key].push([page.time, (page[key] - last[key]) / this.#seconds]);
    }
    for (const points of Object.values(this.#points)) points.splice(0, points.findIndex(([time]) => time >= page.time - SHOWN_MS));
  }

  /** Messages per second, once the queue has been seen twice. @param {Queue} queue @param {'puts' | 'gets'} key */
  rate(queue, key) {
    const earlier = this.#earlier.get(queue.name);
    return earlier && Math.max(0, queue[key] - earlier[key]) / this.#seconds;
  }

  charts() {
    const { depth, puts, gets } = this.#points, breaks = this.#breaks;
    const charts = columns(
      chart('Depth', { label: 'queued', tone: 'accent', points: depth, breaks }),
      chart('Messages per second', { label: 'in', tone: 'accent', points: puts, breaks },
        { label: 'out', tone: 'good', points: gets, breaks }));
    if (!this.restricted) return charts;
    return stack(charts, h('p', { class: 'muted' }, 'The charts begin when you open this page. Their history needs BROWSE authority over all of these queues.'));
  }
}
