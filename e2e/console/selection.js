// No action changes more messages than its button and dialog state. CONSOLE_PICTURES names a directory for screenshots.
import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { launch, newPage, open, see, submitLogin } from './browser.js';
import { Manager } from './manager.js';

const qm = new Manager('SHOP'), browser = await launch(), page = await newPage(browser);
await submitLogin(page, `${qm.url}/console/#mqsc`);
await see(page, 'h1', 'MQSC');
/** @type {string[]} */
const faults = [];
page.on('pageerror', error => faults.push(error.message));
afterEach(() => assert.deepEqual(faults.splice(0), []));
after(() => browser.close());

/** @param {string} label */
const press = label => page.click(`main button:text-is("${label}")`);

/** @param {string} queue */
const orders = queue => (qm.qmgrd('browse', [queue]).match(/"order":\d+/g) ?? []).map(text => Number(text.slice(8)));

/** @param {number} from @param {number} to */
const range = (from, to) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** @param {number} order */
const box = order => page.locator(`tr:has-text(':${order}}') input`);

/** The buttons that can change messages now. */
const offered = () => page.locator('main button[aria-disabled=false]', { hasText: /^(Delete|Move|Retry)/ }).allTextContents();

/** @param {string} what */
const actionsOn = what => ['Move', 'Retry', 'Delete'].map(verb => `${verb} ${what}…`);

/** @param {string} name */
async function picture(name) {
  if (process.env.CONSOLE_PICTURES) await page.screenshot({ path: `${process.env.CONSOLE_PICTURES}/${name}.png`, fullPage: true });
}

/** Creates a queue with orders, and one for them to move to, and opens its page. @param {string} queue @param {number} count */
async function show(queue, count) {
  qm.mqsc(`DEFINE QLOCAL(${queue})\nDEFINE QLOCAL(${queue}.TO)`);
  qm.putOrders(queue, count);
  await open(page, `queue?name=${queue}`);
  await see(page, 'h1', queue);
  await see(page, 'button', `Delete all ${count.toLocaleString('en')}…`);
}

/** Presses the dialog's button, and waits for the outcome. @param {string} label @param {string} outcome @param {string} [role] */
async function run(label, outcome, role = '[role=status].good') {
  await page.click(`dialog button:text-is("${label}")`);
  await see(page, `dialog ${role}`, outcome);
}

/** Closes the dialog, and waits until the list has been loaded again. */
async function closeAndReload() {
  const old = await page.$('[aria-label=Messages]');
  await page.keyboard.press('Escape');
  await page.waitForFunction(table => !table?.isConnected, old);
}

/** @param {string} text */
async function search(text) {
  await page.fill('main input[type=search]', text);
  await press('Browse');
}

test('a download keeps the check mark, so Delete takes one message', async () => {
  await show('BILLS', 8);
  await box(3).check();
  await press('Download 1 checked…');
  await run('Download 1 message', '1 message downloaded');
  await closeAndReload();
  assert.ok(await box(3).isChecked());
  await picture('checked');
  await press('Delete 1 checked…');
  await see(page, 'dialog h2', 'Delete 1 checked message on BILLS');
  await run('Delete 1 message', '1 message deleted');
  await closeAndReload();
  assert.deepEqual(orders('BILLS'), [1, 2, 4, 5, 6, 7, 8]);
  assert.deepEqual(await offered(), actionsOn('all 7'));
});

test('with nothing checked, the buttons for checked messages do nothing', async () => {
  await show('NONE', 2);
  await box(1).check();
  await press('Uncheck');
  assert.ok(!await box(1).isChecked());
  for (const verb of ['Move', 'Retry', 'Delete']) await page.click(`button:text-is("${verb}…")`, { force: true });
  assert.equal(await page.locator('dialog').count(), 0);
});

test('a failed move keeps the check mark', async () => {
  await show('FAILED', 8);
  await box(2).check();
  await press('Move 1 checked…');
  await page.fill('dialog input', 'MISSING');
  await run('Move 1 message', 'MISSING', '[role=alert]');
  await closeAndReload();
  await press('Move 1 checked…');
  await page.fill('dialog input', 'FAILED.TO');
  await run('Move 1 message', '1 message moved');
  await closeAndReload();
  assert.deepEqual(orders('FAILED.TO'), [2]);
});

test('check marks survive paging, and the messages move in their order', async () => {
  await show('PAGED', 60);
  await press('Next');
  await box(55).check();
  await press('Previous');
  await see(page, 'span', '1 message checked, 1 not in this list');
  await box(7).check();
  await press('Move 2 checked…');
  await page.fill('dialog input', 'PAGED.TO');
  await run('Move 2 messages', '2 messages moved');
  await closeAndReload();
  assert.deepEqual(orders('PAGED.TO'), [7, 55]);
  assert.deepEqual(await offered(), actionsOn('all 58'));
});

test('a checked message that has gone selects no other', async () => {
  await show('GONE', 3);
  await box(1).check();
  qm.qmgrd('get', ['GONE', '--count', '1']);
  await press('Delete 1 checked…');
  await run('Delete 1 message', '0 messages deleted', '[role=status].bad');
  await closeAndReload();
  assert.deepEqual(await offered(), actionsOn('all 2'));
  assert.deepEqual(orders('GONE'), [2, 3]);
});

