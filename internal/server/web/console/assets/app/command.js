// Builds MQSC commands, shows them and runs them.
import { ApiError, get, mqscPath, send } from './api.js';
import { askWithConsequences } from './consequences.js';
import { h } from './dom.js';
import { count, number } from './format.js';

/** @param {string} text */
export const quote = text => `'${text.replaceAll("'", "''")}'`;

/**
 * Runs one command. It is not sent as a script, so no value can start a second one.
 * @param {string} command
 * @param {{limit: number, used: number, countedAt?: string}} [discards] The queue manager refuses to discard more messages than are left
 *   of the limit, and any that arrived after countedAt.
 * @returns {Promise<string>} The queue manager's reply.
 */
export async function runCommand(command, discards = { limit: 0, used: 0 }) {
  if (/\p{Cc}/u.test(command)) throw new ApiError('MQSC cannot express a name or value with a line break or another control character.', 400);
  const { limit, used, countedAt } = discards;
  const request = { type: 'runCommand', parameters: { command }, maxDiscard: Math.max(0, limit - used), countedAt };
  /** @type {{overallCompletionCode: number, commandResponse: {text?: string[]}[], discarded?: number}} */
  const reply = await (await send('POST', mqscPath(), JSON.stringify(request))).json();
  discards.used += reply.discarded ?? 0;
  const text = reply.commandResponse.flatMap(part => part.text ?? []).join('\n');
  if (reply.overallCompletionCode === 2) throw new ApiError(text, 400);
  return text;
}

/** @typedef {{queue: string, field: 'maxDepth' | 'maxBytes', value: number}} Premise The limit from which a command's value was computed. */

/** Fails if a limit has changed since the page showed it. @param {Premise} premise */
async function check({ queue, field, value }) {
  /** @type {import('./traffic.js').QueuePage} */
  const { queues } = await get('qmgrd/queues', { name: queue }).catch(error => {
    throw new ApiError(`The command has not run. ${error.message}`, 409);
  });
  if (queues.find(q => q.name === queue)?.[field] !== value) {
    throw new ApiError('The command has not run, because the limit has changed since the page showed it. Close this dialog to see it.', 409);
  }
}

/**
 * Shows commands and offers to run them. They discard only what the page has counted, unless the user raises the number.
 * @param {{title: string, warning?: string, then?: string, note?: string, discards?: number, countedAt?: string, details?: Node[],
 *   premise?: Premise}} action Without discards, they may discard none.
 * @param {string[]} commands
 */
export function askCommands({ discards, countedAt, note, premise, details = [], ...action }, commands) {
  const limit = h('input', { type: 'number', min: 0, max: 999999999, required: true, value: discards ?? 0 });
  /** @type {{limit: number, used: number, countedAt?: string}} */
  const budget = { limit: 0, used: 0 };
  let done = 0; // a second attempt continues with the command that failed
  /** @type {import('./dialog.js').Action['run']} */
  const run = async (report, cancelled) => {
    budget.limit = limit.valueAsNumber;
    budget.countedAt = discards && budget.limit <= discards ? countedAt : undefined;
    limit.readOnly = true;
    try {
      if (premise) await check(premise);
      if (commands.length === 1) return await runCommand(commands[0], budget);
      for (; done < commands.length && !cancelled.aborted; done++) {
        report(`${number(done)} of ${number(commands.length)} done`);
        await runCommand(commands[done], budget);
      }
      return `Ran ${count(done, 'command')}.`;
    } catch (error) {
      limit.readOnly = false;
      throw error;
    }
  };
  const verb = () => (discards === undefined ? 'Run' : `Run and discard up to ${count(limit.valueAsNumber || 0, 'message')}`);
  const { submit } = askWithConsequences({ ...action, verb: verb(), run }, () => (commands.length === 1 ? commands[0] : ''),
    note && h('p', {}, note), h('pre', { class: 'command scroll', tabindex: commands.length > 1 ? 0 : undefined }, commands.join('\n')), ...details,
    discards !== undefined && h('label', {}, 'Refuse if there are more messages than ', limit),
    discards !== undefined && h('p', { class: 'muted' }, 'To include messages that arrived after the count, raise the number.'));
  limit.oninput = () => (submit.textContent = verb());
}

/**
 * A button that shows a command and offers to run it. It has no handler of its own, so it may be inside a part that refreshes.
 * @param {string} label @param {string} command
 * @param {object} [options]
 * @param {string} [options.warning] What is destroyed.
 * @param {string} [options.then] The page to open afterwards.
 * @param {number} [options.discards] How many messages are discarded. The label must state it, unless it is 0.
 * @param {Premise} [options.premise]
 */
export const commandButton = (label, command, { warning, then, discards, premise } = {}) =>
  h('button', { type: 'button', 'data-command': command, 'data-warning': warning, 'data-then': then, 'data-discards': discards,
    'data-premise': premise && JSON.stringify(premise) }, label);

/** Adds to a label the messages that are deleted with an object. @param {string} label @param {number} [discards] */
export const withMessages = (label, discards) => (discards ? `${label} and ${count(discards, 'message')}` : label);

/** Says what the deletion of a subscription destroys. @param {boolean} managed */
export const subscriptionDeletion = managed => (managed ? 'The subscription is deleted, with the publications on its managed queue.'
  : 'The subscription is deleted. Its destination queue and the messages on it stay.');

/** @param {MouseEvent} event */
export function onCommandButton({ target }) {
  if (!(target instanceof HTMLButtonElement) || target.dataset.command === undefined) return;
  const { command, warning, then, discards, premise } = target.dataset;
  const title = target.textContent ?? '', countedAt = target.closest('main')?.dataset.countedAt;
  askCommands({ title, warning, then, countedAt, discards: discards === undefined ? undefined : Number(discards),
    premise: premise && JSON.parse(premise) }, [command]);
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

/** @param {string} id @param {string} application Who has the connection, in words. */
export const closeConnection = (id, application) => commandButton('Close connection', `STOP CONN(${id.slice(-16)})`,
  { warning: `This disconnects ${application}, and backs out its unit of work. Its temporary queues are deleted.` });
