// The console says only what it knows: in stories, in dialogs, and on pages whose subject has changed.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, afterEach, test } from 'node:test';
import { launch, newPage, open, see, submitLogin } from './browser.js';
import { env, Manager, waitUntil } from './manager.js';

const qm = new Manager('SHOP', '--qsg', 'QSG1'), browser = await launch(), page = await newPage(browser);
qm.mqsc('DEFINE QLOCAL(DEAD)\nALTER QMGR DEADQ(DEAD)\nDEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)');
await submitLogin(page, `${qm.url}/console/#mqsc`);
await see(page, 'h1', 'MQSC');
/** @type {string[]} */
const faults = [];
page.on('pageerror', error => faults.push(error.message));
afterEach(async () => {
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.keyboard.press('Escape');
  assert.deepEqual(faults.splice(0), []);
});
after(() => browser.close());

const headers = { 'ibm-mq-rest-csrf-token': 'x', 'content-type': 'text/plain' };

/** @param {string} label */
const press = label => page.click(`main button:text-is("${label}")`);

/** @param {string} view */
async function visit(view) {
  await open(page, 'mqsc');
  await see(page, 'h1', 'MQSC');
  await open(page, view);
}

/** @param {string | RegExp} outcome */
async function confirm(outcome, role = '[role=status]') {
  await page.click('dialog button.primary');
  await see(page, `dialog ${role}`, outcome);
}

/** Puts a persistent message, and returns its MsgId. @param {string} queue */
const put = (queue, data = 'order') => qm.qmgrd('put', [queue, '--persistent', '--json'], data).match(/[0-9a-f]{48}/i)?.[0] ?? '';

/** Opens the page of a new dead letter for a new queue. @param {string} queue */
async function openDeadLetter(queue) {
  qm.mqsc(`DEFINE QLOCAL(${queue})`);
  await page.request.post(`${qm.url}/qmgrd/undeliverable?queue=${queue}&reason=2085&format=MQSTR`, { data: 'pay 42', headers });
  await visit('queue?name=DEAD');
  await page.click(`[aria-label=Messages] tr:has-text("${queue}") a`);
  await see(page, 'main', 'On DEAD', `Not delivered to ${queue}`);
}

/** @param {string} kind @param {string} name */
async function askToDelete(kind, name) {
  await visit(`object?kind=${kind}&name=${name}`);
  await press('Delete');
}

test('Search with an unchanged value loads the story again', async () => {
  qm.mqsc('DEFINE QLOCAL(AGAIN)');
  await visit(`history?msgid=${put('AGAIN')}`);
  await see(page, 'tr', 'put on AGAIN');
  qm.qmgrd('get', ['AGAIN']);
  await press('Search');
  await see(page, 'tr', 'got from AGAIN');
});

test('after a retry, the page no longer places the message on the dead-letter queue', async () => {
  await openDeadLetter('RETRIED');
  await press('Retry 1 message');
  await see(page, '[aria-label=History] tr', 'put on RETRIED');
  assert.doesNotMatch(await page.innerText('main'), /On DEAD|Download the data/);
});

test('a long story has its first event, and pages through the others', async () => {
  qm.mqsc('DEFINE QLOCAL(PING)\nDEFINE QLOCAL(PONG)');
  const id = put('PING');
  qm.mqsc('MOVE QLOCAL(PING) TOQLOCAL(PONG)\nMOVE QLOCAL(PONG) TOQLOCAL(PING)\n'.repeat(110));
  await visit(`history?msgid=${id}`);
  await see(page, '[aria-label=History] tbody tr:first-child', 'put on PING by qmgrd');
  for (const rows of [402, 441]) {
    await press('Show earlier events');
    await page.locator(`[aria-label=History] tbody tr:nth-child(${rows}):last-child`).waitFor();
  }
  assert.equal(await page.locator('tr:has-text("put on PING by qmgrd")').count(), 1);
  assert.equal(await page.isVisible('text=Show earlier events'), false);
});

