// An action changes exactly what the console has shown, while applications change the same things.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { after, afterEach, test } from 'node:test';
import { launch, newPage, open, see, submitLogin } from './browser.js';
import { env, Manager, waitUntil } from './manager.js';

const qm = new Manager('SHOP'), browser = await launch(), page = await newPage(browser);
await submitLogin(page, `${qm.url}/console/#mqsc`);
await see(page, 'h1', 'MQSC');
/** @type {string[]} */
const faults = [];
page.on('pageerror', error => faults.push(error.message));
afterEach(async () => {
  await page.keyboard.press('Escape');
  assert.deepEqual(faults.splice(0), []);
});
after(() => browser.close());

const headers = { 'ibm-mq-rest-csrf-token': 'x' };

/** @param {string} label */
const press = label => page.click(`main button:text-is("${label}")`);

/** @param {string} queue */
const orders = queue => (qm.qmgrd('browse', [queue]).match(/"order":\d+/g) ?? []).map(text => Number(text.slice(8)));

/** Confirms the dialog, and returns its outcome. */
async function confirm() {
  await page.click('dialog button.primary');
  return page.locator('dialog [role=status]:is(.good, .warn, .bad)').innerText();
}

/** @param {string} queue */
async function show(queue) {
  await open(page, `queue?name=${queue}`);
  await see(page, 'h1', queue);
}

/**
 * Starts a consumer that holds the first message of a queue in a unit of work, because nothing reads its output.
 * The message must be larger than a pipe's buffer. @param {string} queue @returns A function that makes it back out.
 */
function hold(queue) {
  const uncommitted = () => qm.mqsc(`DISPLAY QSTATUS(${queue}) UNCOM`).match(/UNCOM\((\w+)\)/)?.[1], before = uncommitted();
  const consumer = spawn('qmgrd', ['get', qm.name, queue, '--count', '1'], { env, stdio: ['ignore', 'pipe', 'ignore'] });
  waitUntil('the get', () => uncommitted() !== before);
  return async () => {
    const held = uncommitted();
    consumer.kill('SIGKILL');
    await once(consumer, 'exit');
    consumer.stdout.destroy();
    waitUntil('the backout', () => uncommitted() !== held);
  };
}

/** @param {string} queue */
function putFiveLargeOrders(queue) {
  qm.mqsc(`DEFINE QLOCAL(${queue}) DEFPSIST(YES)`);
  qm.qmgrd('put', [queue], [1, 2, 3, 4, 5].map(n => `{"order":${n}}${' '.repeat(1 << 20)}\n`).join(''));
}

for (const [verb, past] of [['Delete', 'deleted'], ['Move', 'moved']]) {
  test(`${verb} reaches every counted match behind messages of a higher priority`, async () => {
    const queue = verb.toUpperCase();
    qm.mqsc(`DEFINE QLOCAL(${queue}) MAXDEPTH(999999)\nDEFINE QLOCAL(${queue}.TO)`);
    qm.putOrders(queue, 1200);
    await show(queue);
    await page.fill('main input[type=search]', 'order');
    await press('Browse');
    await press('Count all matches');
    await press(`${verb} 1,200 found…`);
    if (verb === 'Move') await page.fill('dialog input', `${queue}.TO`);
    // The urgent messages keep arriving from before the action until after it.
    qm.qmgrd('put', [queue, '--priority', '4'], 'urgent\n'.repeat(30000));
    const producer = spawn('qmgrd', ['put', qm.name, queue, '--priority', '4'], { env, stdio: ['pipe', 'ignore', 'ignore'] });
    producer.stdin.write('urgent\n');
    const timer = setInterval(() => producer.stdin.write('urgent\n'.repeat(20)), 1);
    try {
      waitUntil('the producer', () => /OPPROCS\(1\)/.test(qm.mqsc(`DISPLAY QSTATUS(${queue}) OPPROCS`)));
      assert.match(await confirm(), new RegExp(`^1,200 messages ${past}`));
    } finally {
      clearInterval(timer);
      producer.stdin.end();
      await once(producer, 'exit');
    }
    assert.deepEqual([orders(queue).length, orders(`${queue}.TO`).length], [0, verb === 'Move' ? 1200 : 0]);
  });
}

