// The console says truly what an action will do, and what it has done. CONSOLE_PICTURES names a directory for screenshots.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, test } from 'node:test';
import { launch, newPage, open, PASSWORD, see, submitLogin } from './browser.js';
import { Manager } from './manager.js';

const qm = new Manager('SHOP'), member = new Manager('TILL', '--qsg', 'QSG1');
const browser = await launch(), page = await newPage(browser);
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

const headers = { 'ibm-mq-rest-csrf-token': 'x' };

/** @param {string} label */
const press = (label, within = 'main') => page.click(`${within} button:text-is("${label}")`);

/** @param {string} view @param {string} heading */
async function visit(view, heading) {
  await open(page, 'mqsc');
  await see(page, 'h1', 'MQSC');
  await open(page, view);
  await see(page, 'h1', heading);
}

/** @param {string | RegExp} outcome */
async function confirm(outcome, role = '[role=status].good') {
  await page.click('dialog button.primary');
  await see(page, `dialog ${role}`, outcome);
}

async function close() {
  await page.keyboard.press('Escape');
  await page.locator('dialog').waitFor({ state: 'detached' });
}

/** @param {string[]} texts */
const seeConsequence = (...texts) => see(page, 'dialog [aria-label=Consequences] p', ...texts);

/** @param {string} name */
async function picture(name, fullPage = false) {
  if (process.env.CONSOLE_PICTURES) await page.screenshot({ path: `${process.env.CONSOLE_PICTURES}/${name}.png`, fullPage });
}

const alerts = async (of = page) => (await of.locator('main [role=alert]').allTextContents()).join('');

/** @param {string} topic */
const retain = topic => page.request.post(`${qm.url}/qmgrd/publish?retain=yes&topic=${topic}`, { data: Buffer.from('\0\0\0\x01x'), headers });

/** @param {string} queue */
const deadLetter = queue => page.request.post(`${qm.url}/qmgrd/undeliverable?queue=${queue}&reason=2085&format=MQSTR`, { data: 'x', headers });

/** Fills in a grant. @param {string} objtype @param {string} profile @param {string} user @param {string} authority */
async function grant(objtype, profile, user, authority) {
  await press('Grant…');
  await page.selectOption('dialog [aria-label="Kind of object"]', objtype);
  await page.fill('[aria-label="Object name or profile"]', profile);
  await page.selectOption('dialog select[aria-label="Group or user"]', 'PRINCIPAL');
  await page.fill('[aria-label="Name of the group or user"]', user);
  await page.check(`dialog [value=${authority}]`);
}

test('deleting a record and making a grant show the authority before and after', async () => {
  qm.mqsc(`DEFINE QLOCAL(APP.SECRET)
    SET AUTHREC OBJTYPE(QUEUE) PROFILE('APP.**') PRINCIPAL('bob') AUTHADD(GET,PUT)
    SET AUTHREC OBJTYPE(QUEUE) PROFILE(APP.SECRET) PRINCIPAL('bob') AUTHADD(PUT)`);
  await visit('authorities', 'Authorities');
  await press('Delete', 'tr:has-text("APP.SECRET")');
  await seeConsequence("User 'bob' gains GET on queue APP.SECRET. Before: PUT. After: GET, PUT, from AUTHREC PROFILE(APP.**)");
  assert.doesNotMatch(await page.innerText('dialog'), /lose/);
  await picture('delete-record');
  await confirm('AMQ8863I');
  await close();
  await grant('QUEUE', 'APP.SECRET', 'bob', 'INQ');
  await seeConsequence("User 'bob' gains INQ and loses GET, PUT on queue APP.SECRET. Before: GET, PUT. After: INQ");
  await page.check('dialog [value=GET]');
  await seeConsequence('gains INQ and loses PUT on');
});

