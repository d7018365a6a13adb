// Follows alias, remote and cluster queues to the local queues on which their messages wait.
import { displayIfPermitted, session } from './api.js';
import { commandButton, quote } from './command.js';
import { h } from './dom.js';
import { objectLink } from './objects.js';
import { CLUSTER_XMITQ } from './topology.js';
import { badge, bar, queueLink, table } from './widgets.js';

/**
 * @import { Row } from './api.js'
 * @typedef {{cause: string, remedy: Node}} Fault
 * @typedef {{name: string, kind: 'qalias' | 'qremote' | 'qcluster', leadsTo: string, waitsOn: string[], faults: Fault[]}} Route
 * @typedef {{alias: Map<string, Row>, remote: Map<string, Row>, local: Map<string, Row>, elsewhere: Row[], members: Row[],
 *   group: Row[], qmgr: Row}} Definitions
 */

const MAX_ROUTES = 50;
const GROUP_XMITQ = 'SYSTEM.QSG.TRANSMIT.QUEUE';

/** Finds the queues that are not local and whose names pass a test. @param {(name: string) => boolean} wanted @returns {Promise<Route[]>} */
export async function findRoutes(wanted) {
  const show = displayIfPermitted(new Set());
  const [aliases, remotes, instances] = await Promise.all([show('qalias', '*', {}, ['target', 'targtype', 'put', 'get']),
    show('qremote', '*', {}, ['rname', 'rqmname', 'xmitq', 'put']), show('qcluster', '*', {}, ['clusqmgr'])]);
  const elsewhere = instances.filter(q => q.clusqmgr !== session.manager);
  const names = [...new Set([...aliases, ...remotes, ...elsewhere].map(q => q.queue))].filter(wanted).slice(0, MAX_ROUTES);
  if (!names.length) return [];
  const [locals, members, group, [qmgr = {}]] = await Promise.all([show('qlocal', '*', {}, ['usage']), show('clusqmgr', '*', {}, ['xmitq']),
    show('group'), show('qmgr', undefined, {}, ['defxmitq', 'igq'])]);
  /** @param {Row[]} rows */
  const byName = rows => new Map(rows.map(q => [q.queue, q]));
  const defined = { alias: byName(aliases), remote: byName(remotes), local: byName(locals), elsewhere, members, group, qmgr };
  return names.map(name => {
    const a = defined.alias.get(name), r = defined.remote.get(name), path = { name, ...follow(name, defined) };
    if (a) return { ...path, kind: 'qalias', leadsTo: a.targtype === 'TOPIC' ? `Topic object ${a.target}` : a.target };
    if (r) return { ...path, kind: 'qremote', leadsTo: [r.rname, r.rqmname].filter(Boolean).join(' at ') };
    return { ...path, kind: 'qcluster', leadsTo: `Instances at ${elsewhere.filter(q => q.queue === name).map(q => q.clusqmgr).join(', ')}` };
  });
}

/** Resolves a name, and notes what would fail a call on the way. @param {string} start @param {Definitions} defined */
function follow(start, { alias, remote, local, elsewhere, members, group, qmgr }) {
  /** @type {Fault[]} */
  const faults = [];
  /** @param {string} cause @param {Node} remedy @returns {string[]} */
  const fail = (cause, remedy) => {
    faults.push({ cause, remedy });
    return [];
  };
  /** A cluster or group may have a name that is not listed, and another user may not see it. @type {typeof fail} */
  const missing = (cause, remedy) => (session.admin && !members.length && !group.length ? fail(cause, remedy) : []);
  /** @param {'QALIAS' | 'QREMOTE'} kind @param {Row} q */
  const checkEnabled = (kind, q) => ['put', 'get'].filter(call => q[call] === 'DISABLED').forEach(call =>
    fail(`${q.queue} has ${call}s disabled`, commandButton(`Enable ${call}s`, `ALTER ${kind}(${quote(q.queue)}) ${call.toUpperCase()}(ENABLED)`)));
  /** @param {string} name @param {Row} from The remote queue that leads there. */
  const toXmitq = (name, from) => {
    if (local.get(name)?.usage === 'XMITQ') return [name];
    return local.has(name) ? fail(`${name} is not a transmission queue`, objectLink('qlocal', name, 'Set USAGE'))
      : missing(`No transmission queue ${name} was found`, objectLink('qremote', from.queue, 'Set XMITQ'));
  };
  /** @param {string} manager */
  const toMember = manager => members.find(m => m.clusqmgr === manager)?.xmitq || CLUSTER_XMITQ;
  /** @param {string} name */
  const toInstances = name => elsewhere.filter(q => q.queue === name).map(q => toMember(q.clusqmgr));
  /** @param {Row} r @param {number} depth @returns {string[]} */
  const toManager = (r, depth) => {
    if (r.xmitq || local.has(r.rqmname)) return toXmitq(r.xmitq || r.rqmname, r);
    if (['', session.manager].includes(r.rqmname)) return toInstances(r.rname); // otherwise a reply-to or queue manager alias
    if (remote.has(r.rqmname)) return toQueue(r.rqmname, depth + 1); // a queue manager alias
    if (qmgr.igq === 'ENABLED' && group.some(m => m.qmname === r.rqmname)) return [GROUP_XMITQ];
    const inCluster = members.some(m => m.clusqmgr === r.rqmname) ? [toMember(r.rqmname)] : toInstances(r.rqmname);
    return inCluster.length ? inCluster : toXmitq(qmgr.defxmitq || r.rqmname, r);
  };
  /** @param {string} name @returns {string[]} */
  const toQueue = (name, depth = 0) => {
    const a = alias.get(name), r = remote.get(name);
    if (depth > 4) return [];
    if (r) {
      checkEnabled('QREMOTE', r);
      return toManager(r, depth);
    }
    if (!a) return [...local.has(name) ? [name] : [], ...toInstances(name)];
    checkEnabled('QALIAS', a);
    if (a.targtype === 'TOPIC') return [];
    const retarget = objectLink('qalias', name, 'Set TARGET');
    if (alias.has(a.target)) return fail(`${a.target} is another alias`, retarget);
    const found = toQueue(a.target, depth + 1);
    return found.length || remote.has(a.target) ? found : missing(`No queue ${a.target} was found`, retarget);
  };
  return { waitsOn: [...new Set(toQueue(start))], faults };
}

const KINDS = { qalias: 'Alias', qremote: 'Remote queue', qcluster: 'Cluster queue' };

/** @param {Route[]} routes */
export const routeTable = routes => routes.length > 0 && table('Other queues', routes, [
  ['Queue', r => [r.kind === 'qcluster' ? r.name : objectLink(r.kind, r.name), h('small', {}, KINDS[r.kind])]],
  ['Leads to', r => r.leadsTo],
  ['Messages wait on', r => (r.waitsOn.length ? r.waitsOn.flatMap(name => [queueLink(name), ' ']) : 'No local queue')],
  ['Attention', r => r.faults.map(({ cause, remedy }) => bar(badge('bad', cause), remedy))],
], '');
