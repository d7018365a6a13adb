// What an administrator changes in the console, and a read-only user cannot.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, test } from 'node:test';
import { launch, newPage, open, PASSWORD, see, submitLogin } from './browser.js';
import { freePorts, Manager, waitUntil } from './manager.js';

/** @import { Page } from 'playwright-core' */

const AWKWARD = "it's ') <img id=injected src=x>";
const qm = new Manager('SHOP'), browser = await launch();
qm.qmgrd('user add', ['watcher'], PASSWORD);
qm.mqsc(`REFRESH SECURITY
  SET AUTHREC OBJTYPE(QMGR) PRINCIPAL('watcher') AUTHADD(CONNECT,DSP,INQ)
  SET AUTHREC OBJTYPE(QUEUE) PROFILE('**') PRINCIPAL('watcher') AUTHADD(DSP,BROWSE)
  ${['CHANNEL', 'CLNTCONN', 'TOPIC', 'LISTENER', 'SERVICE', 'PROCESS', 'NAMELIST', 'AUTHINFO'].map(type => `SET AUTHREC OBJTYPE(${type}) PROFILE('**') PRINCIPAL('watcher') AUTHADD(DSP)`).join('\n')}`);
const admin = await newPage(browser), watcher = await newPage(browser);
/** @type {string[]} */
const faults = [];
for (const [page, user] of /** @type {const} */ ([[admin, 'admin'], [watcher, 'watcher']])) {
  await submitLogin(page, `${qm.url}/console/#mqsc`, user);
  await see(page, 'h1', 'MQSC');
  page.on('pageerror', error => faults.push(error.message));
}
afterEach(async () => {
  assert.equal(await admin.locator('#injected').count(), 0);
  assert.deepEqual(faults.splice(0), []);
});
after(() => browser.close());

/** Opens a page afresh. @param {Page} page @param {string} view */
async function visit(page, view) {
  await open(page, 'mqsc');
  await see(page, 'h1', 'MQSC');
  await open(page, view);
}

/** @param {Page} page @param {string} outcome A selector. @param {string | RegExp} text */
async function confirm(page, outcome, text) {
  await page.click('dialog button.primary');
  await see(page, `dialog ${outcome}`, text);
  await page.keyboard.press('Escape');
  await page.locator('dialog').waitFor({ state: 'detached' });
}

/**
 * Does something as the read-only user, whom the server must refuse, and then as the administrator.
 * @param {string} view @param {(page: Page) => Promise<unknown>} prepare Opens the dialog.
 * @param {string} shown What the dialog says beforehand. @param {string | RegExp} result
 */
async function act(view, prepare, shown, result) {
  for (const page of [watcher, admin]) {
    await visit(page, view);
    await prepare(page);
    await see(page, 'dialog', shown);
    if (page === admin) await confirm(page, '[role=status].good', result);
    else await confirm(page, '[role=alert]', /NOT_AUTHORIZED|not an administrator/);
  }
  await open(watcher, 'mqsc');
}

/** @param {string} label @returns {(page: Page) => Promise<void>} */
const press = (label, within = 'main') => page => page.click(`${within} button:text-is("${label}")`);

/** @param {Page} page @param {string} path @param {string | object} [data] */
const post = (page, path, data) => page.request.post(qm.url + path, { data, headers: { 'ibm-mq-rest-csrf-token': 'x' } });

/** @param {string} queue */
const bodies = queue => qm.qmgrd('browse', [queue]).split('\n').filter(Boolean);

/** Opens the group of a form's field, if it is closed. @param {Page} page @param {string} name */
async function reveal(page, name) {
  const field = page.locator(`[name=${name}]`);
  await field.waitFor({ state: 'attached' });
  if (!(await field.isVisible())) await page.click(`details:has([name=${name}]) summary`);
  return field;
}