test('on a transmission queue, the MsgId that the put returned finds the message', async () => {
  qm.mqsc('DEFINE QLOCAL(FAR) USAGE(XMITQ)\nDEFINE QREMOTE(REMOTE) RNAME(IN) RQMNAME(FAR)');
  const ids = ['first', 'second', 'third'].map(data => put('REMOTE', data));
  await visit(`queue?name=FAR&by=messageId&find=${ids[1]}`);
  await see(page, '[aria-label=Messages] tbody tr:only-child', 'second');
  await page.click('[aria-label=Messages] a');
  await see(page, '[aria-label=History] tr', 'put on FAR');
  const outer = page.url().match(/messageId=(\w+)/)?.[1];
  await visit(`queue?name=FAR&by=messageId&find=${outer}`);
  await see(page, '[aria-label=Messages] tbody tr:only-child', 'second');
});

test('a grant says that its profile matches no object, and that its user is unknown', async () => {
  await visit('authorities');
  await press('Grant…');
  await page.selectOption('dialog [aria-label="Kind of object"]', 'TOPIC');
  await page.selectOption('dialog select[aria-label="Group or user"]', 'PRINCIPAL');
  await page.fill('[aria-label="Name of the group or user"]', 'bob');
  await page.check('dialog [value=PUB]');
  for (const profile of ['news', 'news/#', 'news*']) {
    await page.fill('[aria-label="Object name or profile"]', profile);
    await see(page, '[aria-label=Consequences] p', `No topic object on SHOP matches the profile ${profile}.`, "no account or group for 'bob'");
    assert.doesNotMatch(await page.innerText('dialog'), /on topic news/);
  }
});

test('deleting a system queue says what stops working', async () => {
  await askToDelete('qlocal', 'SYSTEM.RETAINED.PUB.QUEUE');
  await see(page, '[aria-label=Consequences] p', 'retaining a publication fails with 2479');
});

test('deleting a subscription with DEST, a shared queue or the base topic says what is true of it', async () => {
  qm.mqsc("DEFINE QLOCAL(FEED)\nDEFINE SUB(READER) TOPICSTR('feed') DEST(FEED)\nDEFINE QLOCAL(COMMON) QSGDISP(SHARED) CFSTRUCT(APP)");
  await askToDelete('sub', 'READER');
  await see(page, 'dialog', 'Its destination queue and the messages on it stay');
  assert.doesNotMatch(await page.innerText('dialog'), /managed/);
  await askToDelete('qlocal', 'COMMON');
  await see(page, '[aria-label=Consequences] p', 'deleted for every member');
  await askToDelete('topic', 'SYSTEM.BASE.TOPIC');
  await see(page, '[aria-label=Consequences] p', 'The root of the topic tree takes its attributes from the built-in defaults');
});

test('a move that is continued to another queue says how many each has got', async () => {
  qm.mqsc('DEFINE QLOCAL(SOURCE)\nDEFINE QLOCAL(SMALL) MAXDEPTH(3)\nDEFINE QLOCAL(LARGE)');
  qm.putOrders('SOURCE', 8);
  await visit('queue?name=SOURCE');
  await press('Move all 8…');
  await page.fill('dialog input', 'SMALL');
  await confirm('MQRC_Q_FULL', '[role=alert]');
  await page.fill('dialog input', 'LARGE');
  await confirm('8 messages moved (3 to SMALL, 5 to LARGE)');
});

test('Double MAXDEPTH does not lower a limit that was raised while its dialog was open', async () => {
  qm.mqsc('DEFINE QLOCAL(TIGHT) MAXDEPTH(2)');
  qm.putOrders('TIGHT', 2);
  await visit('queue?name=TIGHT');
  await press('Double MAXDEPTH');
  qm.mqsc('ALTER QLOCAL(TIGHT) MAXDEPTH(100)');
  await confirm('the limit has changed', '[role=alert]');
  assert.match(qm.mqsc('DISPLAY QLOCAL(TIGHT) MAXDEPTH'), /MAXDEPTH\(100\)/);
});

test('the download of a dead letter is the data that is shown', async () => {
  await openDeadLetter('SAVED');
  const [file] = await Promise.all([page.waitForEvent('download'), page.click('text=Download the data')]);
  assert.equal(readFileSync(await file.path(), 'utf8'), 'pay 42');
});

test('an empty property is shown', async () => {
  qm.mqsc('DEFINE QLOCAL(NOTED)');
  qm.qmgrd('put', ['NOTED', '--property', 'remark='], 'x');
  await visit('queue?name=NOTED');
  await page.click('[aria-label=Messages] a');
  await see(page, 'section', 'Properties', /remark\(empty\)/);
});

