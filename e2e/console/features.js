// What an operator does in the console, against real queue managers.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, afterEach, test } from 'node:test';
import { launch, newPage, open, PASSWORD, see, submitLogin } from './browser.js';
import { Manager, startReplicated, waitUntil } from './manager.js';

const MARKUP = '<img id=injected src=x>&amp;';
const qm = new Manager('SHOP', '--qsg', 'QSG1'), home = `${qm.url}/console/`;
const browser = await launch(), page = await newPage(browser);
await submitLogin(page, `${qm.url}/ibmmq/console#flows`);

/** @type {string[]} */
const faults = [];
page.on('pageerror', error => faults.push(error.message));
page.on('console', message => /Content Security Policy|Trusted/.test(message.text()) && faults.push(message.text()));
page.on('request', request => request.url().startsWith(qm.url) || faults.push(`outside request: ${request.url()}`));
afterEach(() => assert.deepEqual(faults.splice(0), []));
after(() => browser.close());

/** @param {string} path @param {string} data @param {Record<string, string>} [extra] */
async function post(path, data, extra) {
  const headers = { 'ibm-mq-rest-csrf-token': 'x', 'Content-Type': 'text/plain', ...extra };
  const response = await page.request.post(qm.url + path, { data, headers });
  assert.ok(response.ok(), await response.text());
}

/** Presses Tab until an element has the focus. @param {string} selector */
async function tabTo(selector) {
  await page.locator(selector).first().waitFor();
  for (let presses = 0; !(await page.locator(`${selector}:focus`).count()); presses++) {
    assert.ok(presses < 30, `Tab does not reach ${selector}`);
    await page.keyboard.press('Tab');
  }
}

/** @param {string} text */
async function enter(text = '') {
  if (text) await page.keyboard.insertText(text);
  await page.keyboard.press('Enter');
}

test('a link survives the login', () => see(page, 'main', 'No message flows'));

test('the support file is downloaded', async () => {
  await page.keyboard.press('0');
  await page.getByRole('button', { name: 'Support file' }).click();
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Download' }).click();
  assert.match(execFileSync('tar', ['tzf', await (await download).path()]).toString(), /^contents.txt\n.*^cpu.pprof$/ms);
  await page.getByRole('button', { name: 'Close' }).click();
  await open(page, `${home}#flows`);
});

test('a dead letter is found and retried by keyboard', async () => {
  qm.mqsc('DEFINE QLOCAL(UNDELIVERED)\nALTER QMGR DEADQ(UNDELIVERED)\nDEFINE QLOCAL(PAYMENTS) PUT(DISABLED)');
  await post('/qmgrd/undeliverable?queue=PAYMENTS&reason=2051&format=MQSTR', 'pay 42');
  await page.keyboard.press('1');
  await see(page, 'tr', 'UNDELIVERED', 'Dead letters');
  await page.keyboard.press('/');
  await page.keyboard.insertText('undeliv');
  await see(page, '[role=status]', '1–1 of 1');
  await tabTo('td a');
  await enter();
  await tabTo('[aria-label=Messages] a');
  await enter();
  await see(page, 'section', 'MQDLH', '2051 MQRC_PUT_INHIBITED', 'PAYMENTS');
  await tabTo('button.primary');
  await enter();
  await see(page, '[role=alert]', 'MQRC_PUT_INHIBITED');
  qm.mqsc('ALTER QLOCAL(PAYMENTS) PUT(ENABLED)');
  await enter();
  await see(page, '[role=status]', 'was put to PAYMENTS');
  assert.equal(qm.qmgrd('browse', ['PAYMENTS']), 'pay 42\n');
  assert.match(qm.mqsc('DISPLAY QLOCAL(UNDELIVERED) CURDEPTH'), /CURDEPTH\(0\)/);
});

test('a refresh shows depth and rate and keeps the focus', async () => {
  qm.mqsc('DEFINE QLOCAL(ORDERS) MAXDEPTH(60)');
  await page.uncheck('text=Live'); // so that there are exactly two samples
  await open(page, 'queues?match=ORDERS');
  await tabTo('td a:text("ORDERS")');
  qm.putOrders('ORDERS', 60);
  await page.selectOption('main select >> nth=0', 'name');
  await see(page, 'section', 'Messages per second', /[1-9][\d.]* in/);
  await see(page, 'section', 'Depth', '60 queued');
  await see(page, 'tr:has(a:focus)', 'ORDERS', 'Full', 'No consumer');
  await page.check('text=Live');
});