test('a form shows the usual attributes first, and finds the others in their groups', async () => {
  const shown = () => admin.locator('label strong:visible').allTextContents(), usual = ['DESCR', 'MAXDEPTH', 'MAXMSGL', 'DEFPSIST', 'USAGE'];
  await visit(admin, 'object?kind=qlocal');
  await see(admin, 'summary', 'Triggering', 'INITQ');
  assert.deepEqual(await shown(), usual);
  /** @type {{name: string, define: boolean}[]} */
  const all = await (await admin.request.get(`${qm.url}/qmgrd/attributes?kind=QLOCAL`)).json();
  assert.deepEqual((await admin.locator('label strong').allTextContents()).sort(), all.filter(a => a.define).map(a => a.name).sort());
  await admin.fill('main [type=search]', 'bothresh');
  await admin.fill('[name=BOTHRESH]', '3');
  assert.equal(await admin.locator('summary:visible').count(), 1);
  await admin.fill('main [type=search]', '');
  await see(admin, 'summary', 'Triggering');
  assert.deepEqual(await shown(), [...usual, 'BOQNAME', 'BOTHRESH']); // a group with a change stays open
  await admin.click('details[open] summary');
  await admin.fill('[aria-label=Name]', 'GROUPED');
  await admin.click('button.primary');
  await see(admin, 'dialog', "DEFINE QLOCAL('GROUPED') BOTHRESH(3)");
});

test('a queue is created, altered, filled, cleared and deleted', async () => {
  await act('object?kind=qlocal', async page => {
    await page.fill('[aria-label=Name]', 'new.queue');
    await page.fill('[name=DESCR]', AWKWARD);
    await (await reveal(page, 'SHARE')).selectOption('NO');
    await page.click('button.primary');
  }, "DEFINE QLOCAL('new.queue') DESCR('it''s '') <img id=injected src=x>') NOSHARE", 'AMQ8006I');
  await see(admin, 'tr', 'new.queue', AWKWARD);
  const form = 'object?kind=qlocal&name=new.queue';
  await act(form, async page => {
    await reveal(page, 'NPMCLASS');
    await see(page, 'label', 'NPMCLASS', 'survive a clean shutdown');
    await page.fill('[name=MAXDEPTH]', '7');
    await page.click('button.primary');
  }, "ALTER QLOCAL('new.queue') MAXDEPTH(7)", 'AMQ8008I');
  assert.match(qm.mqsc("DISPLAY QLOCAL('new.queue') MAXDEPTH SHARE"), /MAXDEPTH\(7\)[^]*NOSHARE/);
  await act('queue?name=new.queue', async page => {
    await press('Put message')(page);
    await page.fill('[aria-label="Message text"]', 'grüße');
    await page.fill('[aria-label=Properties]', 'region=north & south\n\ncount:int=3\n');
  }, 'Put a message to new.queue', 'was put');
  assert.match(qm.qmgrd('browse', ['new.queue', '--json']), /"count":3,.*"region":"north & south"/);
  await see(admin, '[aria-label=Messages] td', 'grüße');
  for (const view of ['queue?name=new.queue', form]) {
    await act(view, press('Clear 1 message'), 'All messages on the queue are deleted', 'AMQ8022I');
    if (view !== form) qm.putOrders('new.queue', 1);
  }
  await act(form, press('Delete'), "DELETE QLOCAL('new.queue')", 'AMQ8007I');
  await see(admin, 'h1', 'Local queues');
});

test('explain shows the decisions as text', async () => {
  qm.mqsc("DEFINE SUB('<b>picky</b>') TOPICSTR('explained') DESTCLAS(MANAGED) SELECTOR('region = ''<i>north</i>''')");
  await visit(admin, 'topics?topic=explained');
  await press('Explain')(admin);
  await admin.click('dialog button.primary');
  await see(admin, 'dialog td', "subscription '<b>picky</b>'");
  await admin.fill('[aria-label=Properties]', 'region=<i>north</i>');
  await admin.click('dialog button.primary');
  await see(admin, 'dialog td', 'the put would succeed');
  await see(admin, 'dialog td', "for subscription '<b>picky</b>'");
  await admin.keyboard.press('Escape');
  qm.mqsc("DELETE SUB('<b>picky</b>')");
});

test('on a phone, a long name leaves the depth and the warnings in view', async () => {
  qm.mqsc("DEFINE SUB(ABANDONED) TOPICSTR('abandoned') DESTCLAS(MANAGED)");
  qm.qmgrd('publish', ['abandoned'], 'unread');
  await admin.setViewportSize({ width: 360, height: 740 });
  await visit(admin, 'queues?match=MANAGED.DURABLE&system=yes');
  await see(admin, 'tr', 'SYSTEM.MANAGED.DURABLE');
  for (const shown of ['td .badge', 'td .depth']) {
    const box = await admin.locator(shown).first().boundingBox();
    assert.ok(box && box.x + box.width <= 360 - 12, `${shown} is at ${JSON.stringify(box)}`);
  }
  await admin.setViewportSize({ width: 1280, height: 800 });
  qm.mqsc('DELETE SUB(ABANDONED)');
});