test('deleting a queue or a topic names its subscriptions and its authority records', async () => {
  qm.mqsc(`DEFINE QLOCAL(FEED)\nDEFINE TOPIC(NEWS) TOPICSTR('news')\nDEFINE SUB(READER) TOPICSTR('news') DEST(FEED)
    SET AUTHREC OBJTYPE(QUEUE) PROFILE(FEED) PRINCIPAL('ann') AUTHADD(GET)
    SET AUTHREC OBJTYPE(TOPIC) PROFILE(NEWS) PRINCIPAL('ann') AUTHADD(PUB)`);
  for (const [view, heading, label] of [['object?kind=topic&name=NEWS', 'NEWS', 'Delete'],
    ['topics?topic=news', 'Topics', 'Delete topic object']]) {
    await visit(view, heading);
    await press(label);
    await seeConsequence('is deleted with the topic', "User 'ann' loses PUB on topic NEWS");
    await close();
  }
  qm.putOrders('FEED', 1);
  await visit('object?kind=qlocal&name=FEED', 'FEED');
  await press('Delete');
  await seeConsequence('would fail now', 'AMQ8143E');
  qm.mqsc('CLEAR QLOCAL(FEED)');
  await confirm('The command has not run', '[role=alert]');
  await seeConsequence('SUB(READER): DEST(FEED) names no queue', "persistent publications to 'news' fail");
  await seeConsequence('is deleted with the queue', "User 'ann' loses GET on queue FEED");
  await confirm('AMQ8007I');
});

test('a form keeps its edits after a refusal and after another action, until they are saved', async () => {
  qm.mqsc('DEFINE QLOCAL(EDITED)');
  await visit('object?kind=qlocal&name=EDITED', 'EDITED');
  const closeAndReload = async () => {
    const old = await page.$('main form');
    await close();
    await page.waitForFunction(form => !form?.isConnected, old);
  };
  await page.fill('[name=DESCR]', 'typed');
  await page.fill('[name=MAXDEPTH]', '5,000');
  await press('Save changes…');
  await confirm('AMQ8', '[role=alert]');
  await closeAndReload();
  await press('Clear 0 messages');
  await confirm('AMQ8022I');
  await closeAndReload();
  assert.deepEqual([await page.inputValue('[name=DESCR]'), await page.inputValue('[name=MAXDEPTH]')], ['typed', '5,000']);
  await page.fill('[name=MAXDEPTH]', '7');
  await press('Save changes…');
  await confirm('AMQ8008I');
  qm.mqsc('ALTER QLOCAL(EDITED) MAXDEPTH(8)');
  await closeAndReload();
  assert.deepEqual([await page.inputValue('[name=DESCR]'), await page.inputValue('[name=MAXDEPTH]')], ['typed', '8']);
});

test('a remedy states one number while the leak grows, and another never opens in its place', async () => {
  for (const n of [1, 2]) await retain(`gauges/${n}`);
  await page.uncheck('text=Live');
  await visit('topics?topic=gauges&match=%2B', 'Topics');
  await see(page, 'button', 'Clear 2 retained publications');
  await retain('gauges/3');
  await press('Clear 2 retained publications');
  await see(page, 'dialog', 'Clear 3 retained publications', 'since the page counted 2 messages', 'Run and discard up to 3 messages');
  await close();
  qm.mqsc("CLEAR TOPICSTR('gauges/#') CLRTYPE(RETAINED)"); // the first remedy is now to shorten TREELIFE
  await press('Clear 2 retained publications');
  await see(page, '[role=alert]', 'no longer applies');
  assert.equal(await page.locator('dialog').count(), 0);
  await page.check('text=Live');
});