test('the page of a deleted queue drops its messages', async () => {
  qm.mqsc('DEFINE QLOCAL(DOOMED)');
  qm.putOrders('DOOMED', 1);
  await visit('queue?name=DOOMED');
  await see(page, '[aria-label=Messages] tr', 'order');
  await see(page, 'p', 'Depth 1');
  qm.mqsc('DELETE QLOCAL(DOOMED) PURGE');
  await see(page, '.notice', 'There is no local queue DOOMED');
  await page.locator('[aria-label=Messages]').waitFor({ state: 'detached' });
});

test('a message that an application holds is not said to have gone', async t => {
  qm.mqsc('DEFINE QLOCAL(HELD)');
  put('HELD', 'x'.repeat(1 << 20)); // more than a pipe takes, so the consumer cannot commit
  await visit('queue?name=HELD');
  await see(page, '[aria-label=Messages] tr', 'xxx');
  const consumer = spawn('qmgrd', ['get', qm.name, 'HELD', '--count', '1'], { env, stdio: ['ignore', 'pipe', 'ignore'] });
  t.after(async () => {
    consumer.kill('SIGKILL');
    await once(consumer, 'exit');
    consumer.stdout.destroy();
  });
  waitUntil('the get', () => !/UNCOM\(NO\)/.test(qm.mqsc('DISPLAY QSTATUS(HELD) UNCOM')));
  await page.click('[aria-label=Messages] a');
  await see(page, '[role=alert]', 'still on the queue');
});

test('if the reply to a retry is lost, the page does not say that the message was not delivered', async () => {
  await openDeadLetter('DOUBT');
  await page.route('**/qmgrd/message/retry?*', route => route.fetch().then(() => route.abort()), { times: 1 });
  await press('Retry 1 message');
  await see(page, '[role=status]', 'may have been put to DOUBT');
  await see(page, '[aria-label=History] tr', 'put on DOUBT');
  assert.doesNotMatch(await page.innerText('main'), /Not delivered|On DEAD/);
  await press('Retry 1 message');
  await see(page, '[role=status]', 'did not find the message');
  assert.equal(qm.qmgrd('browse', ['DOUBT']), 'pay 42\n');
});

test('a finding about a stopped channel has Start beside it', async () => {
  qm.mqsc('DEFINE CHANNEL(HUB.SHOP) CHLTYPE(RCVR)\nDEFINE QLOCAL(HUB) USAGE(XMITQ)');
  qm.mqsc(`DEFINE CHANNEL(SHOP.HUB) CHLTYPE(SDR) XMITQ(HUB) CONNAME('${qm.conname}')\nSTOP CHANNEL(SHOP.HUB)`);
  await visit('overview');
  await see(page, '[aria-label="Needs attention"] tr:has(button:text-is("Start channel"))', 'SHOP.HUB');
  await visit('network');
  await page.click('[aria-label="Problems of SHOP"] .finding:has-text("SHOP.HUB") button:text-is("Start channel")');
  await see(page, 'dialog', "START CHANNEL('SHOP.HUB')");
});

test('nothing is waiting in an idle queue-sharing group', async () => {
  const member = new Manager('TILL', '--qsg', 'QSG1', '--group-lease', '300');
  qm.mqsc('DEFINE QLOCAL(SYSTEM.QSG.TRANSMIT.QUEUE) QSGDISP(SHARED) CFSTRUCT(APP) USAGE(XMITQ)\nALTER QMGR IGQ(ENABLED)');
  member.mqsc('ALTER QMGR IGQ(ENABLED)');
  waitUntil('TILL to join', () => /TILL[^]*?STATUS\(ACTIVE\)/.test(qm.mqsc('DISPLAY GROUP')));
  await page.route('**/qmgrd/network', route => route.continue({ url: `${route.request().url()}?wait=30` })); // for a busy machine
  for (let round = 0; round < 4; round++) {
    await visit('network');
    await see(page, '[aria-label="Queue managers"] div', 'SHOP: intra-group queuing');
    const links = await page.locator('[aria-label="Queue managers"] td div:has-text("intra-group")').allTextContents();
    assert.doesNotMatch(links.join(), /waiting/);
  }
});