test('every kind of object is created, altered and deleted', async () => {
  /** @type {[string, Record<string, string>][]} */
  const kinds = [['qalias', { TARGET: 'X' }], ['qremote', { RNAME: 'X', RQMNAME: 'Y' }], ['qmodel', {}], ['topic', { TOPICSTR: AWKWARD }],
    ['sub', { TOPICSTR: AWKWARD, DEST: 'SYSTEM.DEFAULT.LOCAL.QUEUE' }], ['channel&type=SDR', { XMITQ: 'X', CONNAME: '127.0.0.1(1)' }],
    ['listener', { PORT: '1' }], ['service', {}], ['process', {}], ['namelist', { NAMES: 'A, b' }],
    ['authinfo&type=IDPWLDAP', { CONNAME: '127.0.0.1(1)', SHORTUSR: 'uid', LDAPPWD: 'secret' }]];
  for (const [kind, values] of kinds) {
    const [keyword] = kind.split('&'), text = keyword === 'sub' ? 'USERDATA' : 'DESCR', form = `object?kind=${keyword}&name=${keyword}`;
    await act(`object?kind=${kind}`, async page => {
      await page.fill('[aria-label=Name]', keyword);
      for (const [name, value] of Object.entries(values)) await page.fill(`[name=${name}]`, value);
      await page.click('button.primary');
      assert.doesNotMatch(await page.innerText('dialog'), /secret/);
    }, 'DEFINE', /AMQ\d+I/);
    await see(admin, 'td a', keyword);
    await act(form, async page => {
      await (await reveal(page, text)).fill(AWKWARD);
      await page.click('button.primary');
    }, 'ALTER', /AMQ\d+I/);
    const stored = qm.mqsc(`DISPLAY ${keyword}('${keyword}') ALL`);
    assert.ok(stored.includes(`${text}(${AWKWARD})`), stored);
    if (keyword === 'namelist') assert.match(stored, /NAMCOUNT\(2\)/);
    await act(form, press('Delete'), 'DELETE', /AMQ\d+I/);
  }
  await act('object?kind=qmgr&name=SHOP', async page => {
    await (await reveal(page, 'TREELIFE')).fill('60');
    await page.click('button.primary');
  }, 'ALTER QMGR TREELIFE(60)', 'AMQ8005I');
});

test('a client connection is not taken for the server connection of the same name', async () => {
  const define = () => qm.mqsc(`DEFINE CHANNEL(PAIR) CHLTYPE(SVRCONN) REPLACE\nDEFINE CHANNEL(PAIR) CHLTYPE(CLNTCONN) CONNAME('127.0.0.1(1)') REPLACE`);
  for (const [type, other] of [['CLNTCONN', 'SVRCONN'], ['SVRCONN', 'CLNTCONN']]) {
    define();
    /** @param {Page} page */
    const choose = page => page.click(`tr:has-text("${type}") a:text-is("PAIR")`);
    await act('objects?kind=channel', async page => {
      await choose(page);
      await page.fill('[name=DESCR]', 'chosen');
      await page.click('button.primary');
    }, `CHLTYPE(${type})`, /AMQ\d+I/);
    await act('objects?kind=channel', page => choose(page).then(() => press('Delete')(page)), "DELETE CHANNEL('PAIR')", 'AMQ8015I');
    assert.deepEqual(qm.mqsc('DISPLAY CHANNEL(PAIR) DESCR').match(/CHLTYPE\(\w+\)|chosen/g), [`CHLTYPE(${other})`]);
  }
});