test('a leak on the first level has a button once it has a pattern, and a cleared branch goes without an error', async () => {
  for (let i = 0; i < 40; i++) await retain(`cart.${i}.total`);
  await retain('cart.config');
  await visit('topics', 'Topics');
  await see(page, 'tbody tr:first-child', '41 branches');
  assert.equal(await page.locator('tbody tr:first-child button').count(), 0);
  await page.fill('[name=match]', 'cart.*.total');
  await press('Clear…', 'tr:has-text("cart.*.total")');
  await see(page, 'dialog', 'Clear 40 retained publications', "CLEAR TOPICSTR('cart.*.total') CLRTYPE(RETAINED) WSCHEMA(CHAR)");
  await confirm('AMQ8758I');
  await close();
  await page.fill('[name=match]', 'config');
  await press('Clear…', 'tr:has-text("*config*")');
  await see(page, 'dialog h2', 'Clear 1 retained publication');
  await close();

  for (const n of [1, 2]) await retain(`shelf/${n}`);
  qm.mqsc('ALTER QMGR TREELIFE(1)');
  await visit('topics?topic=shelf&match=%2B', 'Topics');
  await press('Clear 2 retained publications');
  await confirm('AMQ');
  await close();
  await page.fill('[name=match]', '');
  await see(page, 'section', 'Nothing keeps this topic', 'Go up one level');
  assert.equal(await alerts(), '');
});

test('the list stays after the first message of a later page has moved', async () => {
  qm.mqsc('DEFINE QLOCAL(PAGED)\nDEFINE QLOCAL(PAGED.TO)');
  qm.putOrders('PAGED', 52);
  await visit('queue?name=PAGED', 'PAGED');
  await press('Next');
  for (const [order, first] of [[51, 52], [52, 1]]) {
    await page.check(`tr:has-text(':${order}}') input`);
    await press('Move 1 checked…');
    await page.fill('dialog input', 'PAGED.TO');
    await confirm('1 message moved');
    await close();
    await see(page, '[aria-label=Messages] tbody tr:first-child', `:${first}}`);
    assert.equal(await alerts(), '');
  }
});

test('a move that has stopped at MAXDEPTH is repeated without calling the moved messages failed', async () => {
  qm.mqsc('DEFINE QLOCAL(STOPS)\nDEFINE QLOCAL(STOPS.TO) MAXDEPTH(2)');
  qm.putOrders('STOPS', 60);
  await visit('queue?name=STOPS', 'STOPS');
  for (const order of [1, 2, 3]) await page.check(`tr:has-text(':${order}}') input`);
  await press('Move 3 checked…');
  await page.fill('dialog input', 'STOPS.TO');
  await confirm('MQRC_Q_FULL', '[role=alert]');
  await close();
  qm.mqsc('ALTER QLOCAL(STOPS.TO) MAXDEPTH(13)');
  await press('Move 1 checked…');
  await page.fill('dialog input', 'STOPS.TO');
  await confirm('1 message moved');
  await close();

  await press('Move all 57…');
  await page.fill('dialog input', 'STOPS.TO');
  await confirm(/^10 messages moved.* 1 failed.* 46 not tried/, '[role=status]');
  qm.mqsc('ALTER QLOCAL(STOPS.TO) MAXDEPTH(23)');
  await confirm(/^20 messages moved.* 1 failed.* 36 not tried/, '[role=status]');
  qm.mqsc('ALTER QLOCAL(STOPS.TO) MAXDEPTH(60)');
  await confirm(/^57 messages moved, \d+ examined\.$/);
});

test('failed retries leave dead letters as they are', async () => {
  qm.mqsc('DEFINE QLOCAL(DEAD)\nALTER QMGR DEADQ(DEAD)');
  await deadLetter('PAYMENTS.CARDS.SETTLEMENT.INBOUND');
  await visit('queue?name=DEAD', 'DEAD');
  for (let i = 0; i < 3; i++) {
    await press('Retry all 1…');
    await confirm('1 failed', '[role=status].bad');
    await close();
  }
  await page.click('[aria-label=Messages] a');
  await press('Retry 1 message');
  await see(page, '[role=alert]', 'MQRC_UNKNOWN_OBJECT_NAME');
  await page.reload();
  await see(page, 'section', /BackoutCount0/);
  await visit('overview', 'Overview');
  await see(page, 'tr', 'Dead letters', 'DEAD');
  assert.doesNotMatch(await page.innerText('main'), /Poison/);
});

