// The frame of the console: navigation and keyboard shortcuts.
import { openSession, REST, send, session } from './api.js';
import { authoritiesView } from './authorities.js';
import { onCommandButton } from './command.js';
import { connectionsView } from './connections.js';
import { h } from './dom.js';
import { flowsView, flowView } from './flows.js';
import { ZONE } from './format.js';
import { historyView } from './history.js';
import { logView } from './log.js';
import { manualView } from './manual.js';
import { messageView } from './message.js';
import { mqscView } from './mqsc.js';
import { networkView } from './network.js';
import { objectView } from './object.js';
import { objectsView } from './objects.js';
import { overviewView } from './overview.js';
import { queueView } from './queue.js';
import { queuesView } from './queues.js';
import { topicsView } from './topics.js';
import { live, View } from './view.js';
import { button } from './widgets.js';

/** @type {{label: string, key?: string, views: Record<string, (view: View) => void>}[]} A tab opens its first view. */
const sections = [
  { label: 'Overview', views: { overview: overviewView } },
  { label: 'Queues', views: { queues: queuesView, queue: queueView, message: messageView, history: historyView } },
  { label: 'Topics', views: { topics: topicsView } },
  { label: 'Network', views: { network: networkView } },
  { label: 'Flows', views: { flows: flowsView, flow: flowView } },
  { label: 'Error log', views: { log: logView } },
  { label: 'MQSC', views: { mqsc: mqscView } },
  { label: 'Objects', views: { objects: objectsView, object: objectView } },
  { label: 'Connections', views: { connections: connectionsView } },
  { label: 'Authorities', views: { authorities: authoritiesView } },
  { label: 'Manual', key: '?', views: { manual: manualView } },
];
const tabs = sections.map(({ label, key, views }, i) =>
  h('a', { href: `#${Object.keys(views)[0]}`, 'data-key': key ?? i, title: `Shortcut: ${key ?? i}` }, label));
const footer = h('footer', { class: 'muted' }, h('small', {}, `Times are in ${ZONE}.`));
let view = new View('', new URLSearchParams());

function navigate() {
  const [name] = location.hash.slice(1).split('?');
  const index = sections.findIndex(section => Object.hasOwn(section.views, name));
  if (index < 0) return location.replace('#queues');
  tabs.forEach((tab, i) => (tab.ariaCurrent = i === index ? 'page' : null));
  document.querySelector('dialog')?.close();
  view.element.remove();
  view = new View(name, new URLSearchParams(location.hash.slice(1 + name.length)));
  footer.before(view.element);
  sections[index].views[name](view);
}

/** @param {KeyboardEvent} event */
function shortcut(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || !(event.target instanceof HTMLElement)) return;
  if (document.querySelector('dialog')) return;
  if (event.target.matches('input:not([type=checkbox]), textarea, select')) {
    if (event.key !== 'Escape') return;
    event.target.blur();
  } else {
    const target = document.querySelector(event.key === '/' ? 'input[type=search], textarea' : `[data-key="${CSS.escape(event.key)}"]`);
    if (!(target instanceof HTMLElement)) return;
    if (event.key === '/') target.focus();
    else target.click();
  }
  event.preventDefault();
}

async function logOut() {
  await send('DELETE', `${REST}/login?cookie=own`);
  location.reload();
}

document.body.append(view.element, footer);
await view.attempt(openSession);
document.body.prepend(h('header', {},
  h('img', { src: 'login/icon.svg', alt: 'qmgrd', width: 26, height: 26 }), h('strong', {}, session.manager),
  h('nav', { 'aria-label': 'Sections' }, ...tabs), h('label', {}, live, ' Live'), h('span', { class: 'muted' }, session.user),
  session.canLogOut && button('Log out', () => view.attempt(logOut))));
if (session.manager) {
  addEventListener('hashchange', navigate);
  addEventListener('keydown', shortcut);
  addEventListener('click', onCommandButton);
  addEventListener('changed', () => view.refresh());
  navigate();
}
