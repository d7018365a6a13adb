// Puts or publishes a text message, or explains what that would do.
import { queryString, readLines, send, session } from './api.js';
import { ask } from './dialog.js';
import { h, update } from './dom.js';
import { bar, button, select, table } from './widgets.js';

/** @param {'put' | 'publish'} route @param {import('./api.js').Query} query @param {string} text */
async function putText(route, query, text) {
  const data = new TextEncoder().encode(text), length = new DataView(new ArrayBuffer(4));
  length.setUint32(0, data.length);
  const path = `qmgrd/${route}${queryString({ ...query, appl: 'qmgrd console' })}`;
  await readLines(await send('POST', path, new Blob([length, data]), 'application/octet-stream'), () => {});
}

function messageFields() {
  const text = h('textarea', { rows: 6, 'aria-label': 'Message text', spellcheck: 'false' });
  const properties = h('textarea', {
    rows: 2, 'aria-label': 'Properties', placeholder: 'Properties, one per line: region=north or count:int=3', spellcheck: 'false',
  });
  const persistent = select({ '': 'As defined', yes: 'Yes', no: 'No' }, null);
  const query = () => ({ persistent: persistent.value, property: properties.value.split('\n').filter(line => line.trim()) });
  return { text, properties, query, option: h('label', {}, 'Persistent ', persistent) };
}

/** @param {string} queue */
export const putButton = queue => button('Put message', () => {
  const { text, properties, query, option } = messageFields();
  const run = async () => {
    await putText('put', { queue, ...query() }, text.value);
    return `The message was put to ${queue}.`;
  };
  const doubt = 'The message may have been put. Browse the queue before you put it again.';
  ask({ title: `Put a message to ${queue}`, verb: 'Put', doubt, run }, text, properties, option);
});

/** @param {string} initial */
export const publishButton = initial => button('Publish', () => {
  const { text, properties, query, option } = messageFields();
  const topic = h('input', { required: true, 'aria-label': 'Topic string', placeholder: 'Topic string', value: initial, spellcheck: 'false' });
  const retain = h('input', { type: 'checkbox' }), shown = topic.value; // a field drops line breaks
  const run = async () => {
    await putText('publish', { topic: topic.value === shown ? initial : topic.value, retain: retain.checked ? 'yes' : 'no', ...query() }, text.value);
    return 'The message was published.';
  };
  const doubt = 'The message may have been published. If you publish it again, subscribers may get it twice.';
  ask({ title: 'Publish a message', verb: 'Publish', doubt, run }, topic, text, properties, bar(option, h('label', {}, retain, ' Retain')));
});

/** Only administrators may ask. @param {'queue' | 'topic'} kind @param {string} initial */
export const explainButton = (kind, initial) => session.admin && button('Explain', () => {
  const { properties, query, option } = messageFields();
  /** @param {string} label @param {Record<string, string | boolean | number>} more */
  const input = (label, more = {}) => h('input', { 'aria-label': label, placeholder: label, spellcheck: 'false', ...more });
  const name = input(kind === 'queue' ? 'Queue' : 'Topic string', { required: true, value: initial });
  const user = input('User'), size = input('Size in bytes', { type: 'number', min: 0 }), steps = h('div', {});
  const route = h('input', { type: 'checkbox' });
  const run = async () => {
    const path = `qmgrd/explain${queryString({ [kind]: name.value, user: user.value, size: size.value, ...query() })}`;
    /** @type {{steps: {stage: string, text: string}[]}} */
    const result = await (await send(route.checked ? 'POST' : 'GET', path)).json();
    update(steps, table('Explanation', result.steps, [['Stage', s => s.stage], ['Decision', s => s.text]], ''));
    return '';
  };
  ask({ title: 'What would a put do?', verb: 'Explain', repeatable: true, run }, name, bar(user, size), properties, option,
    h('label', {}, route, ' Follow the route to other queue managers (--route)'), steps);
});