test('the MQSC prompt runs and recalls commands', async () => {
  await page.keyboard.press('6');
  await see(page, 'textarea:focus');
  await enter('DEFINE QLOCAL(TYPED)');
  await see(page, '[role=log]', 'AMQ8006I');
  await page.keyboard.press('ArrowUp');
  await enter();
  await see(page, '[role=log] .bad', 'AMQ8150E');
  await page.keyboard.press('Escape');
  await page.keyboard.press('5');
  await see(page, 'h1:focus', 'Error log');
});

test('topics say what keeps them, and the suggested commands release them', async () => {
  qm.mqsc(`DEFINE QLOCAL(PRICES)
    DEFINE TOPIC(FRUIT) TOPICSTR('price/farmer''s')
    DEFINE SUB('watch') TOPICSTR('price/farmer''s/+') DEST(PRICES)`);
  qm.qmgrd('publish', ["price/farmer's", '--retain'], '1');
  qm.qmgrd('publish', ['price/old'], '1');
  await page.keyboard.press('2');
  await page.selectOption('[name=sort]', 'name');
  await see(page, 'tr', 'price', '2 topics below');
  await see(page, 'section', 'TPCOUNT', `${qm.mqsc('DISPLAY PUBSUB ALL').match(/TPCOUNT\((\d+)/)?.[1]} topics`);
  await page.keyboard.press('/');
  await enter('price');
  await see(page, 'tr', 'old', /removed in (2\d|30)m/);
  const reasons = ['topic object FRUIT', 'retained publication', "durable subscription 'watch' to 'price/farmer's/+'"];
  await see(page, 'tr', "farmer's", ...reasons);
  await tabTo('td a');
  await enter();
  await see(page, 'section', 'Why this topic is in use', `Kept by ${reasons.join(', ')}`);
  qm.mqsc('ALTER QMGR TREELIFE(0)');
  for (const label of ['Delete subscription', 'Clear 1 publication', 'Delete topic object']) {
    await page.click(`dd button:text-is("${label}")`);
    await page.click('dialog button.primary');
    await page.click('dialog button:text-is("Close")');
    await page.locator(`dd button:text-is("${label}")`).waitFor({ state: 'detached' });
  }
  await page.goBack();
  await see(page, 'tr', "farmer's", 'Nothing', 'TREELIFE is 0');
});

test('the overview shows resources, discards and certificates', async () => {
  qm.qmgrd('publish', ['unheard'], '1');
  await page.keyboard.press('0');
  await see(page, 'section', 'Memory', /\d MiB in use/, /Budget[\d.,]+ [MGT]iB/);
  await see(page, 'section', 'Disk', /\d [MGT]iB free/);
  await see(page, 'section', /Connections\d/, '127.0.0.1');
  await see(page, 'section', 'Discarded messages', /no_subscriber[1-9]/);
  await see(page, 'section', /Next expiry in \d+ days/, 'generated for HTTPS');
  await see(page, 'section', 'Not replicated');
});

test('the overview names a full queue, and its pages say who changed it', async () => {
  qm.mqsc('DEFINE QLOCAL(CRAMPED) MAXDEPTH(1)');
  await post('/ibmmq/rest/v2/admin/action/qmgr/SHOP/mqsc', `ALTER QLOCAL(CRAMPED) DESCR('${MARKUP}')`);
  qm.qmgrd('put', ['CRAMPED'], '1');
  await open(page, 'overview?full');
  await see(page, '[aria-label="Needs attention"] tr', 'Full', 'CRAMPED', 'no application has it open');
  await see(page, 'main', /qmgrd \d+\.\d+/, 'Messages per second');
  await post('/qmgrd/messages/delete?queue=CRAMPED', '{"all": true}', { 'ibm-mq-rest-csrf-token': 'console', 'Content-Type': 'application/json' });
  for (const address of ['queue?name=CRAMPED', 'object?kind=qlocal&name=CRAMPED']) {
    await open(page, address);
    await see(page, '[aria-label=Changes] tr', 'REST, 127.0.0.1', `DESCR() → DESCR(${MARKUP})`);
    await see(page, '[aria-label=Changes] tr', 'console, 127.0.0.1', '1 message discarded');
    assert.equal(await page.locator('#injected').count(), 0);
  }
});

