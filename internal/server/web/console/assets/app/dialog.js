// The dialog in which every action is confirmed, and its progress and result are shown.
import { h } from './dom.js';
import { bar, button } from './widgets.js';

/** @typedef {{text: string, done: number, failed: number}} Totals The result of an action on several things. */

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} verb The label of the button that runs it.
 * @property {string} [warning] What it destroys.
 * @property {string} [then] The page to open after it has succeeded.
 * @property {boolean} [repeatable] It changes nothing, and can be run again.
 * @property {(report: (progress: string) => void, cancelled: AbortSignal) => Promise<string | Totals>} run Returns the result.
 */

/** @param {string | Totals} result @returns {import('./widgets.js').Tone} */
function toneOf(result) {
  if (typeof result === 'string' || !result.failed) return 'good';
  return result.done ? 'warn' : 'bad';
}

/**
 * Closing the dialog cancels a running action.
 * @param {Action} action @param {import('./dom.js').Child[]} content @returns {HTMLButtonElement} The button that runs it.
 */
export function ask({ title, verb, warning, then, repeatable, run }, ...content) {
  const status = h('p', { role: 'status', class: 'notice' }), problem = h('p', { role: 'alert', class: 'notice' });
  const submit = h('button', { class: warning ? 'primary danger' : 'primary' }, verb), close = button('Cancel', () => dialog.close());
  const form = h('form', { class: 'stack' }, h('h2', {}, title), warning && h('p', { class: 'notice warn' }, warning),
    ...content, status, problem, bar(submit, close));
  const dialog = h('dialog', { class: 'card', 'aria-label': title }, form), cancel = new AbortController();
  let started = false;
  form.onsubmit = async event => {
    event.preventDefault();
    if (submit.hidden || submit.ariaDisabled === 'true') return;
    started = true;
    submit.ariaDisabled = 'true';
    status.textContent = problem.textContent = '';
    try {
      const result = await run(progress => (status.textContent = progress), cancel.signal);
      status.textContent = typeof result === 'string' ? result : result.text;
      if (repeatable) {
        submit.ariaDisabled = 'false';
        return;
      }
      status.classList.add(toneOf(result));
      submit.hidden = true;
      close.textContent = 'Close';
      close.focus();
    } catch (error) {
      problem.textContent = error instanceof Error ? error.message : String(error);
      submit.ariaDisabled = 'false';
    }
  };
  dialog.onclose = () => {
    cancel.abort();
    dialog.remove();
    if (submit.hidden && then) location.assign(then);
    else if (started) dispatchEvent(new Event('changed'));
  };
  document.body.append(dialog);
  dialog.showModal();
  if (warning) close.focus();
  return submit;
}