test('a line break in a description or a name starts no second command', async () => {
  const text = "x')\nDELETE QLOCAL(BROKEN)\n";
  qm.mqsc('DEFINE QLOCAL(BROKEN)');
  await visit(admin, 'object?kind=qlocal&name=BROKEN');
  await admin.focus('[name=DESCR]');
  await admin.keyboard.insertText(text); // as if pasted
  await admin.click('button.primary');
  await confirm(admin, '[role=status].good', 'AMQ8008I');
  await visit(admin, 'queues?match=BROKEN');
  await see(admin, 'tr small', "x') DELETE QLOCAL(BROKEN)");

  qm.qmgrd('publish', ['broken', '--retain'], '1'); // only an application can choose such a name
  qm.qmgrd('subscribe', ['broken', '--durable', '--name', text, '--count', '1']);
  await visit(admin, 'topics?topic=broken');
  await see(admin, 'dd', 'durable, not open');
  assert.equal(await admin.locator('button:text-is("Delete subscription")').count(), 0);
  await act('objects?kind=sub', async page => {
    await page.click('td a:has-text("DELETE QLOCAL")');
    await press('Delete')(page);
  }, 'DELETE SUB SUBID(', 'AMQ8097I');
  assert.match(qm.mqsc('DISPLAY QLOCAL(BROKEN)'), /QUEUE\(BROKEN\)/);
});

test('the prompt runs a command', async () => {
  for (const [page, reply] of /** @type {const} */ ([[watcher, 'AMQ8135E'], [admin, 'AMQ8006I']])) {
    await visit(page, 'mqsc');
    await page.fill('textarea', 'DEFINE QLOCAL(TYPED)');
    await page.keyboard.press('Enter');
    await see(page, '[role=log]', reply);
  }
});

test('a search is cancelled', async () => {
  await admin.route('**/qmgrd/messages/search*', () => {}, { times: 1 }); // it never ends
  await visit(admin, 'queue?name=TYPED');
  await admin.fill('main input[type=search]', 'text');
  await Promise.all([admin.waitForRequest('**/qmgrd/messages/search*'), admin.keyboard.press('Enter')]);
  await Promise.all([admin.waitForEvent('requestfailed', request => request.url().includes('/search')), press('Cancel search')(admin)]);
  await see(admin, '[role=status]', 'The search was cancelled');
});

test('a search says when it has stopped at its limit', async () => {
  qm.putOrders('TYPED', 1001);
  await visit(admin, 'queue?name=TYPED');
  await admin.fill('main input[type=search]', 'order');
  await admin.keyboard.press('Enter');
  await see(admin, '[role=status]', '1,000 messages found', 'more may match');
});

test('messages are searched, downloaded, moved and deleted', async () => {
  qm.mqsc('DEFINE QLOCAL(ORDERS)\nDEFINE QLOCAL(HELD)');
  qm.putOrders('ORDERS', 120);
  /** @param {Page} page */
  const search = async page => {
    await page.fill('main input[type=search]', 'ORDER":11');
    await page.keyboard.press('Enter');
    await see(page, '[role=status]', '11 messages found, 120 examined');
    await see(page, 'main', 'Search result');
  };
  await visit(watcher, 'queue?name=ORDERS');
  await search(watcher);
  await press('Download 11 found…')(watcher);
  const [file] = await Promise.all([watcher.waitForEvent('download'), confirm(watcher, '[role=status].good', '11 messages downloaded')]);
  assert.equal(JSON.parse(readFileSync(await file.path(), 'utf8').split('\n')[10]).body, '{"order":119}');
  await watcher.click('[aria-label=Messages] a');
  const [data] = await Promise.all([watcher.waitForEvent('download'), watcher.click('text=Download the data')]);
  assert.equal(readFileSync(await data.path(), 'utf8'), '{"order":11}');

  await act('queue?name=ORDERS', async page => {
    await search(page);
    await press('Move 11 found…')(page);
    await page.fill('dialog input', 'HELD');
  }, 'Move 11 found messages', '11 messages moved');
  assert.deepEqual([bodies('HELD').length, bodies('ORDERS').length], [11, 109]);
  await act('queue?name=HELD', async page => {
    for (const order of [110, 112]) await page.check(`tr:has-text(':${order}}') input`);
    await press('Delete 2 checked…')(page);
  }, 'Delete 2 checked messages', '2 messages deleted');
  assert.deepEqual(bodies('HELD').slice(0, 3), ['{"order":11}', '{"order":111}', '{"order":113}']);
});