test('messages that a consumer held during the count stay when it backs out', async () => {
  putFiveLargeOrders('HELD');
  const consumers = [hold('HELD'), hold('HELD')];
  await show('HELD');
  await press('Delete all 3…').finally(async () => {
    for (const backOut of consumers) await backOut();
  });
  assert.match(await confirm(), /^3 messages deleted/);
  assert.deepEqual(orders('HELD'), [1, 2]);
});

test('the outcome says how many counted messages are left, and why', async () => {
  putFiveLargeOrders('TAKEN');
  await show('TAKEN');
  await press('Delete all 5…');
  qm.qmgrd('get', ['TAKEN', '--count', '1']);
  const backOut = hold('TAKEN');
  assert.match(await confirm().finally(backOut), /^3 messages deleted.* 1 left on the queue, in use by an application. 1 no longer on/);
  assert.equal(await page.locator('dialog [role=status].warn').count(), 1);
  assert.deepEqual(orders('TAKEN'), [2]);
});

test('a CorrelId of zeros finds only the messages that have it', async () => {
  qm.mqsc('DEFINE QLOCAL(REPLIES)');
  for (const order of [1, 2, 3]) {
    await page.request.post(`${qm.url}/ibmmq/rest/v2/messaging/qmgr/SHOP/queue/REPLIES/message`, { data: `{"order":${order}}`,
      headers: { ...headers, 'content-type': 'text/plain', ...order !== 2 && { 'ibm-mq-md-correlationId': '1'.repeat(48) } } });
  }
  await show('REPLIES');
  await page.selectOption('label:has-text("Find by") select', 'correlationId');
  await page.fill('main input[type=search]', '0'.repeat(48));
  await press('Browse');
  await page.click('main button:text-matches("Delete . found")');
  await confirm();
  assert.deepEqual(orders('REPLIES'), [1, 3]);
});

test('a focused button keeps its connection when an earlier row goes, and never passes to another', async () => {
  const names = ['WAIT.A', 'WAIT.B', 'WAIT.C'];
  qm.mqsc(names.map(name => `DEFINE QLOCAL(${name})`).join('\n'));
  const getters = names.map(name => qm.startGetter(name));
  const buttons = page.locator('main button:text-is("Close connection")');
  const commands = () => buttons.evaluateAll(all => all.map(button => button.dataset.command ?? ''));
  /** @param {number} count */
  const rows = count => page.waitForFunction(n => document.querySelectorAll('[aria-label=Connections] tbody tr').length === n, count);
  const focused = () => page.evaluate(() => document.activeElement?.getAttribute('data-command'));
  await open(page, 'connections');
  await rows(3);
  const [first, second, third] = await commands();
  try {
    await buttons.nth(1).focus();
    qm.mqsc(first);
    await rows(2);
    assert.equal(await focused(), second);
    await page.keyboard.press('Enter');
    assert.match(await page.innerText('dialog'), /disconnects qmgrd of user \w+/);
    await page.keyboard.press('Escape');
    qm.mqsc(second);
    await rows(1);
    assert.equal(await focused(), null);
    assert.deepEqual(await commands(), [third]);
  } finally {
    for (const name of names) qm.mqsc(`ALTER QLOCAL(${name}) GET(DISABLED)`);
    await Promise.all(getters);
  }
});

