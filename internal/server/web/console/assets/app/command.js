// Builds MQSC commands, shows them and runs them.
import { ApiError, mqscPath, send } from './api.js';
import { ask } from './dialog.js';
import { h } from './dom.js';

/** @param {string} text */
export const quote = text => `'${text.replaceAll("'", "''")}'`;

/**
 * Runs one command. It is not sent as a script, so no value can start a second one.
 * @param {string} command @returns {Promise<string>} The queue manager's reply.
 */
export async function runCommand(command) {
  if (/\p{Cc}/u.test(command)) throw new ApiError('MQSC cannot express a name or value with a line break or another control character.', 400);
  /** @type {{overallCompletionCode: number, commandResponse: {text?: string[]}[]}} */
  const reply = await (await send('POST', mqscPath(), JSON.stringify({ type: 'runCommand', parameters: { command } }))).json();
  const text = reply.commandResponse.flatMap(part => part.text ?? []).join('\n');
  if (reply.overallCompletionCode === 2) throw new ApiError(text, 400);
  return text;
}

/**
 * A button that shows a command and offers to run it. It has no handler of its own, so it may be inside a part that refreshes.
 * @param {string} label @param {string} command
 * @param {{warning?: string, then?: string}} [options] warning says what is destroyed, and then is the page to open afterwards.
 */
export const commandButton = (label, command, { warning, then } = {}) =>
  h('button', { type: 'button', 'data-command': command, 'data-warning': warning, 'data-then': then }, label);

/** @param {MouseEvent} event */
export function onCommandButton({ target }) {
  if (!(target instanceof HTMLButtonElement) || target.dataset.command === undefined) return;
  const { command, warning, then } = target.dataset;
  ask({ title: target.textContent ?? '', verb: 'Run', warning, then, run: () => runCommand(command) }, h('pre', { class: 'command' }, command));
}

/** @param {string} name */
export const startChannel = name => commandButton('Start channel', `START CHANNEL(${quote(name)})`);

/** @param {string} name @param {string} status */
export const channelControls = (name, status) => [
  status !== 'RUNNING' && startChannel(name),
  !['STOPPED', 'INACTIVE'].includes(status) && stopChannel(name),
];

/** @param {string} name */
export const stopChannel = name => commandButton('Stop channel', `STOP CHANNEL(${quote(name)})`,
  { warning: 'The channel disconnects its peers, and stays stopped until it is started again.' });

/** @param {string} id */
export const closeConnection = id => commandButton('Close connection', `STOP CONN(${id.slice(-16)})`,
  { warning: 'The application is disconnected, and its unit of work is backed out.' });
