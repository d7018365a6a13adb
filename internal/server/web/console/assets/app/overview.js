// The state of the queue manager as a whole.
import { get } from './api.js';
import { h, update } from './dom.js';
import { effectList, hasEnded, nested, problemBadge, remedyFor } from './findings.js';
import { bytes, count, dateTime, duration, number } from './format.js';
import { helpLink } from './manual.js';
import { supportBar } from './support.js';
import { Traffic } from './traffic.js';
import { badge, card, columns, fields, link, queueLink, stack, table } from './widgets.js';

/**
 * @import { Child } from './dom.js'
 * @import { Finding } from './findings.js'
 * @typedef {{time: number, started: number, connections: number,
 *   memory: {used: number, budget: number, level?: string, lasting?: number, fullAt?: number, limit?: number},
 *   disk: {total: number, free: number, log: number}, discards: {reason: string, messages: number}[],
 *   certificates: {label: string, expires: number}[], version: string, findings?: Finding[]}} Overview
 * @typedef {{name: string, role: string, inSync: boolean, notReady?: string}} Replica
 * @typedef {{remote: {name: string}, status: string, lagSeconds: number}} Groups
 * @typedef {{status: string, listeners: {address: string}[] | null, instances?: {host: string, mode: string}[],
 *   nativeHA?: {instance: string, instances: Replica[], groups?: Groups}}} Status
 */

const MAX_CERTIFICATES = 5;

/** @param {import('./view.js').View} view */
export function overviewView(view) {
  const content = stack(), traffic = new Traffic();
  view.show('Overview', content, ...supportBar());
  view.poll(async () => {
    await traffic.loadHistory({});
    /** @type {[Overview, Status, import('./traffic.js').QueuePage]} */
    const [o, status, queues] = await Promise.all([get('qmgrd/overview'), get('qmgrd/status'), get('qmgrd/queues', { limit: 1 })]);
    return () => {
      traffic.add(queues);
      update(content, note(`${status.status} · Started ${dateTime(o.started)} · qmgrd ${o.version}`),
        ...findingTables(nested(o.findings)), traffic.charts(),
        columns(memoryCard(o), diskCard(o), connectionCard(o, status), discardCard(o), certificateCard(o), replicationCard(o, status)));
    };
  });
}

/** A card has no thresholds of its own. It repeats the first finding with one of its problems. @param {Overview} o @param {string[]} problems */
function warningOf({ findings = [] }, ...problems) {
  const found = problems.map(problem => findings.find(f => f.problem === problem)).find(Boolean);
  return found && problemBadge(found);
}

/** @param {Finding} finding */
function subject({ kind, name }) {
  if (!name) return '';
  if (kind === 'queue') return queueLink(name);
  if (kind === 'channel' || kind === 'parent' || kind === 'child') return link('network', {}, name);
  if (kind === 'flow') return link('flow', { name }, name);
  if (kind === 'aggregation') return link('flows', {}, name);
  if (kind === 'topic') return link('topics', name === '(root)' ? {} : { topic: name }, name);
  if (kind === 'connection' || kind === 'application') return link('connections', kind === 'connection' ? { work: 'yes' } : {}, name);
  return name;
}

/** @param {string} title @param {Finding[]} findings */
const findingTable = (title, findings) => table(title, findings, [
  [title, f => (hasEnded(f) ? badge('muted', f.problem) : problemBadge(f))],
  ['Where', f => [subject(f), h('small', {}, f.kind)]],
  ['Cause', f => [f.cause, ' ', remedyFor(f), effectList(f, subject)]],
  ['Manual', helpLink],
], 'No queue, channel or application needs attention.');

/** @param {Finding[]} findings */
const findingTables = findings => [findingTable('Needs attention', findings.filter(f => !hasEnded(f))),
  findings.some(hasEnded) && findingTable('Not seen in the last minute', findings.filter(hasEnded))];

/** @param {string} text @param {Child} [warning] */
const headline = (text, warning) => h('p', { class: 'bar' }, h('strong', { class: 'headline' }, text), warning);