test('a diagnosis offers its remedy', async () => {
  qm.mqsc('DEFINE QLOCAL(DEAD)\nALTER QMGR DEADQ(DEAD)\nDEFINE QLOCAL(PAYMENTS) PUT(DISABLED) GET(DISABLED) MAXDEPTH(4)');
  for (const data of ['one', 'two', 'three', 'four']) await post(admin, '/qmgrd/undeliverable?queue=PAYMENTS&reason=2051&format=MQSTR', data);
  await act('queue?name=PAYMENTS', press('Enable puts'), "ALTER QLOCAL('PAYMENTS') PUT(ENABLED)", 'AMQ8008I');
  await act('queue?name=PAYMENTS', press('Enable gets'), "ALTER QLOCAL('PAYMENTS') GET(ENABLED)", 'AMQ8008I');

  await visit(admin, 'queue?name=DEAD');
  await admin.click('[aria-label=Messages] a');
  await see(admin, 'h1', 'Message');
  const retry = `/qmgrd/message/retry?${admin.url().split('?')[1]}`; // a read-only user has no button for it
  assert.equal((await post(watcher, retry)).status(), 403);
  await press('Retry 1 message')(admin);
  await see(admin, '[role=status]', 'was put to PAYMENTS');
  await act('queue?name=DEAD', async page => {
    await page.check('tr:has-text("three") input');
    await press('Retry 1 checked…')(page);
  }, 'Retry 1 checked message', '1 message delivered');
  await act('queue?name=DEAD', press('Retry dead letters…'), 'Retry all 2 messages on DEAD', '2 messages delivered');
  assert.deepEqual(bodies('PAYMENTS'), ['one', 'three', 'two', 'four']);
  await act('queue?name=PAYMENTS', press('Double MAXDEPTH'), 'MAXDEPTH(8)', 'AMQ8008I');
});

test('a queue near MAXFSIZE shows its size and can be enlarged', async () => {
  qm.mqsc('DEFINE QLOCAL(SCANS) MAXFSIZE(20)');
  qm.qmgrd('put', ['SCANS'], `${'x'.repeat(2 ** 20 - 512)}\n`.repeat(17));
  await visit(admin, 'queues?match=SCANS&sort=bytes');
  await see(admin, 'tr', 'SCANS', 'Size limit', '17 MiB');
  await act('queue?name=SCANS', press('Double MAXFSIZE'), 'MAXFSIZE(40)', 'AMQ8008I');
  await see(admin, 'main', 'Size 17 MiB of 40 MiB');
});

test('an alias or remote queue shows why its puts fail', async () => {
  qm.mqsc(`DEFINE QLOCAL(BANK)\nDEFINE QREMOTE(TO.BANK) RNAME(IN) RQMNAME(BANK) PUT(DISABLED)\nDEFINE QALIAS(PAY) TARGET(TO.BANK) PUT(DISABLED)
    DEFINE QREMOTE(PAY.NOWHERE) RNAME(IN) RQMNAME(NOWHERE)\nDEFINE QALIAS(PAY.OLD) TARGET(GONE)\nDEFINE QREMOTE(PAY.REPLY) RNAME(BANK)`);
  await visit(admin, 'queues?match=pay');
  await see(admin, '[aria-label="Other queues"] tr', 'BANK is not a transmission queue', 'No local queue');
  await see(admin, '[aria-label="Other queues"] tr', 'No transmission queue NOWHERE');
  await see(admin, '[aria-label="Other queues"] tr', 'No queue GONE');
  assert.equal(await admin.locator('tr:has-text("PAY.REPLY") .badge').count(), 0);
  await act('queues?match=pay', press('Enable puts', '.bar:has-text("PAY has")'), "ALTER QALIAS('PAY') PUT(ENABLED)", 'AMQ8008I');
  await act('queues?match=pay', press('Enable puts', '.bar:has-text("TO.BANK has")'), "ALTER QREMOTE('TO.BANK') PUT(ENABLED)", 'AMQ8008I');
  qm.mqsc('ALTER QLOCAL(BANK) USAGE(XMITQ)');
  qm.putOrders('PAY', 1);
  await visit(admin, 'queue?name=BANK');
  await see(admin, '.notice', 'No channel of this queue manager');
  await admin.click('a:text-is("Create a sender…")');
  await see(admin, 'label', 'XMITQ');
});