test("a remedy clears the form that the table shows, and spares another application's publication", async () => {
  /** @param {string} appl @param {string} topic */
  const retain = (appl, topic) => page.request.post(`${qm.url}/qmgrd/publish?retain=yes&appl=${appl}&topic=${topic}`,
    { data: Buffer.from('\0\0\0\x01x'), headers });
  for (let i = 1; i <= 60; i++) await retain('Tracker', `ship/${i}/status`);
  await retain('Backoffice', 'ship/config/eu');
  await open(page, 'topics?topic=ship');
  await see(page, 'td a', 'ship/+/status');
  await page.click('main button:text-matches("Clear 6. retained")');
  await confirm();
  const retained = qm.mqsc("DISPLAY TPSTATUS('ship/#') WHERE(RETAINED EQ YES)");
  assert.deepEqual(retained.match(/TOPICSTR\(ship.*?\)/g), ['TOPICSTR(ship/config/eu)']);
});

test("a row's button clears what the row counts, for one application and for a crowd, and its dialog lists every topic", async () => {
  /** @param {string} appl @param {string} topic */
  const retain = (appl, topic) => page.request.post(`${qm.url}/qmgrd/publish?retain=yes&appl=${appl}&topic=${topic}`,
    { data: Buffer.from('\0\0\0\x01x'), headers });
  for (let i = 1; i <= 1003; i++) await retain('devices', `dev${i}/state`);
  for (const topic of ['line2/state', 'dev7/state']) await retain('scada', topic);
  for (let i = 1; i <= 30; i++) await retain(`meter${i}`, `meters/${i}/kwh`);
  await open(page, 'topics');
  await page.click('tr:has(a:text-is("+/state")):has-text("1,002") button');
  await see(page, 'dialog', 'Clear 1,002 retained', "CLEAR TOPICSTR('+/state') CLRTYPE(RETAINED) APPLNAME('devices')");
  await page.click('dialog summary:text-is("Show the 1,002 topics")');
  await page.click('dialog button:text-is("Show more topics")');
  await page.locator('dialog button:text-is("Show more topics")').waitFor({ state: 'hidden' });
  const listed = (await page.innerText('[aria-label="Selected topics"]')).trim().split('\n');
  assert.deepEqual([new Set(listed).size, listed.includes('dev7/state')], [1002, false]);
  await confirm();
  await page.keyboard.press('Escape');
  await page.click('tr:has(a:text-is("meters/+/kwh")) button');
  await see(page, 'dialog', 'Clear 30 retained', '30 clients');
  await confirm();
  const retained = qm.mqsc("DISPLAY TPSTATUS('#') WHERE(RETAINED EQ YES)").match(/(?<=TOPICSTR\()(dev|line|meters).*?(?=\))/g);
  assert.deepEqual(retained?.sort(), ['dev7/state', 'line2/state']);
});

test("without a DEADQ, a fast channel's undeliverable messages are shown as dead letters and retried", async () => {
  const sender = new Manager('DEPOT'), last = 'SYSTEM.DEAD.LETTER.QUEUE';
  qm.mqsc('DEFINE CHANNEL(DEPOT.SHOP) CHLTYPE(RCVR)');
  sender.mqsc(`DEFINE QLOCAL(SHOP) USAGE(XMITQ)
    DEFINE QREMOTE(LATE) RNAME(LATE) RQMNAME(SHOP)
    DEFINE CHANNEL(DEPOT.SHOP) CHLTYPE(SDR) XMITQ(SHOP) CONNAME('${qm.conname}')
    START CHANNEL(DEPOT.SHOP)`);
  sender.putOrders('LATE', 3);
  waitUntil('the dead letters', () => orders(last).length === 3);
  await open(page, 'queues');
  await see(page, 'tr', last, 'Dead-letter', 'Dead letters');
  await show(last);
  await see(page, '[aria-label=Messages] tr', 'LATE', 'MQRC_UNKNOWN_OBJECT_NAME');
  qm.mqsc('DEFINE QLOCAL(LATE)');
  await press('Retry dead letters…');
  assert.match(await confirm(), /^3 messages delivered/);
  assert.deepEqual([orders(last), orders('LATE')], [[], [1, 2, 3]]);
});