test('a search states its total and its limit', async () => {
  const id = '1'.repeat(48);
  qm.mqsc('DEFINE QLOCAL(REPLIES)');
  for (let i = 0; i < 120; i++) {
    await page.request.post(`${qm.url}/ibmmq/rest/v2/messaging/qmgr/SHOP/queue/REPLIES/message`,
      { data: 'x', headers: { ...headers, 'content-type': 'text/plain', 'ibm-mq-md-correlationId': id } });
  }
  qm.qmgrd('put', ['REPLIES'], `${'x'.repeat(300 << 10)}needle\n`);
  await visit(`queue?name=REPLIES&by=correlationId&find=${id}`, 'REPLIES');
  await see(page, '[role=status]', '120 messages found');
  await see(page, 'button', 'Delete 120 found…');
  await visit('queue?name=REPLIES&by=text&find=needle', 'REPLIES');
  await see(page, '[role=status]', '0 messages found', 'Only the first 256 KiB');
});

test('the documented read-only user meets no error, and causes no finding', async () => {
  const recipe = readFileSync('../../docs/security.md', 'utf8').match(/^SET AUTHREC .*GROUP\('monitors'\).*$/gm) ?? [];
  qm.qmgrd('user add', ['watcher', '--group', 'monitors'], PASSWORD);
  qm.mqsc(`REFRESH SECURITY\nDEFINE QLOCAL(WATCHED)\n${recipe.join('\n')}`);
  await retain('watched');
  const watcher = await newPage(browser);
  await submitLogin(watcher, `${qm.url}/console/#queue?name=WATCHED`, 'watcher');
  for (const [view, text] of [['queue?name=WATCHED', 'you need BROWSE authority'], ['topics?topic=watched', 'needs the authority to subscribe'],
    ['log', 'Only an administrator']]) {
    await see(watcher, 'header', 'watcher');
    await open(watcher, view);
    await see(watcher, 'main', text);
    assert.equal(await alerts(watcher), '');
  }
  await watcher.context().close();
  assert.doesNotMatch(qm.qmgrd('top', ['--once']), /watcher/);
  assert.doesNotMatch(await (await page.request.get(`${qm.url}/qmgrd/log?problems=yes`)).text(), /watcher/);
});

test('a put says that it may have happened if its reply is lost or its dialog is closed', async () => {
  qm.mqsc('DEFINE QLOCAL(DOUBT)');
  await visit('queue?name=DOUBT', 'DOUBT');
  await press('Put message');
  await page.route('**/qmgrd/put?*', route => route.abort(), { times: 1 });
  await confirm('The message may have been put', '[role=alert]');
  await page.route('**/qmgrd/put?*', route => route.fulfill({ status: 504 }), { times: 1 });
  await confirm(/504.*may have been put/, '[role=alert]');
  /** @type {Promise<import('playwright-core').Route>} */
  const held = new Promise(resolve => page.route('**/qmgrd/put?*', resolve, { times: 1 }));
  await page.click('dialog button.primary');
  const route = await held;
  await press('Cancel', 'dialog');
  await see(page, 'main [role=status]', 'closed before the reply', 'may have been put');
  await route.continue();
  await see(page, 'main [role=status]', 'The message was put to DOUBT');
});

