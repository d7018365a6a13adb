import { h, update } from './dom.js';
import { number } from './format.js';
import { button, select } from './widgets.js';

/** Moves through a list by the cursors that the server returns. */
export class Pager {
  /** @typedef {{from?: string | number, skipped: number}} Position */
  /** @type {Position[]} The current page comes first. */
  #trail = [{ skipped: 0 }];
  /** @type {Position} */
  #following = { skipped: 0 };
  #range = h('span', { class: 'muted grow', role: 'status' });
  #size = select({ 50: '50', 250: '250', 1000: '1,000' }, '50');
  #first = button('First', () => this.restart());
  #previous = button('Previous', () => this.back());
  #next = button('Next', () => this.#go([this.#following, ...this.#trail]));
  #controls = h('span', { class: 'bar' }, h('label', {}, 'Rows ', this.#size), this.#first, this.#previous, this.#next);
  element = h('nav', { class: 'bar', 'aria-label': 'Pages', hidden: true }, this.#range, this.#controls);
  reload = () => {};

  /** @param {string} unit What is counted, if not the rows of a table. */
  constructor(unit = '') {
    this.unit = unit;
    this.#size.onchange = () => this.restart();
    this.#previous.dataset.key = 'p';
    this.#next.dataset.key = 'n';
    this.restart();
  }

  get query() {
    return { from: this.#trail[0].from, limit: Number(this.#size.value) };
  }

  restart() {
    this.#go([{ skipped: 0 }]);
  }

  back() {
    this.#go(this.#trail.slice(1));
  }

  /** The number of rows before the current page. */
  get skipped() {
    return this.#trail[0].skipped;
  }

  /** @param {Position[]} trail */
  #go(trail) {
    this.#trail = trail;
    this.#first.ariaDisabled = this.#previous.ariaDisabled = String(trail.length === 1);
    this.#next.ariaDisabled = 'true';
    const list = this.element.previousElementSibling;
    if (list && list.getBoundingClientRect().top < 0) list.scrollIntoView();
    this.reload();
  }

  /** @param {number} rows @param {string | number} next Empty or 0 on the last page. @param {number} [total] */
  show(rows, next, total) {
    const { skipped } = this.#trail[0];
    this.#following = { from: next, skipped: skipped + rows };
    this.#next.ariaDisabled = String(!next);
    this.#controls.hidden = !next && this.#trail.length === 1 && this.#size.selectedIndex === 0;
    this.element.hidden = this.#controls.hidden && !rows;
    update(this.#range, rows > 0 && `${this.unit} ${number(skipped + 1)}–${number(skipped + rows)}${total ? ` of ${number(total)}` : ''}`.trim());
  }

  /** Like show, where the cursor is a row number. @param {number} rows @param {number} total */
  showCounted(rows, total) {
    if (!rows && this.#trail.length > 1) return this.back(); // the list has shrunk
    const end = this.#trail[0].skipped + rows;
    this.show(rows, end < total ? end : 0, total);
  }

  /** Returns the current page of a complete list. @template T @param {T[]} all */
  slice(all) {
    const rows = all.slice(this.#trail[0].skipped).slice(0, this.query.limit);
    this.showCounted(rows.length, all.length);
    return rows;
  }
}
