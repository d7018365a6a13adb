// Combines the DISPLAY commands into a list of partner queue managers.
import { displayIfPermitted, session } from './api.js';
import { statusTone } from './widgets.js';

/**
 * @import { Row } from './api.js'
 * @typedef {{name: string, type: string, status: string, partner: string, address: string, outbound: boolean, inDoubt: boolean,
 *   messages: number, xmitq: string, backlog: number, sharedBacklog: boolean, stalled: boolean, error?: {id: string, text: string}}} Channel
 * @typedef {{text: string, tone: import('./widgets.js').Tone}} Role
 * @typedef {{name: string, roles: Role[], channels: Channel[]}} Manager
 */

const OUTBOUND = ['SDR', 'SVR', 'CLUSSDR'], INBOUND = ['RCVR', 'RQSTR', 'CLUSRCVR'];
export const CLUSTER_XMITQ = 'SYSTEM.CLUSTER.TRANSMIT.QUEUE';
const NO_PARTNER = '(not connected)';
const STALLED_MS = 5000;

/** When each batch that awaits its confirmation was first seen, by LUWID. @type {Map<string, number>} */
let unconfirmed = new Map();

/** @param {Set<string>} denied Collects the object types that the user may not display. */
export async function loadChannels(denied) {
  const permitted = displayIfPermitted(denied);
  const [defined, current, xmitqs, cluster] = await Promise.all([
    permitted('channel', '*', {}, ['xmitq', 'conname']),
    permitted('chstatus', '*', { where: 'CHLTYPE NE SVRCONN' }, ['all']),
    permitted('qlocal', '*', { where: 'USAGE EQ XMITQ' }, ['curdepth']),
    permitted('clusqmgr', '*', {}, ['qmtype', 'status', 'suspend', 'conname', 'xmitq']),
  ]);
  return { links: channels(defined, current, cluster, xmitqs), defined, cluster };
}

/** @param {Set<string>} denied */
export async function loadTopology(denied) {
  const permitted = displayIfPermitted(denied);
  const [{ links, defined, cluster }, relations, group, saved] = await Promise.all([
    loadChannels(denied), permitted('pubsub', undefined, { type: 'all' }), permitted('group'),
    permitted('chstatus', '*', { saved: 'yes' }, ['rqmname'])]);
  for (const link of links.filter(c => c.partner === NO_PARTNER)) {
    const former = saved.filter(c => c.channel === link.name);
    if (former.length === 1 && former[0].rqmname) link.partner = former[0].rqmname;
  }
  const sharedQueues = group.length ? await permitted('qlocal', '*', { qsgdisp: 'shared' }, ['curdepth', 'cfstruct']) : [];
  return { ...managers(links, relations, cluster, group), defined, sharedQueues };
}

/** @param {Row[]} defined @param {Row[]} current @param {Row[]} cluster @param {Row[]} xmitqs @returns {Channel[]} */
function channels(defined, current, cluster, xmitqs) {
  const depths = new Map(xmitqs.map(q => [q.queue, Number(q.curdepth)]));
  const known = new Map(defined.filter(c => !/^SYSTEM\.(DEF|AUTO)\./.test(c.channel)).map(c => [c.channel, c]));
  for (const member of cluster) {
    if (member.clusqmgr !== session.manager) known.set(member.channel, { ...member, chltype: 'CLUSSDR' });
  }
  const started = new Set(current.map(c => c.channel));
  const rows = [...current.map(c => ({ ...known.get(c.channel), ...c })), ...[...known.values()].filter(c => !started.has(c.channel))];
  const now = performance.now(), awaiting = current.filter(c => c.status === 'RUNNING' && c.indoubt === 'YES');
  unconfirmed = new Map(awaiting.map(c => [c.curluwid, unconfirmed.get(c.curluwid) ?? now]));
  return rows.filter(c => [...OUTBOUND, ...INBOUND].includes(c.chltype)).map(c => ({
    name: c.channel, type: c.chltype, status: c.status || 'INACTIVE', address: c.conname,
    xmitq: c.xmitq || (c.chltype === 'CLUSSDR' ? CLUSTER_XMITQ : ''),
    partner: c.rqmname || c.clusqmgr || c.xmitq || NO_PARTNER,
    outbound: OUTBOUND.includes(c.chltype), inDoubt: c.indoubt === 'YES', messages: Number(c.msgs || 0),
    backlog: c.chltype === 'CLUSSDR' && c.xqmsgsa ? Number(c.xqmsgsa) : depths.get(c.xmitq) ?? 0,
    sharedBacklog: c.chltype === 'CLUSSDR' && !c.xqmsgsa, stalled: now - (unconfirmed.get(c.curluwid) ?? now) >= STALLED_MS,
  }));
}

/** @param {Channel[]} links @param {Row[]} relations @param {Row[]} cluster @param {Row[]} group */
function managers(links, relations, cluster, group) {
  /** @type {Map<string, Manager>} */
  const byName = new Map();
  /** @param {string} name */
  const manager = name => {
    const found = byName.get(name) ?? { name, roles: [], channels: [] };
    byName.set(name, found);
    return found;
  };
  for (const channel of links) manager(channel.partner).channels.push(channel);
  for (const r of relations.filter(row => row.type !== 'LOCAL')) {
    manager(r.qmname).roles.push({ text: `Hierarchy ${r.type.toLowerCase()}: ${r.status}`, tone: statusTone(r.status) });
  }
  for (const r of cluster) {
    const suspended = r.suspend === 'YES', role = r.qmtype === 'REPOS' ? 'full repository' : 'member';
    manager(r.clusqmgr).roles.push({ text: `Cluster ${r.cluster}: ${suspended ? 'suspended' : role}`, tone: suspended ? 'warn' : 'accent' });
  }
  for (const r of group) {
    const vote = ['LEADER', 'VOTER', 'REPLICA'].includes(r.role) ? `, ${r.role.toLowerCase()}` : '';
    manager(r.qmname).roles.push({ text: `Group ${r.qsgname}: ${r.status}${vote}`, tone: statusTone(r.status) });
  }
  const local = manager(session.manager);
  /** @param {Manager} m */
  const rank = m => (m.channels.some(c => statusTone(c.status) === 'bad') ? 0 : m.name === NO_PARTNER ? 2 : 1);
  const partners = [...byName.values()].filter(m => m !== local || m.channels.length);
  return { local, partners: partners.sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name)) };
}