/** @param {string} text */
const note = text => h('p', { class: 'muted' }, text);

/** @param {string} label @param {number} value @param {number} max */
const gauge = (label, value, max) => h('meter', { class: 'gauge', 'aria-label': label, value, max, high: 0.9 * max, optimum: 0 });

/** @param {Overview} overview */
function memoryCard(overview) {
  const { used, budget, level, lasting = 0, fullAt = 0, limit = 0 } = overview.memory;
  const warning = warningOf(overview, `Memory ${level}`, 'Memory low', 'Memory was short', 'Memory limit unknown');
  if (!level) {
    return card('Memory', headline(`${bytes(used)} in use`, warning),
      gauge('Memory in use', used, budget), fields([['Budget', bytes(budget)]]));
  }
  return card('Memory', headline(`${bytes(lasting)} in use`, warning), gauge('Memory in use', lasting, limit),
    fields([['Level', level], ['Full from', bytes(fullAt)], ['Limit', bytes(limit)], ['Budget', bytes(budget)]]));
}

/** @param {Overview} overview */
function diskCard(overview) {
  const { total, free, log } = overview.disk;
  return card('Disk', headline(total ? `${bytes(free)} free` : 'Unknown', warningOf(overview, 'Disk full', 'Disk nearly full')),
    total > 0 && gauge('Disk space in use', total - free, total),
    fields([['File system', total > 0 && bytes(total)], ['Recovery log', bytes(log)]]));
}

/** @param {Overview} overview @param {Status} status */
const connectionCard = ({ connections }, { listeners }) => card('Connections', headline(number(connections)),
  note("This includes the queue manager's own."),
  fields([['Listeners', listeners?.map(l => l.address).join(', ') || 'None']]), link('connections', {}, 'Show the connections'));

/** @param {Overview} overview */
const discardCard = ({ discards }) => card('Discarded messages',
  headline(`${number(discards.reduce((sum, d) => sum + d.messages, 0))} since the start`), fields(discards.map(d => [d.reason, number(d.messages)])));

/** @param {Overview} overview */
function certificateCard(overview) {
  const { certificates, time } = overview;
  if (!certificates.length) return card('Certificates', headline('None'));
  const left = (certificates[0].expires - time) / 1000, more = certificates.length - MAX_CERTIFICATES;
  return card('Certificates',
    headline(left <= 0 ? `Expired ${duration(-left)} ago` : `Next expiry in ${duration(left)}`,
      warningOf(overview, 'Not valid', 'Expires soon')),
    fields(certificates.slice(0, MAX_CERTIFICATES).map(c => [c.label, dateTime(c.expires)])), more > 0 && note(`and ${count(more, 'more certificate')}`));
}

/** @param {Replica} replica */
const replicaBadge = ({ role, inSync, notReady }) => {
  if (!inSync) return badge('warn', `${role}, not in sync`);
  return notReady ? badge('warn', `${role}, not ready`) : badge('good', `${role}, in sync`);
};

/** @param {Groups} groups */
const copyFields = ({ remote, status, lagSeconds }) => fields([
  [`Group ${remote.name}`, badge(status === 'Normal' ? 'good' : 'warn', `${status}, ${lagSeconds.toFixed(1)} s behind`)]]);

/** @param {Overview} overview @param {Status} status */
function replicationCard(overview, { nativeHA, instances }) {
  if (nativeHA) {
    const own = nativeHA.instances.find(i => i.name === nativeHA.instance);
    return card('Replication', headline(`${own?.role ?? 'Unknown'} instance ${nativeHA.instance}`),
      fields(nativeHA.instances.map(i => [i.name, replicaBadge(i)])), nativeHA.groups ? copyFields(nativeHA.groups) : false);
  }
  if (!instances) return card('Replication', headline('Not replicated'), note('This queue manager runs as a single instance.'));
  return card('Replication', headline('Multi-instance', warningOf(overview, 'No standby', 'Standby not ready')),
    fields(instances.map(i => [i.mode, i.host])));
}
