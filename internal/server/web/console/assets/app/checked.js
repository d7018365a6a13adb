// The messages that the user has checked. They stay checked through reloads, searches and paging.
import { BulkButtons, runBulk } from './bulk.js';
import { h } from './dom.js';
import { count, number } from './format.js';
import { bar, button } from './widgets.js';

/** @import { Named } from './bulk.js' */

/** A token alone can name another message after a restart. @param {Named} m */
const keyOf = m => m.id + m.token;

/** A token ends with the message's number on its queue. @param {Named} a @param {Named} b */
const byArrival = (a, b) => (a.token.slice(-16) < b.token.slice(-16) ? -1 : 1);

export class CheckedMessages {
  /** @type {Map<string, Named>} */
  #checked = new Map();
  /** @type {Map<string, HTMLInputElement>} The boxes of the listed messages. */
  #boxes = new Map();
  #summary = h('span', { class: 'muted grow' });
  #uncheck = button('Uncheck', () => this.#clear());
  #actions;
  #queue;

  /** @param {string} queue */
  constructor(queue) {
    this.#queue = queue;
    this.#actions = new BulkButtons(queue);
    this.element = bar(this.#summary, this.#uncheck, ...this.#actions.elements);
    this.#show();
  }

  /** Starts a new list. @param {Named[]} messages @param {boolean} whole It has all messages of the queue, so any others have gone. */
  list(messages, whole) {
    this.#boxes = new Map(messages.map(m => [keyOf(m), this.#newBox(m)]));
    if (whole) this.#checked = new Map([...this.#checked].filter(([key]) => this.#boxes.has(key)));
    this.#show();
  }

  /** Returns the check box of a listed message. @param {Named} m */
  box(m) {
    return this.#boxes.get(keyOf(m));
  }

  /** @param {Named} m */
  #newBox({ id, token }) {
    const key = keyOf({ id, token }), box = h('input', { type: 'checkbox', 'aria-label': `Select ${id}`, checked: this.#checked.has(key) });
    box.onchange = () => {
      if (box.checked) this.#checked.set(key, { id, token });
      else this.#checked.delete(key);
      this.#show();
    };
    return box;
  }

  #clear() {
    this.#checked.clear();
    for (const box of this.#boxes.values()) box.checked = false;
    this.#show();
  }

  /** After an action that has removed only some, keeps those that are still on the queue. If that is not known, all stay checked. */
  async #keepRemaining() {
    /** @type {Set<string>} */
    const remaining = new Set(), request = { messages: [...this.#checked.values()] };
    /** @param {{message?: Named}} line */
    const note = ({ message }) => message && remaining.add(keyOf(message));
    const totals = await runBulk('search', this.#queue, request, () => {}, AbortSignal.timeout(60000), note).catch(() => undefined);
    if (!totals) return;
    for (const key of request.messages.map(keyOf).filter(key => !remaining.has(key))) {
      const box = this.#boxes.get(key);
      if (box) box.checked = false;
      this.#checked.delete(key);
    }
    this.#show();
  }

  #show() {
    const listed = [...this.#boxes.keys()].flatMap(key => this.#checked.get(key) ?? []), { size } = this.#checked;
    const unlisted = size - listed.length, messages = unlisted ? [...this.#checked.values()].sort(byArrival) : listed;
    this.#summary.textContent = !size ? 'No message is checked.'
      : `${count(size, 'message')} checked${unlisted ? `, ${number(unlisted)} not in this list` : ''}:`;
    this.#uncheck.hidden = !size;
    this.#actions.show({ scope: 'checked', size, request: { messages }, onEnded: all => (all ? this.#clear() : this.#keepRemaining()) });
  }
}
