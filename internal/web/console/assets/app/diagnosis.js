// Says why messages stay on a queue or cannot reach it, and offers the remedies.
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
 * @typedef {{tone: import('./widgets.js').Tone, label: string, cause: string, remedies: Node[]}} Finding
 */

const STALE_SECONDS = 60;
const MAX_EXPLAINED_CHANNELS = 5;
/** The depth of these queues counts stored state, not waiting messages. */
const STATE_QUEUES = ['SYSTEM.DURABLE.SUBSCRIBER.QUEUE', 'SYSTEM.RETAINED.PUB.QUEUE'];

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
      'pauses the receiver; see its channel status and error log.');
  }
  if (c.status === 'STOPPED') return finding('bad', 'Channel stopped', `${c.name} is stopped.${doubt}`, why, startChannel(c.name));
  if (c.status === 'INACTIVE') return finding('bad', 'Channel not running', `${c.name} has not been started.${doubt}`, startChannel(c.name));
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

/** @param {Queue} q @param {number | undefined} getRate @param {Channel[] | undefined} senders @returns {Finding[]} */
export function diagnose(q, getRate, senders) {
  const channels = senders && dependsOnChannel(q) ? channelFindings(q, senders) : [];
  const waiting = q.depth > 0 && !q.deadLetter && !STATE_QUEUES.includes(q.name) && !channels.length;
  const unread = waiting && !consumers(q) && !getRate, full = q.depth >= q.maxDepth;
  /** @param {string} label @param {string} attribute */
  const alter = (label, attribute) => commandButton(label, `ALTER QLOCAL(${quote(q.name)}) ${attribute}`);
  const enlarge = () => alter('Double MAXDEPTH', `MAXDEPTH(${Math.min(Math.max(2 * q.maxDepth, 1), 999999999)})`);
  // STOP CHANNEL disables gets, and START CHANNEL enables them again. Otherwise it is disabled gets that fail a channel.
  const stopped = senders?.some(c => c.xmitq === q.name && c.status === 'STOPPED' && c.type !== 'CLUSSDR');
  return [
    q.getDisabled && !(stopped && channels.length) &&
      finding('bad', 'Get disabled', 'Messages cannot be read or browsed.', alter('Enable gets', 'GET(ENABLED)')),
    ...channels,
    full && finding('bad', 'Full', 'Puts fail with reason 2053 until messages are removed or MAXDEPTH is raised.', enlarge()),
    !full && q.depth >= 0.8 * q.maxDepth && finding('warn', 'Nearly full', 'The depth is at least 80% of MAXDEPTH.', enlarge()),
    q.bytes >= 0.8 * q.maxBytes && finding(q.bytes >= q.maxBytes ? 'bad' : 'warn', 'Size limit',
      'The size is at least 80% of MAXFSIZE. A put that does not fit fails with reason 2056.', alter('Double MAXFSIZE', `MAXFSIZE(${doubledMaxFSize(q)})`)),
    q.deadLetter && q.depth > 0 && finding('bad', 'Dead letters', 'These messages could not be delivered. Each one names the reason.',
      h('button', { type: 'button', 'data-retry': '' }, 'Retry all')),
    q.putDisabled && finding('warn', 'Put disabled', 'Puts fail with reason 2051.', alter('Enable puts', 'PUT(ENABLED)')),
    unread && q.transmission && finding('bad', 'Channel not running', 'No channel is reading this transmission queue.', link('network', {}, 'Network')),
    unread && !q.transmission && finding('warn', 'No consumer', 'No application has the queue open for input.', objectLink('qlocal', q.name, 'Triggering')),
    q.uncommitted > 0 && getRate === 0 && !channels.length &&
      finding('warn', 'Uncommitted', 'Messages in an open unit of work are not available until it ends.', link('connections', { work: 'yes' }, 'Connections')),
    waiting && q.oldestAge >= STALE_SECONDS && consumers(q) > 0 &&
      finding('warn', 'Old messages', q.transmission ? 'The channel is slower than the puts.' : 'The consumers are slow, or select other messages.'),
  ].filter(f => f !== false);
}
