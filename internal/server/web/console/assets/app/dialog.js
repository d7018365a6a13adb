// The dialog in which every action is confirmed, and its progress and result are shown.
import { isUnanswered } from './api.js';
import { h } from './dom.js';
import { bar, button } from './widgets.js';

/** @typedef {{text: string, done: number, failed: number}} Totals The result of an action on several things. */

/**
 * @typedef {object} Action
 * @property {string} title
 * @property {string} verb The label of the button that runs it.
 * @property {string} [warning] What it destroys.
 * @property {string} [then] The page to open after it has succeeded.
 * @property {string} [doubt] What may have happened if no reply arrives. It is '' if the action changes nothing.
 * @property {boolean} [repeatable] It changes nothing, and can be run again.
 * @property {(report: (progress: string) => void, cancelled: AbortSignal) => Promise<string | Totals>} run Returns the result.
 */

const DOUBT = 'The action may have taken effect, in whole or in part. Check before you repeat it.';

/** @param {string | Totals} result @returns {import('./widgets.js').Tone} */
function toneOf(result) {
  if (typeof result === 'string' || !result.failed) return 'good';
  return result.done ? 'warn' : 'bad';
}

/**
 * Closing the dialog cancels a running action, but cannot recall a request. The page then says what became of it.
 * @param {Action} action @param {import('./dom.js').Child[]} content @returns {HTMLButtonElement} The button that runs it.
 */
export function ask({ title, verb, warning, then, repeatable, doubt = repeatable ? '' : DOUBT, run }, ...content) {
  const status = h('p', { role: 'status', class: 'notice' }), problem = h('p', { role: 'alert', class: 'notice' });
  const submit = h('button', { class: warning ? 'primary danger' : 'primary' }, verb), close = button('Cancel', () => dialog.close());
  const form = h('form', { class: 'stack' }, h('h2', {}, title), warning && h('p', { class: 'notice warn' }, warning),
    ...content, status, problem, bar(submit, close));
  const dialog = h('dialog', { class: 'card', 'aria-label': title }, form), cancel = new AbortController();
  const lateOutcome = h('p', { role: 'status', class: 'notice warn' }, `${title}: the dialog was closed before the reply. ${doubt}`);
  let started = false, running = false;
  form.onsubmit = async event => {
    event.preventDefault();
    if (submit.hidden || submit.ariaDisabled === 'true') return;
    started = running = true;
    submit.ariaDisabled = 'true';
    status.textContent = problem.textContent = '';
    try {
      const result = await run(progress => (status.textContent = progress), cancel.signal);
      status.textContent = typeof result === 'string' ? result : result.text;
      lateOutcome.textContent = `${title}: ${status.textContent}`;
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
      if (!isUnanswered(error)) lateOutcome.textContent = `${title}: ${problem.textContent}`;
      else if (doubt) problem.append(` ${doubt}`);
      submit.ariaDisabled = 'false';
    } finally {
      running = false;
      if (lateOutcome.isConnected) dispatchEvent(new Event('changed'));
    }
  };
  dialog.onclose = () => {
    cancel.abort();
    dialog.remove();
    if (running && doubt) document.querySelector('main h1')?.after(lateOutcome);
    if (submit.hidden && then) location.assign(then);
    else if (started) dispatchEvent(new Event('changed'));
  };
  document.body.append(dialog);
  dialog.showModal();
  if (warning) close.focus();
  return submit;
}