test('a remote, alias or cluster queue leads to the channel that holds its messages', async () => {
  const hub = new Manager('HUB');
  qm.connect(hub, 'SALES');
  hub.mqsc('DEFINE QLOCAL(IN)\nDEFINE QLOCAL(PRICES) CLUSTER(SALES)');
  qm.mqsc(`DEFINE CHANNEL(SALES.SHOP) CHLTYPE(CLUSRCVR) CLUSTER(SALES) CONNAME('${qm.conname}')
    DEFINE QREMOTE(TO.HUB) RNAME(IN) RQMNAME(HUB)\nDEFINE QALIAS(APP.OUT) TARGET(TO.HUB)`);
  await act('network', press('Stop channel', 'tr:has-text("SHOP.HUB"):has-text("RUNNING")'), "STOP CHANNEL('SHOP.HUB')", 'AMQ8019I');
  await see(admin, '[aria-label=Channels] tr', 'SHOP.HUB', 'STOPPED');
  await see(admin, '[aria-label=Listeners] tr', 'RUNNING', '127.0.0.1');
  qm.putOrders('APP.OUT', 2);
  await visit(admin, 'queues?match=app.o');
  await admin.click('[aria-label="Other queues"] a:text-is("HUB")');
  await see(admin, '.notice', 'Channel stopped', 'SHOP.HUB');
  assert.equal(await admin.locator('main .notice.bad').count(), 1);
  await act('queue?name=HUB', press('Start channel'), "START CHANNEL('SHOP.HUB')", 'AMQ8018I');
  await see(admin, 'main', 'Depth 0 of');

  qm.mqsc('ALTER QLOCAL(HUB) GET(DISABLED)');
  qm.putOrders('APP.OUT', 1);
  await visit(admin, 'queue?name=HUB');
  await see(admin, '.notice', 'Channel retrying');
  await see(admin, '.notice:first-child', 'Get disabled');
  await see(admin, '[role=alert]', 'cannot be browsed');
  await act('queue?name=HUB', press('Enable gets'), 'GET(ENABLED)', 'AMQ8008I');
  await see(admin, 'main', 'Depth 0 of');

  hub.mqsc('ALTER QLOCAL(IN) PUT(DISABLED)');
  qm.qmgrd('put', ['APP.OUT', '--persistent'], 'held');
  await see(admin, '.notice', 'HUB has not confirmed the last batch of SHOP.HUB');
  hub.mqsc('ALTER QLOCAL(IN) PUT(ENABLED)');
  await admin.locator('main .notice.bad').waitFor({ state: 'detached' });

  qm.mqsc('STOP CHANNEL(SHOP.HUB)');
  waitUntil('both ends to stop', () => /STOPPED/.test(qm.mqsc('DISPLAY CHSTATUS(SHOP.HUB)')) && !/SHOP\.HUB/.test(hub.mqsc('DISPLAY CHSTATUS(*)')));
  hub.mqsc('RESET CHANNEL(SHOP.HUB) SEQNUM(500)');
  qm.mqsc('START CHANNEL(SHOP.HUB)');
  qm.putOrders('APP.OUT', 1);
  await see(admin, '.notice', 'AMQ9526E', 'SHOP.HUB');
  await press('Reset channel')(admin); // a read-only user cannot read the log, and so has no such button
  await confirm(admin, '[role=status].good', /AMQ\d+I/);
  await see(admin, 'main', 'Depth 0 of');
  await admin.locator('main .notice.bad').waitFor({ state: 'detached' });
  const reset = { type: 'runCommand', parameters: { command: 'RESET CHANNEL(SHOP.HUB)' } };
  const refused = await post(watcher, '/ibmmq/rest/v2/admin/action/qmgr/SHOP/mqsc', reset);
  assert.match(await refused.text(), /NOT_AUTHORIZED|AMQ8135E/);

  await visit(admin, 'network');
  for (const channel of ['SALES.HUB', 'SALES.SHOP']) await see(admin, '[aria-label=Channels] tr', channel, 'RUNNING');
  qm.putOrders('PRICES', 1);
  hub.kill();
  await see(admin, '[aria-label=Channels] tr', 'SALES.HUB', 'RETRYING');
  qm.putOrders('PRICES', 1);
  await visit(admin, 'queues?match=p*i*s');
  await admin.click('[aria-label="Other queues"] a:text-is("SYSTEM.CLUSTER.TRANSMIT.QUEUE")');
  await see(admin, '.notice', 'Channel retrying', 'SALES.HUB');
  await admin.click('.notice:has-text("SALES.HUB") a:text-is("Why?")');
  await see(admin, '[aria-label="Error log"] tr', 'SALES.HUB');
});

