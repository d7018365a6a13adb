// The leak of a crowd of MQTT clients, and one in a hierarchy, are each cleared with one command.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import { launch, newPage, PASSWORD, see, submitLogin } from './browser.js';
import { freePorts, Manager, waitUntil } from './manager.js';

const qm = new Manager('SHOP'), browser = await launch();
after(() => browser.close());

/** @param {Manager} manager @param {string} branch */
function retained(manager, branch) {
  /** @type {{total: {retained: number}}} */
  const { total } = JSON.parse(manager.qmgrd('topics', [branch, '--json']));
  return total.retained;
}

/** Uses the button of a row, whose dialog must have one command. @param {Manager} manager @param {string} pattern @param {string[]} texts */
async function clearRow(manager, pattern, ...texts) {
  const page = await newPage(browser);
  await submitLogin(page, `${manager.url}/console/#topics`);
  await page.click(`tr:has(a:text-is("${pattern}")) button`);
  await see(page, 'dialog', ...texts);
  assert.match(await page.innerText('dialog form > pre.command'), /^CLEAR TOPICSTR\(.*\)$/);
  await page.click('dialog button.primary');
  await see(page, 'dialog [role=status].good', 'AMQ8758I');
  await page.context().close();
}

/** Retains a publication as an MQTT 3.1.1 client. @param {number} port @param {string} client @param {string} topic */
async function retainAs(port, client, topic) {
  /** @param {string} text */
  const string = text => [0, text.length, ...Buffer.from(text)];
  const socket = connect(port, '127.0.0.1');
  /** @param {number} type @param {number[]} body */
  const exchange = async (type, body) => {
    socket.write(Buffer.from([type, body.length, ...body]));
    return (await once(socket, 'data'))[0].at(-1);
  };
  assert.equal(await exchange(0x10, [...string('MQTT'), 4, 0xc2, 0, 0, ...string(client), ...string('admin'), ...string(PASSWORD)]), 0);
  assert.equal(await exchange(0x33, [...string(topic), 0, 1, ...Buffer.from('21')]), 1);
  await once(socket.end(Buffer.from([0xe0, 0])), 'close');
}

test('the leak of a crowd of MQTT clients is cleared with one command', async () => {
  const [port] = await freePorts(1);
  qm.mqsc(`ALTER QMGR CHLAUTH(DISABLED)
    DEFINE CHANNEL(DEVICES) CHLTYPE(MQTT) TRPTYPE(TCP) PORT(${port}) LOCLADDR('127.0.0.1') MCAUSER('admin')
    START CHANNEL(DEVICES) CHLTYPE(MQTT)`);
  waitUntil('the channel', () => /DEVICES +MQTT +RUNNING/.test(qm.qmgrd('top', ['--once'])));
  for (let i = 1; i <= 30; i++) await retainAs(port, `meter${i}`, `meters/${i}/kwh`);
  assert.equal(retained(qm, 'meters'), 30);
  await clearRow(qm, 'meters/+/kwh', 'Clear 30 retained', '30 clients');
  assert.equal(retained(qm, 'meters'), 0);
});

test('a leak on three queue managers is cleared with one command', async () => {
  const hub = new Manager('HUB'), office = new Manager('OFFICE'), all = [qm, hub, office];
  /** @param {Manager} manager */
  const topicCount = manager => /TPCOUNT\((\d+)\)/.exec(manager.mqsc('DISPLAY PUBSUB TYPE(LOCAL) TPCOUNT'))?.[1];
  for (const manager of all) manager.mqsc('ALTER QMGR TREELIFE(1)');
  for (const child of [qm, office]) {
    child.connect(hub, 'SALES');
    hub.connect(child, 'SALES');
    child.mqsc('ALTER QMGR PARENT(HUB)');
  }
  office.mqsc("DEFINE SUB(AUDIT) TOPICSTR('orders/#') DESTCLAS(MANAGED)");
  waitUntil('the proxy subscription', () => /orders\/#/.test(qm.mqsc('DISPLAY SUB(*) SUBTYPE(ALL) TOPICSTR')));
  const start = topicCount(hub);
  waitUntil('equal trees', () => all.every(manager => topicCount(manager) === start));
  for (let i = 1; i <= 30; i++) qm.qmgrd('publish', [`orders/${i}/state`, '--retain'], 'paid');
  waitUntil('the copies', () => retained(hub, 'orders') === 30 && retained(office, 'orders') === 30);
  assert.match(hub.qmgrd('topics', ['orders']), /they were put on SHOP \(30\)/);

  await clearRow(qm, 'orders/+/state', 'Clear 30 retained', 'SCOPE(GLOBAL)', 'their copies on all other queue managers');
  waitUntil('the topics to go', () => all.every(manager => topicCount(manager) === start));
});