test('the overview shows a problem once, although the status has it too', async t => {
  const connAuth = qm.mqsc('DISPLAY QMGR CONNAUTH').match(/CONNAUTH\((.*)\)/)?.[1];
  qm.mqsc('DEFINE AUTHINFO(PENDING) AUTHTYPE(IDPWOS) FAILDLAY(7)\nALTER QMGR CONNAUTH(PENDING)');
  t.after(() => qm.mqsc(`ALTER QMGR CONNAUTH('${connAuth}')`));
  await open(page, 'overview');
  await see(page, 'tr', 'Not in effect', 'a change of CONNAUTH');
  assert.equal(await page.locator('main .notice:has-text("a change of CONNAUTH")').count(), 0);
});

test('queues are sorted by rate', async () => {
  qm.mqsc('DEFINE QLOCAL(RATE.A)\nDEFINE QLOCAL(RATE.B)');
  qm.qmgrd('put', ['RATE.B'], '1');
  qm.qmgrd('get', ['RATE.B']);
  await open(page, 'queues?match=RATE.&sort=rate');
  await see(page, '[aria-label=Queues]', /RATE\.B.*RATE\.A/);
});

test('the cards of the overview repeat the findings, and judge nothing themselves', async t => {
  t.after(() => Promise.all(['overview', 'status'].map(name => page.unroute(`**/qmgrd/${name}`))));
  await page.route('**/qmgrd/status', route =>
    route.fulfill({ json: { status: 'Running', listeners: null, instances: [{ host: 'a', mode: 'Active' }] } }));
  for (const { used, problems } of [
    { used: 50, problems: ['Memory low', 'Disk nearly full', 'Expires soon', 'No standby'] },
    { used: 101, problems: ['Disk full', 'Not valid', 'Standby not ready'] },
    { used: 102, problems: [] },
  ]) {
    const findings = problems.map(problem => ({ kind: 'queue manager', name: 'SHOP', problem, cause: MARKUP }));
    await page.route('**/qmgrd/overview', route => route.fulfill({ json: { time: 0, started: 0, connections: 0, discards: [], findings,
      memory: { used, budget: 100 }, disk: { total: 100, free: 9, log: 0 }, certificates: [{ label: MARKUP, expires: 1000 }] } }));
    await open(page, `overview?${used}`);
    await see(page, 'main', `${used} bytes in use`, 'Multi-instance');
    await see(page, 'dt', MARKUP);
    for (const problem of problems) await see(page, 'tr', problem, MARKUP);
    assert.deepEqual(await page.locator('section .badge').allTextContents(), problems);
  }
});

/** @type {Manager | undefined} */
let hub;

test('the network picture shows channels, hierarchy, cluster and group', async () => {
  hub = new Manager('HUB');
  qm.connect(hub, 'SALES');
  hub.connect(qm, 'SALES');
  qm.mqsc(`ALTER QMGR PARENT(HUB)
    DEFINE QLOCAL(BANK) USAGE(XMITQ)
    DEFINE QREMOTE(TRANSFERS) RNAME(IN) RQMNAME(BANK)
    DEFINE CHANNEL(SHOP.BANK) CHLTYPE(SDR) XMITQ(BANK) CONNAME('${hub.conname}')
    START CHANNEL(SHOP.BANK)`);
  qm.putOrders('TRANSFERS', 3);
  await open(page, 'network');
  await see(page, '.network > g', 'Hierarchy parent: ACTIVE', 'Cluster SALES: full repository',
    'SHOP.HUB · RUNNING', 'HUB.SHOP · RUNNING', 'SALES.HUB · RUNNING');
  await see(page, '.network .local', 'Group QSG1: ACTIVE, leader');
  await see(page, '.network .bad', 'SHOP.BANK · RETRYING · 3 waiting');
  await page.click('tr:has-text("SHOP.BANK") a:text("Why?")');
  await see(page, '[aria-label="Error log"] tr', 'SHOP.BANK', /AMQ9\d+E/);
  await open(page, 'queue?name=BANK');
  await see(page, 'tr', '{"order":3}', 'IN at BANK');
  await open(page, 'queue?name=HUB');
  await see(page, '[aria-label=Applications] tr', 'input');
});

