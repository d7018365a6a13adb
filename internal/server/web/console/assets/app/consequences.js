// What a command would do beyond what it names. The queue manager tries it on a copy, and words the result as for qmgrd diff.
import { ApiError, send } from './api.js';
import { ask } from './dialog.js';
import { h, update } from './dom.js';
import { stack } from './widgets.js';

/** @typedef {{consequences: string[], refusal?: string[]}} Forecast */

const MAY_HAVE_CONSEQUENCES = /^(DELETE|ALTER|SET AUTHREC) /;

/** @param {string} command @returns {Promise<Forecast>} */
async function forecast(command) {
  try {
    return await (await send('POST', 'qmgrd/consequences', command, 'text/plain;charset=utf-8')).json();
  } catch (error) {
    return { consequences: [`The consequences are not known: ${error instanceof Error ? error.message : error}`] };
  }
}

/**
 * Like ask, for an action that runs a command. It cannot be run until the dialog shows the consequences.
 * @param {import('./dialog.js').Action} action @param {() => string} command Returns '' while a form is incomplete.
 * @param {import('./dom.js').Child[]} content
 * @returns {{submit: HTMLButtonElement, outdate: () => void, refresh: () => Promise<void>}} Call the functions when the command changes.
 */
export function askWithConsequences(action, command, ...content) {
  const list = stack();
  list.ariaLabel = 'Consequences';
  list.ariaLive = 'polite';
  /** @type {Forecast} */
  let shown = { consequences: [] };
  let latest = 0;
  const outdate = () => {
    latest++;
    submit.disabled = true;
  };
  const refresh = async () => {
    const request = ++latest, text = command(), focused = document.activeElement === submit;
    submit.disabled = MAY_HAVE_CONSEQUENCES.test(text);
    const result = submit.disabled ? await forecast(text) : { consequences: [] };
    if (request !== latest) return;
    shown = result;
    update(list, shown.refusal && h('p', { class: 'notice warn' }, `The command would fail now. ${shown.refusal.join(' ')}`),
      ...shown.consequences.map(line => h('p', { class: 'notice warn' }, line)));
    submit.disabled = false;
    if (focused && document.activeElement === document.body) submit.focus();
  };
  /** @type {typeof action.run} */
  const run = async (report, cancelled) => {
    if (shown.refusal) { // which has hidden the consequences
      await refresh();
      if (shown.consequences.length) throw new ApiError('The command has not run. Read its consequences, and then run it again.', 409);
      cancelled.throwIfAborted();
    }
    return action.run(report, cancelled);
  };
  const submit = ask({ ...action, run }, ...content, list);
  refresh();
  return { submit, outdate, refresh };
}
