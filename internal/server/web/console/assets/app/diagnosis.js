// Adds remedies, and the state of a transmission queue's channels, to the queue manager's diagnosis of a queue.
import { get, session } from './api.js';
import { commandButton, quote, startChannel } from './command.js';
import { h } from './dom.js';
import { objectLink } from './objects.js';
import { consumers, doubledMaxFSize } from './queue-usage.js';
import { loadChannels } from './topology.js';
import { link } from './widgets.js';

/**
 * @import { Channel } from './topology.js'
 * @import { Queue } from './traffic.js'
 * @typedef {{tone: import('./widgets.js').Tone, label: string, cause: string, remedies: Node[], manual?: string}} Finding
 */

const MAX_EXPLAINED_CHANNELS = 5;

/** @param {Finding['tone']} tone @param {string} label @param {string} cause @param {Node[]} remedies @returns {Finding} */
const finding = (tone, label, cause, ...remedies) => ({ tone, label, cause, remedies });

/** @param {Queue} q */
const dependsOnChannel = q => q.transmission && (q.depth > 0 || q.uncommitted > 0 || q.getDisabled);

/** Returns the sending channels if a diagnosis needs them and the user may see them. @param {Queue[]} queues @param {Set<string>} denied */
export async function loadSenders(queues, denied) {
  if (!queues.some(dependsOnChannel)) return undefined;
  const { links } = await loadChannels(denied);
  return denied.size ? undefined : links.filter(c => c.outbound);
}

/** Adds the last error of each retrying channel of a queue, if the user may read the log. @param {string} queue @param {Channel[]} senders */
export async function loadErrors(queue, senders) {
  const retrying = senders.filter(c => session.admin && c.xmitq === queue && c.status === 'RETRYING').slice(0, MAX_EXPLAINED_CHANNELS);
  await Promise.all(retrying.map(async c => {
    /** @type {{entries: {id: string, text: string}[]}} */
    const { entries } = await get('qmgrd/log', { match: `channel ${c.name} `, problems: 'yes', limit: 10 });
    c.error = entries.find(e => e.id.endsWith('E') && !/more such entries|the preceding entry has the cause/.test(e.text));
  }));
}

/** @param {Channel} c @param {Node} why @param {string} doubt */
function retryFinding(c, why, doubt) {
  const reset = c.error?.id === 'AMQ9526E' && commandButton('Reset channel', `RESET CHANNEL(${quote(c.name)})`,
    { warning: 'Both ends restart their sequence numbers. If one was restored from a backup, messages since then may be lost or repeated.' });
  const cause = c.error ? `${c.error.id}: ${c.error.text.replace(/\.$/, '')}.` : `${c.name}, to ${c.address}, has failed.`;
  return finding('bad', 'Channel retrying', cause + doubt, why, ...reset ? [reset] : [], startChannel(c.name));
}

/** @param {Channel} c */
function channelFinding(c) {
  const why = link('log', { match: c.name }, 'Why?'), doubt = c.inDoubt ? ' Its last batch is in doubt until it reconnects.' : '';
  if (c.stalled) {
    return finding('bad', 'Waiting for the partner', `${c.partner} has not confirmed the last batch of ${c.name}. A full or disabled queue there ` +
      'can pause the receiver; see its channel status and error log.');
  }
  if (c.status === 'STOPPED') return finding('bad', 'Channel stopped', `${c.name} is stopped.${doubt}`, why, startChannel(c.name));
  if (c.status === 'INACTIVE') return finding('bad', 'Channel not running', `${c.name} is inactive.${doubt}`, startChannel(c.name));
  if (c.status === 'RETRYING') return retryFinding(c, why, doubt);
  return finding('warn', `Channel ${c.status.toLowerCase()}`, `${c.name} is not sending yet.${doubt}`, why);
}

/** @param {Queue} q @param {Channel[]} senders */
function channelFindings(q, senders) {
  const own = senders.filter(c => c.xmitq === q.name);
  if (!own.length && q.depth > 0 && !consumers(q)) {
    return [finding('bad', 'No channel', 'No channel of this queue manager sends from this transmission queue.',
      link('object', { kind: 'channel', type: 'SDR' }, 'Create a sender…'))];
  }
  /** A cluster has many idle channels. @param {Channel} c */
  const holdsUp = c => (c.type === 'CLUSSDR' ? c.backlog > 0 && !(c.sharedBacklog && c.status === 'INACTIVE') : !own.some(o => o.status === 'RUNNING'));
  return own.filter(c => c.stalled || c.status !== 'RUNNING' && holdsUp(c)).map(channelFinding);
}

/** @param {Queue} q @param {string} problem @returns {Node[]} */
function remediesFor(q, problem) {
  /** @param {string} label @param {string} attribute @param {'maxDepth' | 'maxBytes'} [field] The limit that it doubles. */
  const alter = (label, attribute, field) => [commandButton(label, `ALTER QLOCAL(${quote(q.name)}) ${attribute}`,
    { premise: field && { queue: q.name, field, value: q[field] } })];
  switch (problem) {
    case 'Full':
    case 'Nearly full': return alter('Double MAXDEPTH', `MAXDEPTH(${Math.min(Math.max(2 * q.maxDepth, 1), 999999999)})`, 'maxDepth');
    case 'Size limit': return alter('Double MAXFSIZE', `MAXFSIZE(${doubledMaxFSize(q)})`, 'maxBytes');
    case 'Get disabled': return alter('Enable gets', 'GET(ENABLED)');
    case 'Put disabled': return alter('Enable puts', 'PUT(ENABLED)');
    case 'Dead letters': return [h('button', { type: 'button', 'data-retry': '' }, 'Retry dead letters…')];
    case 'No consumer': return [q.transmission ? link('network', {}, 'Network') : objectLink('qlocal', q.name, 'Triggering')];
    case 'Poison message': return [objectLink('qlocal', q.name, 'Backout settings')];
    case 'Uncommitted': return [link('connections', { work: 'yes' }, 'Connections')];
    default: return [];
  }
}

/** @param {Queue} q @param {Channel[] | undefined} senders @returns {Finding[]} */
export function diagnose(q, senders) {
  const channels = senders && dependsOnChannel(q) ? channelFindings(q, senders) : [];
  // STOP CHANNEL disables gets, and START CHANNEL enables them again. Otherwise it is disabled gets that fail a channel.
  const stopped = senders?.some(c => c.xmitq === q.name && c.status === 'STOPPED' && c.type !== 'CLUSSDR');
  const explained = channels.length ? ['No consumer', 'Old messages', 'Uncommitted', ...stopped ? ['Get disabled'] : []] : [];
  const own = q.findings.filter(f => !explained.includes(f.problem)).map(({ severe, problem, cause, manual }) => ({ manual,
    ...finding(severe ? 'bad' : 'warn', problem, `${cause.charAt(0).toUpperCase()}${cause.slice(1)}.`, ...remediesFor(q, problem)) }));
  return [...own, ...channels.map(f => ({ ...f, manual: 'reference/problems#a-channel-does-not-run' }))];
}