test('the whole network shows a fault beyond a partner, by keyboard and in the dark theme', async t => {
  t.after(() => page.emulateMedia({ colorScheme: 'light' }));
  await page.emulateMedia({ colorScheme: 'dark' });
  assert.ok(hub);
  await open(page, 'network');
  await see(page, '[aria-live]', 'as of');
  hub.mqsc(`DEFINE QLOCAL(DEPOT) USAGE(XMITQ)
    DEFINE QREMOTE(STOCK) RNAME(IN) RQMNAME(DEPOT)
    DEFINE CHANNEL(HUB.DEPOT) CHLTYPE(SDR) XMITQ(DEPOT) CONNAME('${hub.conname}')
    STOP CHANNEL(HUB.DEPOT)
    DEFINE SUB('${MARKUP}') TOPICSTR('unread') DESTCLAS(MANAGED) SUBSCOPE(QMGR)`);
  hub.putOrders('STOCK', 2);
  hub.qmgrd('publish', ['unread'], '1');
  // A busy machine needs a longer wait.
  await page.route('**/qmgrd/network', route => route.continue({ url: `${route.request().url()}?wait=30` }), { times: 1 });
  await tabTo('button:text-is("Ask again")');
  await enter();
  await see(page, '[aria-label="Queue managers"] tr', 'parent of SHOP', 'problem', 'DEPOT: HUB.DEPOT', '2 waiting, oldest');
  await see(page, '[aria-label="Problems of HUB"] .finding', 'No consumer', MARKUP);
  await see(page, '[aria-label="Problems of HUB"] .finding:has([aria-label=Effects] :text("queue DEPOT"))', 'Stopped', 'channel HUB.DEPOT');
  await see(page, '.whole-network .state-unknown', 'DEPOT', 'channel HUB.DEPOT is STOPPED');
  await see(page, '.whole-network .bad', 'STOPPED · 2');
  assert.equal(await page.locator('#injected').count(), 0);
});

test('a finding leads to its section of the manual, which can be searched', async () => {
  await page.locator('.finding', { hasText: 'channel HUB.DEPOT' }).getByText('Help').click();
  await see(page, 'article h3:focus', 'A channel does not run');
  await page.keyboard.press('/');
  await page.keyboard.insertText('2035');
  await see(page, 'section', 'MQRC_NOT_AUTHORIZED', 'grant the missing authority');
  await page.locator('[type=search]').fill(MARKUP);
  await see(page, '[role=status]', '0 sections');
  await page.locator('[type=search]').fill('fan out');
  await page.getByRole('link', { name: 'Aggregate replies: Fan out' }).click();
  await see(page, 'article h2:focus', 'Fan out');
  await page.waitForFunction(() => document.querySelector('article')?.querySelector('img')?.naturalWidth);
  await page.keyboard.press('?');
  await see(page, 'article h1', 'The qmgrd manual');
  await open(page, 'network');
});

test('a bookmark opens a page of the reference, or a page without the section', async () => {
  await open(page, 'manual?page=routes&section=replies-and-reports');
  await see(page, 'article h2:focus', 'Replies and reports');
  await open(page, 'manual?page=backup&section=unknown');
  await see(page, 'article h1', 'Backing up');
  await open(page, 'network');
});

test('an idle receiver is drawn with its last partner', async () => {
  hub?.mqsc('STOP CHANNEL(HUB.SHOP)');
  waitUntil('the channel to stop', () => /STOPPED/.test(hub?.mqsc('DISPLAY CHSTATUS(HUB.SHOP)') ?? ''));
  await page.reload();
  await see(page, '.network > g', 'Hierarchy parent', 'HUB.SHOP · INACTIVE');
  hub?.mqsc('START CHANNEL(HUB.SHOP)');
});

