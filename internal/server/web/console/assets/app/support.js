// The button that downloads the support file.
import { send, session } from './api.js';
import { ask } from './dialog.js';
import { h } from './dom.js';
import { bar, button } from './widgets.js';

/** @type {import('./dialog.js').Action['run']} */
async function download(report, cancelled) {
  report('Collecting. This takes a few seconds.');
  const response = await send('POST', 'qmgrd/support', undefined, undefined, cancelled);
  const href = URL.createObjectURL(await response.blob()), name = `${session.manager}-support.tar.gz`;
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
  return `Downloaded ${name}. Its contents.txt lists what it holds.`;
}

/** Returns nothing for a user who is not an administrator. */
export function supportBar() {
  const about = 'One file for a bug report, with the release, logs, settings, definitions, status and profiles. ' +
    'It has no password, key, token or message data.';
  const open = () => ask({ title: 'Support file', verb: 'Download', doubt: '', run: download }, h('p', {}, about));
  return session.admin ? [bar(button('Support file', open))] : [];
}
