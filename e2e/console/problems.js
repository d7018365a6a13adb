// The console shows a backlog or a failure where it is seen, and leads to its remedy. CONSOLE_PICTURES names a directory for screenshots.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import { launch, newPage, open, see, submitLogin } from './browser.js';
import { freePorts, Manager, waitUntil } from './manager.js';

const LONG = 'PAYMENTS.CARDS.SETTLEMENT.INBOUND.REQUESTS.EAST';
const qm = new Manager('SHOP'), browser = await launch(), page = await newPage(browser);
after(() => browser.close());
qm.mqsc(`DEFINE QLOCAL(${LONG}) MAXDEPTH(2)\nDEFINE QLOCAL(BILLS) MAXDEPTH(1)\nDEFINE QLOCAL(DEAD)\nALTER QMGR DEADQ(DEAD)`);
qm.putOrders(LONG, 2);
qm.putOrders('BILLS', 1);
await submitLogin(page, `${qm.url}/console/#mqsc`);
await see(page, 'h1', 'MQSC');

/** @param {string} name */
async function picture(name) {
  if (process.env.CONSOLE_PICTURES) await page.screenshot({ path: `${process.env.CONSOLE_PICTURES}/${name}.png` });
}

/** @param {string} table */
const overflow = table => page.locator(`.scroll:has([aria-label="${table}"])`).evaluate(box => box.scrollWidth - box.clientWidth);

/** Leaves a durable MQTT 3.1.1 session. @param {number} port @param {string} client @param {string} filter */
async function subscribeAndLeave(port, client, filter) {
  /** @param {string} text */
  const string = text => [0, text.length, ...Buffer.from(text)];
  const socket = connect(port, '127.0.0.1');
  /** @param {number} type @param {number[]} body */
  const exchange = async (type, body) => {
    socket.write(Buffer.from([type, body.length, ...body]));
    return (await once(socket, 'data'))[0].at(-1);
  };
  assert.equal(await exchange(0x10, [...string('MQTT'), 4, 0xc0, 0, 0, ...string(client), ...string('admin'), ...string('passw0rd')]), 0);
  assert.equal(await exchange(0x82, [0, 1, ...string(filter), 1]), 1);
  await once(socket.end(Buffer.from([0xe0, 0])), 'close');
}

test('the backlog of an MQTT session is listed with its client, and counted', async () => {
  const [port] = await freePorts(1);
  qm.mqsc(`ALTER QMGR CHLAUTH(DISABLED)
    DEFINE CHANNEL(DEVICES) CHLTYPE(MQTT) TRPTYPE(TCP) PORT(${port}) LOCLADDR('127.0.0.1') MCAUSER('admin')
    START CHANNEL(DEVICES) CHLTYPE(MQTT)`);
  waitUntil('the channel', () => /DEVICES +MQTT +RUNNING/.test(qm.qmgrd('top', ['--once'])));
  await subscribeAndLeave(port, 'boiler', 'heat/#');
  qm.qmgrd('publish', ['heat/hall', '--persistent'], '21\n'.repeat(90));
  qm.qmgrd('publish', ['config', '--retain'], '1');
  await open(page, 'queues');
  await see(page, 'tbody tr:first-child', 'SYSTEM.MQTT.SESSION.', 'MQTT client boiler', '90');
  assert.equal((await (await page.request.get(`${qm.url}/qmgrd/queues`)).json()).depth, 93);
  assert.match(qm.qmgrd('top', ['--once']), /^SYSTEM\.MQTT\.SESSION\.\w+ +90 .* MQTT client boiler$/m);
});

test('a long name leaves room for all columns of the queues', async () => {
  await open(page, 'queues?sort=depth');
  await see(page, 'td', LONG);
  await picture('queues');
  assert.equal(await overflow('Queues'), 0);
});

test('a retry is red if nothing succeeds, and amber if something fails', async () => {
  for (let i = 0; i < 2; i++) {
    await page.request.post(`${qm.url}/qmgrd/undeliverable?queue=BILLS&reason=2053`, { data: 'x', headers: { 'ibm-mq-rest-csrf-token': 'x' } });
  }
  await open(page, 'queue?name=DEAD');
  for (const [tone, outcome] of [['bad', '0 messages delivered'], ['warn', '1 message delivered']]) {
    await page.click('main button:text-is("Retry all 2…")');
    await page.click('dialog button.primary');
    await see(page, `dialog [role=status].${tone}`, outcome, 'failed');
    await page.keyboard.press('Escape');
    qm.mqsc('ALTER QLOCAL(BILLS) MAXDEPTH(2)');
  }
});

test('on a phone, a finding has its cause below its name, and Help has its remedy', async () => {
  await open(page, 'overview');
  await see(page, 'tr', 'Full', LONG);
  await picture('overview');
  await page.setViewportSize({ width: 390, height: 844 });
  await picture('overview-phone');
  const row = page.locator('tr', { hasText: LONG });
  const [name, cause] = await row.evaluate(tr => [1, 2].map(i => tr.children[i].getBoundingClientRect().toJSON()));
  assert.ok(cause.top >= name.bottom && cause.right <= 390);
  assert.equal(await overflow('Needs attention'), 0);
  await row.getByText('Help').click();
  await see(page, 'article h3:focus', 'A queue is full');
  await see(page, 'article h3:focus ~ p', 'raise MAXDEPTH');
});

test('on a phone, a leak on the first level has its share and leads to its remedy', async () => {
  for (let i = 0; i < 25; i++) qm.qmgrd('publish', [`cart.${i}.total`, '--retain'], '1');
  await page.setViewportSize({ width: 390, height: 844 });
  await open(page, 'topics');
  await see(page, 'main', "as in --match 'cart.*.total'", 'enter the pattern beside Sort by');
  assert.ok(await page.locator('meter.share').first().isVisible());
  await picture('topics');
});