test('branches of the topic tree open by keyboard in the dark theme, and show their whole size', async t => {
  t.after(() => page.emulateMedia({ colorScheme: 'light' }));
  await page.emulateMedia({ colorScheme: 'dark' });
  qm.mqsc(Array.from({ length: 52 }, (_, i) => `DEFINE TOPIC(TOWN${i}) TOPICSTR('world/europe/uk/town${i}')`).join('\n'));
  await open(page, 'topics?topic=world&sort=name');
  await see(page, 'tr', 'europe', '53 topics below');
  for (const branch of ['world/europe', 'world/europe/uk']) {
    await tabTo(`[data-branch="${branch}"]`);
    await enter();
  }
  await see(page, 'tr', 'town0', 'topic object TOWN0');
  await see(page, 'td a', '2 more');
  await enter();
  await page.locator('td a:text-is("town0")').waitFor({ state: 'detached' });
});

test('a route through the cluster is not taken for a fault', async () => {
  qm.mqsc('DEFINE QREMOTE(VIA.GATEWAY) RNAME(IN) RQMNAME(GATEWAY)');
  await open(page, 'queues?match=via.');
  await see(page, '[aria-label="Other queues"] tr', 'IN at GATEWAY');
  assert.equal(await page.locator('[aria-label="Other queues"] .badge').count(), 0);
});

test('the network page and the overview list the instances of a replicated queue manager', async t => {
  const other = await newPage(browser);
  t.after(() => other.close());
  await submitLogin(other, `${await startReplicated('SAFE')}/console/#network`);
  for (const instance of ['alpha', 'beta', 'gamma']) await see(other, '[aria-label=Instances] tr', instance, '127.0.0.1', /ACTIVE|YES/);
  assert.deepEqual((await other.locator('[aria-label=Instances] td:nth-child(2)').allTextContents()).sort(), ['ACTIVE', 'REPLICA', 'REPLICA']);
  await open(other, 'overview');
  await see(other, 'section', /Active instance (alpha|beta|gamma)/, 'Active, in sync', 'Replica, in sync');
});

test('the history shows a message that has gone, as text', async () => {
  qm.mqsc(`DEFINE QLOCAL(PAST)\nDEFINE SUB(PAST) TOPICSTR('past${MARKUP}') DEST(PAST)`);
  qm.qmgrd('publish', [`past${MARKUP}`, '--persistent'], 'gone');
  qm.mqsc('DELETE SUB(PAST)');
  await open(page, 'queue?name=PAST');
  await page.locator('a[href^="#message?"]').click();
  await see(page, 'main', 'published on topic', 'put on PAST', MARKUP, 'The history covers');
  const [, id] = page.url().match(/messageId=(\w+)/) ?? [];
  qm.qmgrd('get', ['PAST']);
  await page.reload();
  await see(page, 'main', 'got from PAST');
  await open(page, 'queues');
  await page.getByRole('link', { name: 'Find a message' }).click();
  await page.getByRole('searchbox', { name: /Identifier/ }).fill(id);
  await page.keyboard.press('Enter');
  await see(page, 'main', 'put on PAST', 'got from PAST', MARKUP);
  await open(page, 'history?msgid=0102');
  await see(page, 'main', 'does not show that no such message was put', 'The history covers');
  await open(page, 'history?queue=PAST');
  await page.locator('[aria-label="Depth over time"] polyline').first().waitFor({ state: 'attached' });
});

test('a chart starts with the history of the queue manager', async () => {
  const opened = Date.now();
  const [reply] = await Promise.all([page.waitForResponse('**/qmgrd/queues/history*'), open(page, 'queue?name=BANK')]);
  /** @type {{depth: [number, number][]}} */
  const { depth } = await reply.json();
  assert.ok(depth[0][0] < opened);
  const line = await page.locator('[aria-label="Depth over time"] polyline').getAttribute('points');
  assert.ok(line && line.split(' ').length > depth.length, `${line} lacks some of ${depth}`);
});

test('messages of private and shared queues are paged', async () => {
  qm.mqsc(`DEFINE CFSTRUCT(APP) CFLEVEL(5) RECOVER(YES)
    DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP)
    DEFINE QLOCAL(PRIVATE)`);
  for (const queue of ['PRIVATE', 'SHARED']) {
    qm.putOrders(queue, 52);
    await open(page, `queue?name=${queue}`);
    await see(page, 'tr:last-child', '{"order":50}');
    await page.keyboard.press('n');
    await see(page, '[role=status]', '51–52');
    const links = await page.locator('[aria-label=Messages] a').evaluateAll(all => all.map(a => a.getAttribute('href') ?? ''));
    assert.equal(links.filter(href => /token=\w{32}/.test(href)).length, 2); // which tells apart messages with one MsgId
    await page.click('tr:first-child td a');
    await see(page, 'pre', '{"order":51}');
  }
  await open(page, 'network');
  await see(page, 'tr', 'SHARED', 'APP', '52');
});