test('a publication is retained and cleared, and a subscription is listed and deleted', async () => {
  qm.mqsc(`DEFINE QLOCAL(NEWS)\nDEFINE SUB('${AWKWARD.replaceAll("'", "''")}') TOPICSTR('news') DEST(NEWS)`);
  await act('topics?topic=news', async page => {
    await press('Publish')(page);
    await page.fill('[aria-label="Message text"]', 'headline');
    await page.check('dialog [type=checkbox]');
  }, 'Publish a message', 'was published');
  assert.deepEqual(bodies('NEWS').map(body => body.slice(-8)).slice(-1), ['headline']);
  await act('topics?topic=news', press('Clear 1 publication'), "CLEAR TOPICSTR('news') CLRTYPE(RETAINED)", /AMQ\d+I/);
  await act('objects?kind=sub', async page => {
    await page.click('td a:has-text("injected")');
    await press('Delete')(page);
  }, 'DELETE SUB SUBID(', 'AMQ8097I');
});

test('a topic is released from its subscription and its object', async () => {
  qm.mqsc("DEFINE TOPIC(KEPT) TOPICSTR('kept')\nDEFINE SUB(KEEPER) TOPICSTR('kept') DEST(NEWS)");
  await act('topics?topic=kept', press('Delete subscription'), "DELETE SUB('KEEPER')", 'AMQ8097I');
  await act('topics?topic=kept', press('Delete topic object'), "DELETE TOPIC('KEPT')", /AMQ\d+I/);
});

test('listeners, services and client channels are started and stopped', async () => {
  const [listener, amqp, mqtt] = await freePorts(3);
  qm.mqsc(`DEFINE LISTENER(EXTRA) TRPTYPE(TCP) IPADDR('127.0.0.1') PORT(${listener})
    DEFINE SERVICE(SLEEPER) SERVTYPE(SERVER) STARTCMD('/bin/sleep') STARTARG('600')
    DEFINE CHANNEL(APP.AMQP) CHLTYPE(AMQP) LOCLADDR('127.0.0.1') PORT(${amqp})
    DEFINE CHANNEL(APP.MQTT) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(${mqtt})
    DEFINE CHANNEL(APP.SVRCONN) CHLTYPE(SVRCONN)`);
  for (const [name, object, verbs] of /** @type {const} */ ([['EXTRA', 'listener', ['Start', 'Stop']],
    ['APP.AMQP', 'channel', ['Start', 'Stop']], ['APP.MQTT', 'channel', ['Start', 'Stop']], ['APP.SVRCONN', 'channel', ['Stop', 'Start']]])) {
    const row = `tr:has-text("${name}")`;
    for (const verb of verbs) {
      await act('network', press(`${verb} ${object}`, row), `${verb} ${object}('${name}')`, /AMQ\d+I/);
      await see(admin, row, verb === 'Stop' ? 'STOPPED' : name === 'APP.SVRCONN' ? 'INACTIVE' : 'RUNNING');
    }
  }
  for (const verb of ['Stop', 'Start']) {
    await act('object?kind=channel&name=APP.SVRCONN', press(`${verb} channel`), `${verb} CHANNEL('APP.SVRCONN')`, /AMQ\d+I/);
  }
  for (const [kind, name] of [['listener', 'EXTRA'], ['service', 'SLEEPER']]) {
    for (const verb of ['Start', 'Stop']) await act(`object?kind=${kind}&name=${name}`, press(verb), `${verb} ${kind}('${name}')`, /AMQ\d+I/);
  }
});

test('a connection is listed and closed', async () => {
  qm.mqsc('DEFINE QLOCAL(WAITING)');
  const ended = qm.startGetter('WAITING');
  await act('connections', press('Close connection', 'tr:has(td:first-child:has-text("qmgrd"))'), 'STOP CONN(', /AMQ\d+I/);
  assert.notEqual(await ended, 0);
});

