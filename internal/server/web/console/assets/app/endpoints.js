// The parts of the network that are not partner queue managers: listeners, client channels and replicas.
import { ApiError, displayIfPermitted, get } from './api.js';
import { commandButton, quote, startChannel, stopChannel } from './command.js';
import { number } from './format.js';
import { badge, link, statusBadge, table } from './widgets.js';

/** @import { Row } from './api.js' */

/** @typedef {{name: string, address: string}} Listener */

/** @param {Row[]} defined @param {Listener[]} running Those of the command line have no definition. */
function listenerTable(defined, running) {
  const stopped = defined.filter(l => !l.listener.startsWith('SYSTEM.') && !running.some(r => r.name === l.listener))
    .map(l => ({ name: l.listener, address: `${l.ipaddr}:${l.port}` }));
  /** @param {Listener} l */
  const control = l => (stopped.includes(l) ? commandButton('Start listener', `START LISTENER(${quote(l.name)})`)
    : commandButton('Stop listener', `STOP LISTENER(${quote(l.name)})`, { warning: 'No new connections are accepted on this port.' }));
  return table('Listeners', [...running, ...stopped], [
    ['Listener', l => l.name],
    ['Status', l => statusBadge(stopped.includes(l) ? 'STOPPED' : 'RUNNING')],
    ['Address', l => l.address],
    ['Actions', l => defined.some(d => d.listener === l.name) && control(l)],
  ], 'No listeners.');
}

/** @param {Set<string>} denied @returns {Promise<Listener[]>} */
async function runningListeners(denied) {
  try {
    /** @type {{listeners: Listener[] | null}} */
    const status = denied.has('lsstatus') ? { listeners: [] } : await get('qmgrd/status');
    return status.listeners ?? [];
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 403) throw error;
    denied.add('lsstatus');
    return [];
  }
}

/** @param {Row[]} defined @param {Row[]} instances */
function clientTable(defined, instances) {
  const rows = defined.filter(c => ['SVRCONN', 'AMQP', 'MQTT'].includes(c.chltype)).map(c => {
    const own = instances.filter(i => i.channel === c.channel), running = own.filter(i => i.status === 'RUNNING');
    const clients = running.reduce((sum, i) => sum + Number(i.connections ?? (Number(i.curshcnv) || 1)), 0);
    return { name: c.channel, type: c.chltype, status: (running[0] ?? own[0])?.status ?? 'INACTIVE', clients };
  }).filter(c => c.status !== 'INACTIVE' || !c.name.startsWith('SYSTEM.'));
  return table('Client channels', rows, [
    ['Client channel', c => link('object', { kind: 'channel', name: c.name, type: c.type }, c.name)],
    ['Type', c => c.type],
    ['Status', c => statusBadge(c.status)],
    ['Connections', c => number(c.clients), 'number'],
    // An inactive server-connection channel accepts clients, and an inactive AMQP or MQTT channel does not listen.
    ['Actions', c => (c.status === 'STOPPED' || c.type !== 'SVRCONN' && c.status !== 'RUNNING' ? startChannel(c.name) : stopChannel(c.name))],
  ], 'No client channels.');
}

/** @param {Row[]} instances */
const replicaTable = instances => instances.length > 0 && table('Instances', instances, [
  ['Instance', i => i.instance],
  ['Role', i => badge(i.role === 'UNKNOWN' ? 'bad' : 'good', i.role)],
  ['Address', i => i.repladdr],
  ['In sync', i => i.insync && badge(i.insync === 'YES' ? 'good' : 'warn', i.insync)],
  ['Backlog (KB)', i => i.backlog, 'number'],
], '');

/** @param {Set<string>} denied @param {Row[]} channels The defined channels. */
export async function loadEndpoints(denied, channels) {
  const permitted = displayIfPermitted(denied);
  const [listeners, running, clients, amqp, mqtt, instances] = await Promise.all([
    permitted('listener', '*', {}, ['ipaddr', 'port']),
    runningListeners(denied),
    permitted('chstatus', '*', { where: 'CHLTYPE EQ SVRCONN' }, ['curshcnv']),
    permitted('chstatus', '*', { chltype: 'amqp' }),
    permitted('chstatus', '*', { chltype: 'mqtt' }),
    permitted('qmstatus', undefined, { type: 'nativeha' }),
  ]);
  return [replicaTable(instances.filter(i => i.instance)), listenerTable(listeners, running),
    clientTable(channels, [...clients, ...amqp, ...mqtt])];
}
