// Shows what every queue manager of the network reports, as qmgrd network does.
import { send, session } from './api.js';
import { h, svg, update } from './dom.js';
import { findingBlock, nested } from './findings.js';
import { count, dateTime, duration, number } from './format.js';
import { Pager } from './pager.js';
import { badge, bar, button, stack, statusBadge, table } from './widgets.js';

/**
 * @import { Finding } from './findings.js'
 * @typedef {{to: string, channel: string, status: string, backlog: number, oldestSeconds: number, sharedQueue?: boolean,
 *   down?: boolean}} Link
 * @typedef {{name: string, state: string, reason?: string, via?: string, hops: number, roles?: string[], links?: Link[],
 *   findings?: Finding[], recent?: Finding[], partial?: boolean}} Manager
 */

/** By state, the most urgent first. @type {Record<string, import('./widgets.js').Tone>} */
const TONES = { problem: 'bad', unknown: 'warn', warning: 'warn', partial: 'muted', ok: 'good' };
const STATES = Object.keys(TONES);
const BOX = 170, COLUMN = 330, HEIGHT = 26, ROW = 32, ELBOW = 12;

/**
 * It does not refresh by itself, because an inquiry starts idle channels and can leave entries in the logs of partners.
 * @param {import('./view.js').View} view
 */
export function wholeNetwork(view) {
  const status = h('span', { class: 'grow', 'aria-live': 'polite' });
  const drawing = stack(), list = stack(), pager = new Pager('Queue managers');
  /** @type {Manager[]} */
  let urgentFirst = [];
  pager.reload = async () => {
    const shown = pager.slice(urgentFirst);
    update(list, ...shown.map(findingCard), managerTable(shown));
  };
  const ask = view.load(async () => {
    update(status, 'Asking the queue managers…');
    /** @type {{managers: Manager[], truncated?: boolean}} */
    const { managers, truncated } = await send('POST', 'qmgrd/network').then(response => response.json(), error => {
      for (const outdated of [status, drawing, list]) update(outdated);
      throw error;
    });
    return () => {
      urgentFirst = [...managers].sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
      update(status, ...totals(managers), truncated && badge('warn', 'more are not shown'), `as of ${dateTime(Date.now())}`);
      update(drawing, h('div', { class: 'card scroll whole-network', tabindex: 0, role: 'group', 'aria-label': 'Whole network' },
        picture(managers)));
      pager.reload();
    };
  });
  return stack(bar(h('h2', {}, 'All queue managers'), status, button('Ask again', ask)), drawing, list, pager.element);
}

/** @param {Manager[]} managers */
const totals = managers => STATES.map(state => {
  const n = managers.filter(m => m.state === state).length;
  return n > 0 && badge(TONES[state], `${number(n)} ${state}`);
});

/** Draws a tree from left to right. A queue manager shares its row with the first one beyond it. @param {Manager[]} managers */
function picture(managers) {
  /** @type {Map<string | undefined, {manager: Manager, y: number}>} */
  const placed = new Map();
  let y = 0;
  const parts = managers.flatMap((m, i) => {
    if (i > 0 && m.hops <= managers[i - 1].hops) y += ROW;
    const before = placed.get(m.via);
    placed.set(m.name, { manager: m, y });
    return [before && edge(before.manager, before.y, m, y), box(m, y)];
  });
  const width = Math.max(...managers.map(m => m.hops)) * COLUMN + BOX + 2, height = y + HEIGHT + 8;
  return svg('svg', { width, height, viewBox: `-1 -6 ${width} ${height}`, role: 'img',
    'aria-label': count(managers.length, 'queue manager') },
    ...parts);
}

/** @param {Manager} m @param {number} y */
function box(m, y) {
  return svg('g', { class: `${TONES[m.state]} state-${m.state}`, transform: `translate(${m.hops * COLUMN} ${y})` },
    svg('title', {}, [m.name, ...m.roles ?? [], m.reason].filter(Boolean).join('\n')),
    svg('rect', { width: BOX, height: HEIGHT, rx: 6 }),
    svg('text', { x: 8, y: 17, class: 'name' }, m.name.length > 11 ? `${m.name.slice(0, 4)}…${m.name.slice(-6)}` : m.name),
    svg('text', { x: BOX - 8, y: 17, 'text-anchor': 'end' }, m.state));
}

/** Shows the worst link between two queue managers. @param {Manager} from @param {number} fromY @param {Manager} to @param {number} toY */
function edge(from, fromY, to, toY) {
  const links = [...(from.links ?? []).filter(l => l.to === to.name), ...(to.links ?? []).filter(l => l.to === from.name)];
  const worst = links.find(l => l.down) ?? links.find(l => l.backlog > 0);
  const left = from.hops * COLUMN + BOX, middle = HEIGHT / 2;
  const tone = worst?.down ? 'bad' : to.state === 'unknown' ? 'warn' : 'muted';
  return svg('g', {}, svg('path', { class: 'muted', d: `M${left} ${fromY + middle}h${ELBOW}V${toY + middle}` }),
    svg('g', { class: tone }, svg('path', { d: `M${left + ELBOW} ${toY + middle}H${to.hops * COLUMN}` }),
      worst && svg('text', { x: left + ELBOW + 6, y: toY + middle - 5 },
        worst.status + (worst.backlog > 0 ? ` · ${number(worst.backlog)}` : ''))));
}

/** @param {Link} l */
function backlog(l) {
  if (l.backlog < 0) return 'backlog unknown';
  return l.backlog > 0 && `${number(l.backlog)} waiting, oldest ${l.sharedQueue ? 'at most ' : ''}${duration(l.oldestSeconds)}`;
}

/** Lists what is wrong on one queue manager, if anything is. @param {Manager} m */
function findingCard(m) {
  const notes = [m.reason, m.partial && 'You are not an administrator there, and see only what you may display.'].filter(Boolean);
  const content = [...notes.map(text => h('p', { class: 'wrap' }, text)),
    ...nested(m.findings).map(f => findingBlock(f, { local: m.name === session.manager })),
    ...nested(m.recent, m.findings).map(f => findingBlock(f, { past: true }))];
  return content.length > 0 && h('section', { class: 'card stack', 'aria-label': `Problems of ${m.name}` },
    bar(h('h3', {}, m.name), badge(TONES[m.state], m.state)), ...content);
}

/** @param {Manager[]} managers */
function managerTable(managers) {
  return table('Queue managers', managers, [
    ['Queue manager', m => [m.name, ...(m.roles ?? []).map(role => h('small', {}, role))]],
    ['State', m => badge(TONES[m.state], m.state)],
    ['Sends to', m => (m.links ?? []).map(l => h('div', {}, `${l.to}: ${l.channel} `, statusBadge(l.status), h('small', {}, backlog(l))))],
  ], 'No more queue managers.');
}