test('a publisher is closed from its topic', async () => {
  const ended = qm.startPublisher('busy');
  await act('topics?topic=busy', press('Close connection'), 'STOP CONN(', /AMQ\d+I/);
  assert.notEqual(await ended, 0);
});

test('authorities are granted, edited and deleted', async () => {
  const row = 'tr:has-text("SALES.*")';
  await act('authorities', async page => {
    await press('Grant…')(page);
    await page.fill('[aria-label="Object name or profile"]', 'SALES.*');
    await page.fill('[aria-label="Name of the group or user"]', "o'brien");
    for (const authority of ['PUT', 'GET']) await page.check(`dialog [value=${authority}]`);
  }, "SET AUTHREC PROFILE('SALES.*') OBJTYPE(QUEUE) GROUP('o''brien') AUTHADD(GET,PUT)", 'AMQ8862I');
  await act('authorities', async page => {
    await press('Edit…', row)(page);
    await page.uncheck('dialog [value=GET]');
    await page.check('dialog [value=INQ]');
  }, 'AUTHADD(INQ) AUTHRMV(GET)', 'AMQ8862I');
  await see(admin, row, 'INQ, PUT');
  await act('authorities', press('Delete', row), 'DELETE AUTHREC', 'AMQ8863I');
});

test('a flow is stopped and started', async () => {
  qm.mqscFile('../../examples/aggregation/booking.mqsc');
  for (const verb of ['Stop', 'Start']) await act('flows', press(`${verb} flow`, 'tr:has-text("FANOUT")'), `${verb} FLOW('FANOUT')`, /AMQ\d+I/);
});

/** Puts dead letters for another queue, by publishing to a subscription whose queue takes none. @param {string} queue @param {string} to @param {string} lines */
function putDeadLetters(queue, to, lines) {
  qm.mqsc(`ALTER QMGR DEADQ(${queue})\nALTER QLOCAL(${to}) PUT(DISABLED)\nDEFINE SUB(${to}) TOPICSTR('${to}') DEST(${to}) PSPROP(NONE)`);
  qm.qmgrd('publish', [to, '--persistent'], lines);
  qm.mqsc(`ALTER QLOCAL(${to}) PUT(ENABLED)`);
}

for (const action of ['Move', 'Retry']) {
  test(`${action} loses and doubles nothing when it is cut off by the browser or by a kill`, async () => {
    for (const [name, cut] of Object.entries({ CLOSED: () => admin.goto('about:blank'), KILLED: async () => { qm.kill(); qm.start(); } })) {
      // The action may finish before it is cut off. Then it is repeated with more messages.
      for (let count = 3000, left = 0; !left; count *= 4) {
        assert.ok(count <= 48000, 'the action was never cut off');
        const from = `${action}.${name}.${count}`.toUpperCase(), to = `${from}.TO`, all = Array.from({ length: count }, (_, i) => `{"order":${i}}`);
        qm.mqsc([from, to].map(queue => `DEFINE QLOCAL(${queue}) DEFPSIST(YES) MAXDEPTH(50000)`).join('\n'));
        if (action === 'Move') qm.qmgrd('put', [from], `${all.join('\n')}\n`);
        else putDeadLetters(from, to, `${all.join('\n')}\n`);
        await logIn(`queue?name=${from}`);
        await press(`${action} all ${count.toLocaleString('en')}…`)(admin);
        if (action === 'Move') await admin.fill('dialog input', to);
        await admin.click('dialog button.primary');
        await see(admin, 'dialog [role=status]', 'examined');
        await cut();
        waitUntil(`${from} to be closed`, () => /IPPROCS\(0\)/.test(qm.mqsc(`DISPLAY QSTATUS(${from}) IPPROCS`)));
        const [done, remaining] = [to, from].map(queue => qm.qmgrd('browse', [queue]).match(/\{"order":\d+\}/g) ?? []);
        left = remaining.length;
        assert.deepEqual([...done, ...remaining], all);
      }
    }
  });
}

/** Logs in afresh, because a restart ends the login and changes the port. @param {string} view */
async function logIn(view) {
  await admin.goto('about:blank');
  await admin.context().clearCookies();
  await submitLogin(admin, `${qm.url}/console/#${view}`);
}