test('deleting or clearing a shared queue keeps to the stated number', async () => {
  qm.mqsc('DEFINE QLOCAL(SHARED.BOUND) QSGDISP(SHARED) CFSTRUCT(APP)');
  qm.putOrders('SHARED.BOUND', 3);
  await open(page, 'queue?name=SHARED.BOUND');
  await page.click('button:text-is("Delete all 3…")');
  qm.putOrders('SHARED.BOUND', 1);
  await page.click('dialog button.primary');
  await see(page, 'dialog [role=status].good', '3 messages deleted');
  await page.keyboard.press('Escape');
  await page.click('button:text-is("Clear 1 message")');
  qm.putOrders('SHARED.BOUND', 1);
  await page.click('dialog button.primary');
  await see(page, 'dialog [role=alert]', 'messages to discard: 2, but the limit is 1');
  await page.keyboard.press('Escape');
  assert.equal(qm.qmgrd('browse', ['SHARED.BOUND']), '{"order":1}\n{"order":1}\n');
});

test('a dead letter on a shared queue is retried, and a selected message is moved', async () => {
  qm.mqsc('DEFINE QLOCAL(SHARED.DEAD) QSGDISP(SHARED) CFSTRUCT(APP)\nALTER QMGR DEADQ(SHARED.DEAD)\nDEFINE QLOCAL(RESCUED)');
  for (const data of ['one', 'two', 'three']) await post('/qmgrd/undeliverable?queue=RESCUED&reason=2051&format=MQSTR', data);
  await open(page, 'queue?name=SHARED.DEAD');
  await page.check('tr:has-text("three") input');
  await page.click('button:text-is("Move 1 checked…")');
  await page.fill('dialog input', 'SHARED');
  await enter();
  await see(page, 'dialog [role=status].good', '1 message moved');
  await open(page, 'mqsc');
  await see(page, 'h1', 'MQSC');
  await open(page, 'queue?name=SHARED.DEAD');
  await page.click('tr:has-text("two") a');
  await page.click('button:text-is("Retry 1 message")');
  await see(page, '[role=status]', 'was put to RESCUED');
  assert.equal(qm.qmgrd('browse', ['RESCUED']), 'two\n');
  assert.match(qm.qmgrd('browse', ['SHARED.DEAD']), /^DLH [^]*one\n$/);
  qm.mqsc('ALTER QMGR DEADQ(UNDELIVERED)');
});

test('queues are marked by their use', async () => {
  qm.mqsc(`DEFINE QLOCAL(USE.A) BOQNAME(USE.B)\nDEFINE QLOCAL(USE.B)\nDEFINE QLOCAL(USE.C) CLUSTER(SALES)
    DEFINE QLOCAL(USE.S) QSGDISP(SHARED) CFSTRUCT(APP)\nDEFINE QLOCAL(USE.X) USAGE(XMITQ)`);
  await open(page, 'queues?match=USE.*&sort=name');
  await see(page, 'tr', 'USE.X');
  assert.deepEqual(await page.locator('[aria-label=Queues] td:first-child').allTextContents(),
    ['USE.A', 'USE.BBackout', 'USE.CCluster', 'USE.SShared', 'USE.XTransmission']);
  await open(page, 'queue?name=USE.B');
  await see(page, 'p .badge', 'Backout');
});

test('a consumer on another member counts for a shared queue', async () => {
  const member = new Manager('TILL', '--qsg', 'QSG1', '--group-lease', '300');
  waitUntil('TILL to put to the shared queue', () => {
    try {
      member.putOrders('USE.S', 1);
      return true;
    } catch {
      return false; // it has not joined the group yet
    }
  });
  await open(page, 'queues?match=USE.S');
  await see(page, 'tr:has(td:last-child :text-is("0"))', 'USE.S', 'No consumer');
  const ended = member.startGetter('USE.S', '--correlid', '01'); // which leaves the message on the queue
  await see(page, 'tr:has(.depth)', 'USE.S', 'at least 1');
  assert.doesNotMatch(await page.innerText('[aria-label=Queues]'), /No consumer/);
  await open(page, 'queue?name=USE.S');
  await see(page, 'p', 'Shared', 'Open for input on 1 other member');
  member.mqsc('ALTER QLOCAL(USE.S) GET(DISABLED)');
  await ended;
  await see(page, '.notice', 'No consumer');
});