test('a search that is not submitted, refused, unanswered or without a match offers no action', async () => {
  await show('SOUGHT', 8);
  await page.fill('main input[type=search]', 'order":3');
  assert.deepEqual(await offered(), []);
  await press('Browse');
  await see(page, 'button', 'Delete 1 found…');
  await page.fill('main input[type=search]', '');
  assert.deepEqual(await offered(), []);

  await page.selectOption('label:has-text("Find by") select', 'messageId');
  await search('not hexadecimal');
  await see(page, '[role=alert]', 'messageId');
  assert.deepEqual(await offered(), []);
  assert.equal(await page.locator('[aria-label=Messages]').count(), 0);

  await page.selectOption('label:has-text("Find by") select', 'text');
  await page.route('**/qmgrd/messages/search*', () => {}, { times: 1 });
  await Promise.all([page.waitForRequest('**/qmgrd/messages/search*'), search('order')]);
  assert.deepEqual(await offered(), []);
  await press('Cancel search');
  await see(page, 'p', 'No messages found');
  assert.deepEqual(await offered(), []);
  await search('absent');
  await see(page, '[role=status]', '0 messages found');
  assert.deepEqual(await offered(), []);
});

for (const [verb, past] of [['Delete', 'deleted'], ['Move', 'moved'], ['Retry', 'delivered']]) {
  for (const scope of ['all', 'found']) {
    test(`${verb} of ${scope} messages leaves those that arrive after the count`, async () => {
      const queue = `${verb}.${scope}`.toUpperCase(), to = `${queue}.TO`;
      qm.mqsc(`DEFINE QLOCAL(${queue})\nDEFINE QLOCAL(${to})`);
      /** @param {number} order */
      const put = order => page.request.post(`${qm.url}/qmgrd/undeliverable?queue=${to}&reason=2051&format=MQSTR`,
        { data: `{"order":${order}}`, headers: { 'ibm-mq-rest-csrf-token': 'x' } });
      qm.mqsc(`ALTER QMGR DEADQ(${queue})`);
      for (const order of range(1, 3)) await put(order);
      await open(page, `queue?name=${queue}`);
      await see(page, 'h1', queue);
      await see(page, 'button', 'Delete all 3…');
      if (scope === 'found') await search('order');
      const label = scope === 'all' ? `${verb} all 3…` : `${verb} 3 found…`;
      await see(page, 'button', label);
      await put(4);
      await press(label);
      await put(5);
      qm.qmgrd('get', [queue, '--count', '1']); // a later message must not take its place
      if (verb === 'Move') await page.fill('dialog input', to);
      await run(`${verb} 3 messages`, `2 messages ${past}`, '[role=status].warn');
      await see(page, 'dialog [role=status]', '1 no longer on the queue');
      await closeAndReload();
      assert.deepEqual([orders(queue), orders(to)], [[4, 5], verb === 'Delete' ? [] : [2, 3]]);
    });
  }
}

test('a retry delivers a letter with reason 2035 only if it is checked', async () => {
  qm.mqsc('DEFINE QLOCAL(DENIED)\nDEFINE QLOCAL(DENIED.TO)\nALTER QMGR DEADQ(DENIED)');
  for (const [order, reason] of [[1, 2053], [2, 2035], [3, 2053]]) {
    await page.request.post(`${qm.url}/qmgrd/undeliverable?queue=DENIED.TO&reason=${reason}&format=MQSTR`,
      { data: `{"order":${order}}`, headers: { 'ibm-mq-rest-csrf-token': 'x' } });
  }
  await open(page, 'queue?name=DENIED');
  await see(page, 'h1', 'DENIED');
  await see(page, 'button', 'Retry all 3…');
  await search('order');
  await press('Retry 3 found…');
  await run('Retry 3 messages', '2 messages delivered', '[role=status].warn');
  await closeAndReload();
  assert.deepEqual([orders('DENIED'), orders('DENIED.TO')], [[2], [1, 3]]);
  await box(2).check();
  await press('Retry 1 checked…');
  await run('Retry 1 message', '1 message delivered');
  await closeAndReload();
  assert.deepEqual([orders('DENIED'), orders('DENIED.TO')], [[], [1, 3, 2]]);
});

test('a search beyond its limit acts on more only after counting them', async () => {
  await show('MANY', 1200);
  await search('order');
  await see(page, 'button', 'Delete 1,000 found…');
  await press('Count all matches');
  await press('Delete 1,200 found…');
  qm.putOrders('MANY', 2);
  await run('Delete 1,200 messages', '1,200 messages deleted');
  await closeAndReload();
  assert.deepEqual(orders('MANY'), [1, 2]);
});

/** Confirms a command after one more message has arrived, and then with a higher number. @param {() => unknown} addOne */
async function refusedUntilRaised(addOne) {
  await see(page, 'dialog button', 'up to 2 messages');
  addOne();
  await run('Run and discard up to 2 messages', 'messages to discard: 3, but the limit is 2; discarded: 0', '[role=alert]');
  await picture('refused');
  await page.fill('dialog input', '3');
  await run('Run and discard up to 3 messages', 'AMQ');
  await page.keyboard.press('Escape');
}

