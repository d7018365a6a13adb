// The MQSC prompt. Its transcript and history last until the page is reloaded.
import { isUnanswered, mqscPath, send } from './api.js';
import { h } from './dom.js';
import { form } from './widgets.js';

const MAX_OUTPUT = 200000, MAX_ENTRIES = 50;
const transcript = h('div', { class: 'card stack scroll transcript', role: 'log', 'aria-label': 'Output', tabindex: 0 });
/** @type {string[]} */
const commands = [];

/** @param {import('./view.js').View} view */
export function mqscView(view) {
  const input = h('textarea', { class: 'grow', rows: 3, 'aria-label': 'MQSC command', placeholder: 'DISPLAY QLOCAL(*) WHERE(CURDEPTH GT 0)', spellcheck: 'false' });
  let recalled = commands.length, draft = '';
  const submit = () => {
    if (!input.value.trim()) return;
    recalled = commands.push(input.value);
    enqueue(input.value);
    input.value = '';
  };
  /** @param {number} step */
  const recall = step => {
    if (recalled === commands.length) draft = input.value;
    recalled = Math.max(0, Math.min(commands.length, recalled + step));
    input.value = commands[recalled] ?? draft;
  };
  input.onkeydown = event => {
    if (event.shiftKey || event.isComposing) return;
    if (event.key === 'Enter') submit();
    else if (event.key === 'ArrowUp' && !input.value.slice(0, input.selectionStart).includes('\n')) recall(-1);
    else if (event.key === 'ArrowDown' && !input.value.includes('\n', input.selectionEnd)) recall(1);
    else return;
    event.preventDefault();
  };
  view.show('MQSC', transcript, form(submit, input, h('button', { class: 'primary' }, 'Run')),
    h('p', { class: 'muted' }, 'Enter runs the commands. Shift+Enter adds a line. Up and Down recall earlier commands.'));
  transcript.scrollTop = transcript.scrollHeight;
  input.focus();
}

let pending = Promise.resolve();

/** Runs a script after those entered before it. @param {string} script */
function enqueue(script) {
  const output = h('pre', {}, 'Running…');
  transcript.append(h('div', {}, h('pre', { class: 'accent' }, `> ${script}`), output));
  if (transcript.childElementCount > MAX_ENTRIES) transcript.firstElementChild?.remove();
  transcript.scrollTop = transcript.scrollHeight;
  pending = pending.then(async () => {
    output.textContent = await run(script).catch(error => `${error.message}${isUnanswered(error) ? ' The commands may have run.' : ''}`);
    output.classList.toggle('bad', /^(AMQ|MQWB)\d{4}[ES]|^AMQ8405/m.test(output.textContent ?? ''));
    transcript.scrollTop = transcript.scrollHeight;
  });
}

/** Reads all of the output, since closing the connection would end the script early. @param {string} script */
async function run(script) {
  const response = await send('POST', `${mqscPath()}?echo=no&summary=no`, `${script}\n`, 'text/plain;charset=utf-8');
  let text = '';
  await response.body?.pipeThrough(new TextDecoderStream()).pipeTo(new WritableStream({
    write(chunk) {
      if (text.length <= MAX_OUTPUT) text += chunk;
    },
  }));
  return text.length > MAX_OUTPUT ? `${text.slice(0, MAX_OUTPUT)}\n… The rest is not shown. Use WHERE, or runmqsc.` : text.trimEnd();
}
