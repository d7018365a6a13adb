// The state of the queue manager as a whole.
import { get } from './api.js';
import { h, update } from './dom.js';
import { effectList, nested, problemBadge } from './findings.js';
import { bytes, count, dateTime, duration, number } from './format.js';
import { helpLink } from './manual.js';
import { supportBar } from './support.js';
import { Traffic } from './traffic.js';
import { badge, card, columns, fields, link, queueLink, stack, table } from './widgets.js';

/**
 * @import { Child } from './dom.js'
 * @import { Finding } from './findings.js'
 * @typedef {{time: number, started: number, connections: number, memory: {used: number, budget: number, tight: boolean},
 *   disk: {total: number, free: number, log: number, full: boolean}, discards: {reason: string, messages: number}[],
 *   certificates: {label: string, expires: number}[], version: string, findings?: Finding[]}} Overview
 * @typedef {{name: string, role: string, inSync: boolean, notReady?: string}} Replica
 * @typedef {{remote: {name: string}, status: string, lagSeconds: number}} Groups
 * @typedef {{status: string, warnings?: string[], listeners: {address: string}[] | null, instances?: {host: string, mode: string}[],
 *   nativeHA?: {instance: string, instances: Replica[], groups?: Groups}}} Status
 */

// These two match the alert rules in packaging/monitoring.
const LOW_DISK_SHARE = 0.1;
const EXPIRY_WARNING_SECONDS = 30 * 86400;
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
      const findings = nested(o.findings), warnings = (status.warnings ?? []).filter(text => !findings.some(f => repeats(f, text)));
      update(content, note(`${status.status} · Started ${dateTime(o.started)} · qmgrd ${o.version}`),
        stack(...warnings.map(text => h('p', { class: 'notice warn' }, text))),
        findingTable(findings), traffic.charts(),
        columns(memoryCard(o), diskCard(o), connectionCard(o, status), discardCard(o), certificateCard(o), replicationCard(status)));
    };
  });
}

/** Reports whether a warning of the status only repeats a finding. @param {Finding} finding @param {string} warning */
const repeats = ({ name, cause }, warning) => cause !== '' && (warning === cause || warning.endsWith(cause) && warning.includes(name));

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

/** @param {Finding[]} findings */
const findingTable = findings => table('Needs attention', findings, [
  ['Needs attention', problemBadge],
  ['Where', f => [subject(f), h('small', {}, f.kind)]],
  ['Cause', f => [f.cause, effectList(f, subject)]],
  ['Manual', helpLink],
], 'No queue, channel or application needs attention.');

/** @param {string} text @param {Child} [warning] */
const headline = (text, warning) => h('p', { class: 'bar' }, h('strong', { class: 'headline' }, text), warning);

/** @param {string} text */
const note = text => h('p', { class: 'muted' }, text);

/** @param {string} label @param {number} value @param {number} max */
const gauge = (label, value, max) => h('meter', { class: 'gauge', 'aria-label': label, value, max, high: 0.9 * max, optimum: 0 });

/** @param {Overview} overview */
const memoryCard = ({ memory: { used, budget, tight } }) => card('Memory',
  headline(`${bytes(used)} in use`, used > budget ? badge('bad', 'Over budget') : tight && badge('warn', 'Tight')),
  gauge('Memory in use', used, budget), fields([['Budget', bytes(budget)]]));

/** @param {Overview} overview */
const diskCard = ({ disk: { total, free, log, full } }) => card('Disk',
  headline(total ? `${bytes(free)} free` : 'Unknown', full ? badge('bad', 'Full') : free < LOW_DISK_SHARE * total && badge('warn', 'Nearly full')),
  total > 0 && gauge('Disk space in use', total - free, total), fields([['File system', total > 0 && bytes(total)], ['Recovery log', bytes(log)]]));

/** @param {Overview} overview @param {Status} status */
const connectionCard = ({ connections }, { listeners }) => card('Connections', headline(number(connections)),
  note("This includes the queue manager's own."),
  fields([['Listeners', listeners?.map(l => l.address).join(', ') || 'None']]), link('connections', {}, 'Show the connections'));

/** @param {Overview} overview */
const discardCard = ({ discards }) => card('Discarded messages',
  headline(`${number(discards.reduce((sum, d) => sum + d.messages, 0))} since the start`), fields(discards.map(d => [d.reason, number(d.messages)])));

/** @param {Overview} overview */
function certificateCard({ certificates, time }) {
  if (!certificates.length) return card('Certificates', headline('None'));
  const left = (certificates[0].expires - time) / 1000, more = certificates.length - MAX_CERTIFICATES;
  return card('Certificates',
    left <= 0 ? headline(`Expired ${duration(-left)} ago`, badge('bad', 'Renew now'))
      : headline(`Next expiry in ${duration(left)}`, left < EXPIRY_WARNING_SECONDS && badge('warn', 'Renew soon')),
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

/** @param {Status} status */
function replicationCard({ nativeHA, instances }) {
  if (nativeHA) {
    const own = nativeHA.instances.find(i => i.name === nativeHA.instance);
    return card('Replication', headline(`${own?.role ?? 'Unknown'} instance ${nativeHA.instance}`),
      fields(nativeHA.instances.map(i => [i.name, replicaBadge(i)])), nativeHA.groups ? copyFields(nativeHA.groups) : false);
  }
  if (!instances) return card('Replication', headline('Not replicated'), note('This queue manager runs as a single instance.'));
  return card('Replication', headline('Multi-instance', !instances.some(i => i.mode === 'Standby') && badge('warn', 'No standby')),
    fields(instances.map(i => [i.mode, i.host])));
}