test('a flow is drawn with its counts', async () => {
  qm.mqscFile('../../examples/aggregation/booking.mqsc');
  qm.qmgrd('put', ['BOOKING.IN'], '<Booking><Id>1</Id></Booking>');
  await open(page, 'flows');
  await page.click('tr:has-text("RUNNING") a:text("FANOUT")');
  await see(page, 'tr:has(td:nth-child(3):text-is("1"))', 'MQINPUT');
  assert.ok(await page.locator('main img').evaluate(async img => img instanceof HTMLImageElement && (await img.decode(), img.naturalWidth > 300)));
});

test('an aggregation has a row with its late folders', async () => {
  await open(page, 'flows');
  await see(page, '[aria-label=Aggregations] tr', 'BOOKING', 'FANIN', 'Taxi (1)');
});

test('the drawing of a flow follows the theme', async () => {
  for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
    await page.emulateMedia({ colorScheme });
    await open(page, 'flow?name=FANIN');
    const source = await page.locator(`main img[src*="theme=${colorScheme}"]`).evaluate(img => /** @type {HTMLImageElement} */ (img).src);
    assert.equal((await (await page.request.get(source)).text()).includes('fill="#fff"'), colorScheme === 'light');
  }
});

test('an HTTPREQ node shows its calls, and why the last has failed', async () => {
  qm.mqsc(`DEFINE FLOW(POLL)
    DEFINE FNODE(TICK) FLOW(POLL) NTYPE(TIMER) INTERVAL(3600)
    DEFINE FNODE(CALL) FLOW(POLL) NTYPE(HTTPREQ) URL('${qm.url}/flows/none') METHOD(GET) CREDS('absent')
    DEFINE FWIRE(POLL) FROM(TICK) TO(CALL)
    START FLOW(POLL)`);
  await open(page, 'flow?name=POLL');
  await see(page, '[aria-label=Nodes] tr:has(td:nth-child(7):text-is("1"))', 'HTTPREQ', 'CREDS(absent)');
  await open(page, 'flows');
  await see(page, '[aria-label=Flows] tr:has(a:text-is("POLL"))', 'calls fail', 'CREDS(absent)');
  qm.mqsc('STOP FLOW(POLL)\nDELETE FLOW(POLL)');
});

test('markup stays text', async () => {
  /** @param {string} selector */
  const literal = async selector => {
    await see(page, selector, MARKUP);
    assert.equal(await page.locator('#injected').count(), 0);
  };
  qm.mqsc(`DEFINE QLOCAL(MARKUP) DESCR('${MARKUP}')\nDEFINE SUB('${MARKUP}') TOPICSTR('${MARKUP}') DEST(MARKUP)`);
  await post('/ibmmq/rest/v3/messaging/qmgr/SHOP/queue/MARKUP/message', MARKUP, { 'ibm-mq-usr': `note;"${MARKUP}";string` });
  await open(page, 'queues?match=MARKUP');
  await literal('td');
  await page.click('td a');
  await literal('td code');
  await page.click('td a');
  await literal('pre');
  await literal('section:has-text("MQRFH2") dd');
  await open(page, 'topics');
  await literal('td a');
  await page.click('td a:has-text("injected")');
  await page.click('dd button');
  await literal('dialog pre');
  await open(page, `topics?topic=${encodeURIComponent(`x${MARKUP}`)}`);
  await literal('section:has-text("Nothing keeps") p');
  await page.request.post(`${qm.url}/ibmmq/rest/v2/admin/action/qmgr/SHOP/mqsc`, { headers: { 'ibm-mq-rest-csrf-token': 'x' },
    data: { type: 'runCommand', parameters: { command: `DELETE SUB('${MARKUP}')` } } }); // which is logged
  await open(page, 'log');
  await literal('td');
  await open(page, 'mqsc');
  await see(page, 'textarea:focus');
  await enter('DISPLAY QLOCAL(MARKUP) DESCR');
  await literal('[role=log]');
});

