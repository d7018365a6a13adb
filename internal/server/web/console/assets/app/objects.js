// Lists of definitions, by kind.
import { display, queryString } from './api.js';
import { commandButton, quote, startChannel, stopChannel } from './command.js';
import { update } from './dom.js';
import { count } from './format.js';
import { Pager } from './pager.js';
import { bar, filters, link, searchBox, select, stack, table } from './widgets.js';

/**
 * @import { Row } from './api.js'
 * @typedef {object} Kind
 * @property {string} label
 * @property {string} key The attribute that holds the name.
 * @property {string[]} columns
 * @property {string} [typeKey] The attribute that decides which others there are, and
 * @property {string[]} [types] its values.
 * @property {(name: string, row: Row) => Node[]} [controls]
 */

/** @param {string} object @returns {(name: string) => Node[]} */
const startAndStop = object => name => [commandButton('Start', `START ${object}(${quote(name)})`),
  commandButton('Stop', `STOP ${object}(${quote(name)})`, { warning: 'It stays stopped until it is started again.' })];

/** @param {string} name @param {number} depth */
export const clearQueue = (name, depth) => commandButton(`Clear ${count(depth, 'message')}`, `CLEAR QLOCAL(${quote(name)})`,
  { warning: 'All messages on the queue are deleted.', discards: depth });

/** @type {Record<string, Kind>} By MQSC keyword. */
export const KINDS = {
  qlocal: {
    label: 'Local queues', key: 'queue', columns: ['curdepth', 'descr'],
    controls: (name, row) => [link('queue', { name }, 'Messages'), clearQueue(name, Number(row.curdepth) || 0)],
  },
  qalias: { label: 'Alias queues', key: 'queue', columns: ['target', 'descr'] },
  qremote: { label: 'Remote queues', key: 'queue', columns: ['rname', 'rqmname', 'descr'] },
  qmodel: { label: 'Model queues', key: 'queue', columns: ['deftype', 'descr'] },
  topic: { label: 'Topic objects', key: 'topic', columns: ['topicstr', 'descr'] },
  sub: { label: 'Subscriptions', key: 'sub', columns: ['topicstr', 'dest', 'durable', 'subtype', 'subid'] },
  channel: {
    label: 'Channels', key: 'channel', columns: ['chltype', 'conname', 'descr'], typeKey: 'chltype',
    types: ['SVRCONN', 'SDR', 'RCVR', 'SVR', 'RQSTR', 'CLUSSDR', 'CLUSRCVR', 'CLNTCONN', 'AMQP', 'MQTT'],
    controls: (name, row) => (row.chltype === 'CLNTCONN' ? [] : [startChannel(name), stopChannel(name)]),
  },
  listener: { label: 'Listeners', key: 'listener', columns: ['port', 'control', 'descr'], controls: startAndStop('LISTENER') },
  service: { label: 'Services', key: 'service', columns: ['startcmd', 'descr'], controls: startAndStop('SERVICE') },
  process: { label: 'Processes', key: 'process', columns: ['applicid', 'descr'] },
  namelist: { label: 'Namelists', key: 'namelist', columns: ['names', 'descr'] },
  authinfo: { label: 'Authentication', key: 'authinfo', columns: ['authtype', 'descr'], typeKey: 'authtype', types: ['IDPWOS', 'IDPWLDAP', 'CRLLDAP', 'OCSP'] },
  qmgr: { label: 'Queue manager', key: 'qmname', columns: ['descr'] },
};

/** @param {string} kind @param {string} name */
export const objectLink = (kind, name, text = name) => link('object', { kind, name }, text);

/** @param {string | null} kind */
export const knownKind = kind => (kind && Object.hasOwn(KINDS, kind) ? kind : 'qlocal');

/** @param {import('./view.js').View} view */
export function objectsView(view) {
  const kind = knownKind(view.params.get('kind')), { key, label, columns } = KINDS[kind];
  const chooser = select(Object.fromEntries(Object.entries(KINDS).map(([value, k]) => [value, k.label])), kind);
  chooser.ariaLabel = 'Kind of object';
  chooser.onchange = () => location.assign(`#objects${queryString({ kind: chooser.value })}`);
  const match = searchBox('Filter by name', view.params.get('match')), list = stack(), pager = new Pager();
  const apply = () => {
    view.remember({ kind, match: match.value || null });
    pager.restart();
  };
  view.show(label, bar(chooser, filters(apply, match), kind !== 'qmgr' && link('object', { kind }, 'Create…')), list, pager.element);
  /** A nondurable subscription may have no name, and a client connection may have the name of another channel. @param {Row} row */
  const nameCell = row => link('object', { kind, name: row[key], id: row.subid, type: row.chltype }, row[key] || '(no name)');
  /** @param {string} column @returns {import('./widgets.js').Column<Row>} */
  const attribute = column => [column.toUpperCase(), row => row[column]];
  pager.reload = view.load(async () => {
    const text = match.value.trim().toUpperCase();
    const rows = (await display(kind, kind === 'qmgr' ? undefined : '*', {}, columns))
      .filter(row => (text ? row[key].toUpperCase().includes(text) : !row[key].startsWith('SYSTEM.')));
    return () => update(list, table(label, pager.slice(rows), [['Name', nameCell], ...columns.filter(c => c !== 'subid').map(attribute)],
      'Nothing matches. SYSTEM objects are listed when you filter by name.'));
  });
}
