// Draws this queue manager, its partners and the channels between them.
import { channelControls } from './command.js';
import { h, svg, update } from './dom.js';
import { loadEndpoints } from './endpoints.js';
import { number } from './format.js';
import { Pager } from './pager.js';
import { loadTopology } from './topology.js';
import { wholeNetwork } from './whole-network.js';
import { badge, link, queueLink, stack, statusBadge, statusTone, table } from './widgets.js';

/** @import { Channel, Manager } from './topology.js' */

const WIDTH = 1060, BOX = 270, LANE = 36, LINE = 18, GAP = 14;

/** @param {import('./view.js').View} view */
export function networkView(view) {
  const content = stack(), shared = stack(), endpoints = stack(), pager = new Pager('Partners'), sharedPager = new Pager();
  /** @type {Set<string>} */
  const denied = new Set();
  view.show('Network', wholeNetwork(view), h('h2', {}, 'Channels of this queue manager'),
    content, pager.element, endpoints, shared, sharedPager.element);
  pager.reload = sharedPager.reload = view.poll(async () => {
    const { local, partners, defined, sharedQueues } = await loadTopology(denied);
    const tables = await loadEndpoints(denied, defined);
    return () => {
      const shown = pager.slice(partners);
      update(content,
        denied.size > 0 && h('p', { class: 'notice warn' }, `The picture is incomplete. You lack authority to display ${[...denied].sort().join(', ').toUpperCase()}.`),
        h('div', { class: 'card scroll' }, picture(local, shown)), channelTable(shown.flatMap(m => m.channels)));
      update(endpoints, ...tables);
      update(shared, sharedQueues.length > 0 && table('Shared queues', sharedPager.slice(sharedQueues), [
        ['Shared queue', q => queueLink(q.queue)],
        ['Structure', q => q.cfstruct],
        ['Depth', q => number(Number(q.curdepth)), 'number'],
      ], 'No more shared queues.'));
    };
  });
}

/** @param {Manager} m */
const boxHeight = m => Math.max(40 + m.roles.length * LINE, 12 + m.channels.length * LANE);

/** @param {Manager} local @param {Manager[]} partners */
function picture(local, partners) {
  let y = 0;
  const rows = partners.map(m => {
    const height = boxHeight(m), firstLane = (height - (m.channels.length - 1) * LANE) / 2 + 6;
    const row = svg('g', { transform: `translate(0 ${y})` }, box(m, WIDTH - BOX, height),
      ...m.channels.map((channel, i) => arrow(channel, firstLane + i * LANE)),
      !m.channels.length && svg('g', { class: 'muted' }, svg('path', { class: 'link', d: `M${BOX} ${height / 2}H${WIDTH - BOX}` })));
    y += height + GAP;
    return row;
  });
  const height = Math.max(y - GAP, boxHeight(local));
  return svg('svg', { class: 'network', viewBox: `-1 -1 ${WIDTH + 2} ${height + 2}`, role: 'group', 'aria-label': 'Network picture' },
    svg('g', { class: 'local' }, box(local, 0, height)), ...rows);
}

/** @param {Manager} m @param {number} x @param {number} height */
function box(m, x, height) {
  const top = Math.min(200, (height - m.roles.length * LINE) / 2 + 5);
  /** Squeezes a long text into the box. @param {string} text @param {string} style @param {number} line */
  const label = (text, style, line) => svg('text', {
    x: x + BOX / 2, y: top + line * LINE, class: style,
    textLength: text.length > (line ? 36 : 24) && BOX - 16, lengthAdjust: 'spacingAndGlyphs',
  }, text);
  return svg('g', {}, svg('rect', { x, width: BOX, height, rx: 8 }), label(m.name, 'name', 0),
    ...m.roles.map((role, i) => label(role.text, role.tone, i + 1)));
}

/** @param {Channel} c */
const backlog = c => (c.sharedBacklog && c.backlog ? 'up to ' : '') + number(c.backlog);

/** @param {Channel} c @param {number} y */
function arrow(c, y) {
  const left = BOX + 4, right = WIDTH - BOX - 4;
  const facts = [c.name, c.status, c.backlog && `${backlog(c)} waiting`];
  return svg('g', { class: c.stalled || c.status === 'INACTIVE' && c.backlog ? 'warn' : statusTone(c.status) },
    svg('path', { class: 'link', d: `M${left} ${y}H${right}` }),
    svg('path', { d: c.outbound ? `M${right - 9} ${y - 5}l9 5l-9 5` : `M${left + 9} ${y - 5}l-9 5l9 5` }),
    svg('text', { x: WIDTH / 2, y: y - 7 }, facts.filter(Boolean).join(' · ')));
}

/** @param {Channel[]} channels */
function channelTable(channels) {
  return table('Channels', channels, [
    ['Channel', c => [c.name, h('small', {}, c.type)]],
    ['Status', c => [statusBadge(c.status), c.inDoubt && badge('warn', c.stalled ? 'Waiting for the partner' : 'In doubt'),
      statusTone(c.status) === 'bad' && link('log', { match: c.name }, 'Why?')]],
    ['Partner', c => [c.partner, h('small', {}, c.address)]],
    ['Transmission queue', c => c.xmitq && queueLink(c.xmitq)],
    ['Waiting', c => c.outbound && backlog(c), 'number'],
    ['Transferred', c => number(c.messages), 'number'],
    ['Actions', c => channelControls(c.name, c.status)],
  ], 'No message channels.');
}