test('Clear is refused if the queue has more messages than it states', async () => {
  await show('CLEARED', 2);
  await press('Clear 2 messages');
  await refusedUntilRaised(() => qm.putOrders('CLEARED', 1));
  assert.deepEqual(orders('CLEARED'), []);
});

test('Clear is refused if other messages have replaced those that it states', async () => {
  await show('REPLACED', 2);
  await press('Clear 2 messages');
  qm.mqsc('CLEAR QLOCAL(REPLACED)');
  qm.putOrders('REPLACED', 2);
  await run('Run and discard up to 2 messages', 'since the count; discarded: 0', '[role=alert]');
  assert.deepEqual(orders('REPLACED'), [1, 2]);
  await page.keyboard.press('Escape');
  await open(page, 'object?kind=qlocal&name=REPLACED');
  await press('Clear 2 messages');
  await run('Run and discard up to 2 messages', 'AMQ');
  assert.deepEqual(orders('REPLACED'), []);
  await page.keyboard.press('Escape');
});

test('a retained publication that has replaced the one shown is not cleared', async () => {
  qm.qmgrd('publish', ['replaced', '--retain'], 'shown');
  await open(page, 'topics?topic=replaced');
  await press('Clear 1 publication');
  qm.qmgrd('publish', ['replaced', '--retain'], 'later');
  await run('Run and discard up to 1 message', 'since the count; discarded: 0', '[role=alert]');
  await page.keyboard.press('Escape');
});

test('a queue with messages is not deleted', async () => {
  await show('KEPT', 2);
  await open(page, 'object?kind=qlocal&name=KEPT');
  await press('Delete');
  await run('Run', 'AMQ8143E', '[role=alert]');
  assert.deepEqual(orders('KEPT'), [1, 2]);
});

test('deleting a subscription states its messages, and is refused if there are more', async () => {
  for (const view of ['topics?topic=news&sort=name', 'objects?kind=sub']) {
    qm.mqsc("DEFINE SUB(NEWS) TOPICSTR('news') DESTCLAS(MANAGED)");
    qm.qmgrd('publish', ['news'], '1\n2\n');
    await open(page, view);
    if (view.startsWith('objects')) await page.click('td a:text-is("NEWS")');
    await press('Delete subscription and 2 messages');
    await refusedUntilRaised(() => qm.qmgrd('publish', ['news'], '3'));
  }
});

test('the remedy for retained publications is refused if there are more than it states', async () => {
  /** @param {number} n */
  const retain = n => qm.qmgrd('publish', [`meters/${n}`, '--retain'], 'value');
  range(1, 2).forEach(retain);
  await open(page, 'topics?topic=meters&match=%2B');
  await press('Clear 2 retained publications');
  await refusedUntilRaised(() => retain(3));
});

test('a remedy keeps to the number in its dialog, which counts the branch again', async () => {
  /** @param {number} n */
  const retain = n => qm.qmgrd('publish', [`gauges/${n}`, '--retain'], 'value');
  range(1, 2).forEach(retain);
  await open(page, 'topics?topic=gauges&match=%2B');
  await page.route('**/qmgrd/branches?*commands=yes*', route => {
    retain(3);
    return route.continue();
  }, { times: 1 });
  await press('Clear 2 retained publications');
  await see(page, 'dialog h2', 'Clear 3 retained publications');
  retain(4);
  await run('Run and discard up to 3 messages', 'messages to discard: 4, but the limit is 3; discarded: 0', '[role=alert]');
  await page.keyboard.press('Escape');
});

test('the subscriptions of a remedy share its number', async () => {
  for (const n of range(1, 2)) {
    qm.qmgrd('publish', [`sessions/${n}`, '--retain'], 'first');
    qm.qmgrd('subscribe', [`sessions/${n}`, '--durable', '--name', `S${n}`, '--count', '1']);
    qm.mqsc(`CLEAR TOPICSTR('sessions/${n}') CLRTYPE(RETAINED)`);
    qm.qmgrd('publish', [`sessions/${n}`], 'waiting');
  }
  await open(page, 'topics?topic=sessions&match=%2B');
  await press('Delete 2 durable subscriptions and 2 messages');
  await see(page, 'dialog button', 'up to 2 messages');
  qm.qmgrd('publish', ['sessions/1'], 'late');
  await run('Run and discard up to 2 messages', 'since the count; discarded: 0', '[role=alert]');
  qm.qmgrd('publish', ['sessions/1'], 'later');
  await page.fill('dialog input', '3');
  await run('Run and discard up to 3 messages', 'messages to discard: 1, but the limit is 0', '[role=alert]');
  assert.deepEqual(qm.mqsc('DISPLAY SUB(S*)').match(/SUB\(S\d\)/g), ['SUB(S2)']);
  await page.fill('dialog input', '4');
  await run('Run and discard up to 4 messages', 'Ran 2 commands');
});
