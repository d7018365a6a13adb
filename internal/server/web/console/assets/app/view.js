import { ApiError, get, queryString, session } from './api.js';
import { h, update } from './dom.js';

const REFRESH_MS = 3000;
/** A view waits this many times as long as its last refresh took, which limits its load on a busy queue manager. */
const BACKOFF = 40;
const MAX_REFRESH_MS = 30000;

export const live = h('input', { type: 'checkbox', checked: true });

/** @typedef {() => Promise<() => void>} Loader Fetches data and returns the function that shows it. */

/** One page of the console, from navigation to navigation. */
export class View {
  #heading = h('h1', { tabindex: -1 });
  #problem = h('p', { role: 'alert', class: 'notice' });
  /** @type {Map<unknown, string>} */
  #errors = new Map();
  /** @type {(() => unknown)[]} */
  #reloads = [];
  element = h('main', { class: 'stack' }, this.#heading, this.#problem);

  /** @param {string} name @param {URLSearchParams} params */
  constructor(name, params) {
    this.name = name;
    this.params = params;
  }

  /** @param {string} title @param {Node[]} content */
  show(title, ...content) {
    document.title = `${title} · ${session.manager || 'qmgrd'}`;
    this.#heading.textContent = title;
    this.element.append(...content);
    this.#heading.focus();
  }

  /** Keeps the state of the filters in the address. @param {import('./api.js').Query} query */
  remember(query) {
    if (this.element.isConnected) history.replaceState(null, '', `#${this.name}${queryString(query)}`);
  }

  /** Runs an action, and shows its error until it next succeeds. @param {() => Promise<unknown>} action */
  async attempt(action) {
    try {
      await action();
      this.#errors.delete(action);
    } catch (error) {
      this.#errors.set(action, error instanceof Error ? error.message : String(error));
    }
    update(this.#problem, [...new Set(this.#errors.values())].join(' '));
  }

  /** Loads now and returns a function that loads again. Overtaken replies are dropped. @param {Loader} loader */
  load(loader, repeat = false) {
    let latest = 0, timer = 0;
    const tick = () => {
      if (!this.element.isConnected) return;
      if (document.hidden || !live.checked) timer = setTimeout(tick, 500);
      else reload();
    };
    const run = async () => {
      const request = ++latest, start = performance.now();
      clearTimeout(timer);
      try {
        const render = await loader();
        if (request === latest) render();
      } catch (error) {
        if (error instanceof ApiError && [401, 403].includes(error.status)) repeat = false; // each refusal is logged
        throw error;
      } finally {
        const pause = Math.min(MAX_REFRESH_MS, Math.max(REFRESH_MS, BACKOFF * (performance.now() - start)));
        // The second sample comes early, because rates need two.
        if (repeat && request === latest) timer = setTimeout(tick, request === 1 ? 1000 : pause);
      }
    };
    const reload = () => this.attempt(run);
    this.#reloads.push(reload);
    reload();
    return reload;
  }

  /**
   * Wraps the loader whose numbers the buttons that discard messages state. Their commands then refuse later arrivals.
   * @param {Loader} loader @returns {Loader}
   */
  counting(loader) {
    return async () => {
      /** @type {{moment: string}} */
      const { moment } = await get('qmgrd/moment');
      const render = await loader();
      return () => {
        this.element.dataset.countedAt = moment;
        render();
      };
    };
  }

  /** Loads everything again, after an action. */
  refresh() {
    for (const reload of this.#reloads) reload();
  }

  /** Like load, and repeats while the view is visible. @param {Loader} loader */
  poll(loader) {
    return this.load(loader, true);
  }
}