test('no command is suggested for a topic string with a line break', async () => {
  const topic = 'x\nDELETE QLOCAL(ORDERS)\n';
  qm.qmgrd('publish', [topic, '--retain'], '1');
  await open(page, `topics?topic=${encodeURIComponent(topic)}`);
  await see(page, 'dd', 'Never expires');
  assert.equal(await page.locator('dd button').count(), 0);
});

test('the page reports a lost connection and recovers', async () => {
  await page.route('**/qmgrd/queues*', route => route.abort());
  await open(page, 'queues');
  await see(page, '[role=alert]', 'does not respond');
  await page.unroute('**/qmgrd/queues*');
  await see(page, 'main:has([role=alert]:empty) table');
});

test('the browser enforces CSP, and another origin cannot use the login', async t => {
  const server = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end(`<iframe src="${home}"></iframe>
    <form method=post enctype=text/plain action="${qm.url}/ibmmq/rest/v2/admin/action/qmgr/SHOP/mqsc">
    <button name="DEFINE QLOCAL(FORGED) DESCR('" value="')">Send</button></form>`)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const other = `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}/`;
  const tab = await page.context().newPage();
  t.after(() => tab.close().finally(() => server.close().closeAllConnections()));

  await tab.goto(home);
  await see(tab, 'h1', 'Queues');
  await assert.rejects(tab.evaluate(() => (document.body.innerHTML = '<b>')), /TrustedHTML/);
  const violation = tab.waitForEvent('console', message => message.text().includes('connect-src'));
  await assert.rejects(tab.evaluate(url => fetch(url, { mode: 'no-cors' }), other));
  await violation;
  const withoutHeader = () => fetch('../qmgrd/message/retry', { method: 'POST' }).then(response => response.text());
  assert.match(await tab.evaluate(withoutHeader), /MQWB0100E/);

  // The frame's URL can still be empty after the load, so wait for the browser to report that it has refused the frame.
  const refused = Promise.any([
    tab.waitForEvent('requestfailed', request => request.url() === home && request.failure()?.errorText === 'net::ERR_BLOCKED_BY_RESPONSE'),
    tab.waitForEvent('console', message => message.text().includes('frame-ancestors')),
  ]);
  await Promise.all([refused, tab.goto(other)]);
  await tab.click('button');
  await see(tab, 'body', 'MQWB9122E');
  assert.doesNotMatch(qm.mqsc('DISPLAY QLOCAL(*)'), /FORGED/);
});

test('a monitoring user sees depths but no messages', async () => {
  qm.qmgrd('user add', ['watcher'], PASSWORD);
  qm.mqsc(`REFRESH SECURITY\nDEFINE QLOCAL(SECRET)\nSET AUTHREC OBJTYPE(QMGR) PRINCIPAL('watcher') AUTHADD(CONNECT,DSP)
    SET AUTHREC OBJTYPE(QUEUE) PROFILE(SECRET) PRINCIPAL('watcher') AUTHADD(DSP)`);
  qm.putOrders('SECRET', 1);
  await page.click('text=Log out');
  await see(page, 'button', 'Log in');
  await submitLogin(page, home, 'watcher', 'wrong');
  await see(page, '[role=alert]', 'password is wrong');
  await submitLogin(page, home, 'watcher');
  await page.click('a:text("SECRET")');
  await see(page, 'main', 'Depth 1 of', 'you need BROWSE authority', 'The charts of depth and rates need BROWSE authority');
  assert.equal(await page.locator('[aria-label="Depth over time"]').count(), 0);
  assert.doesNotMatch(await page.innerText('body'), /MQWB/);
  assert.doesNotMatch(await page.innerText('main'), /order/);
  await page.keyboard.press('3');
  await see(page, '.notice', 'The picture is incomplete');
  await page.keyboard.press('0');
  await see(page, 'section', 'Memory', 'in use');
  await see(page, 'main', 'The charts begin when you open this page');
});

test('an expired login returns to the login page', async () => {
  await page.context().clearCookies();
  await page.keyboard.press('2');
  await see(page, 'button', 'Log in');
});