test('a name is granted without its blanks, a record with them is deleted, and grants on the queue manager are listed', async () => {
  qm.mqsc("SET AUTHREC OBJTYPE(QUEUE) PROFILE(BLANKS) PRINCIPAL(' eve', 'dan ') AUTHADD(PUT)");
  await visit('authorities', 'Authorities');
  for (const name of ["' eve'", 'dan']) {
    await press('Delete', `tr:has-text("${name}")`);
    await confirm('AMQ8863I');
    await close();
  }
  await grant('QMGR', '', ' carl ', 'CONNECT');
  await seeConsequence("User 'carl' gains CONNECT on the queue manager");
  await confirm('AMQ8862I');
  await close();
  await see(page, '[aria-label=Changes] tr', 'QMGR self PRINCIPAL carl', 'AUTHLIST(CONNECT)');
  await visit('object?kind=qmgr&name=SHOP', 'SHOP');
  await see(page, '[aria-label=Changes] tr', 'QMGR self PRINCIPAL carl');
});

test('going back restores filters and searches', async () => {
  qm.mqsc('DEFINE QLOCAL(SOUGHT)');
  qm.putOrders('SOUGHT', 3);
  for (const [view, heading, text] of [['objects?kind=qlocal', 'Local queues', 'SOUGHT'], ['authorities', 'Authorities', 'APP'],
    ['connections', 'Connections', 'billing'], ['queue?name=SOUGHT', 'SOUGHT', ':2}']]) {
    await visit(view, heading);
    await page.fill('main input[type=search]', text);
    await page.keyboard.press('Enter');
    await page.waitForURL(/(match|find)=/);
    await open(page, 'mqsc');
    await see(page, 'h1', 'MQSC');
    await page.goBack();
    await see(page, 'h1', heading);
    assert.equal(await page.inputValue('main input[type=search]'), text);
  }
  await see(page, 'button', 'Delete 1 found…');
});

test('at 390 pixels, reasons and buttons need no sideways scrolling', async () => {
  qm.mqscFile('../../examples/aggregation/booking.mqsc');
  qm.mqsc('DEFINE QLOCAL(NARROW)\nALTER QMGR DEADQ(NARROW)');
  await deadLetter('PAYMENTS.CARDS.SETTLEMENT.INBOUND.REQUESTS.EAST');
  await page.setViewportSize({ width: 390, height: 844 });
  for (const [view, heading, table] of [['queue?name=NARROW', 'NARROW', 'Messages'], ['flows', 'Flows', 'Flows'],
    ['authorities', 'Authorities', 'Authority records'], ['connections?system=yes', 'Connections', 'Connections']]) {
    await visit(view, heading);
    await see(page, `[aria-label="${table}"] td`);
    await picture(`${table}-phone`, table !== 'Authority records');
    const widths = await page.locator('html, .table.scroll:has(button, input)').evaluateAll(all => all.map(e => e.scrollWidth - e.clientWidth));
    assert.deepEqual(widths.filter(Boolean), [], view);
  }
  await page.setViewportSize({ width: 1280, height: 800 });
});

test('logins to two queue managers on one host do not end each other', async () => {
  const other = await page.context().newPage();
  await submitLogin(other, `${member.url}/console/#mqsc`);
  await see(other, 'header', 'TILL');
  await page.reload();
  await see(page, 'header', 'SHOP', 'Log out');
  await other.click('text=Log out');
  await see(other, 'button', 'Log in');
  await other.close();
  await page.reload();
  await see(page, 'header', 'SHOP', 'Log out');
});

test("saving a copy of a group's definition says whom it changes", async () => {
  member.mqsc('DEFINE QLOCAL(COPIED) QSGDISP(GROUP)');
  const groupDepth = () => member.mqsc('DISPLAY QLOCAL(COPIED) QSGDISP(GROUP) MAXDEPTH').match(/MAXDEPTH\((\d+)/)?.[1];
  await submitLogin(page, `${member.url}/console/#object?kind=qlocal&name=COPIED`);
  await page.fill('[name=MAXDEPTH]', '7');
  await press('Save for this member…');
  await seeConsequence('Only the copy on TILL changes');
  await close();
  await press('Save for the group…');
  await confirm('AMQ8008I');
  assert.doesNotMatch(await page.innerText('dialog'), /Only the copy/);
  assert.equal(groupDepth(), '7');
});
