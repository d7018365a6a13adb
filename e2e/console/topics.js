// The Topics page, by keyboard and in the dark theme. With CONSOLE_PICTURES, each step is saved in that directory.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch, newPage, open, PASSWORD, see, submitLogin } from './browser.js';
import { Manager } from './manager.js';

const MARKUP = "it's <img id=injected src=x>";
const qm = new Manager('SHOP'), browser = await launch(), page = await newPage(browser);
after(() => browser.close());
/** @param {number} length */
const range = length => Array.from({ length }, (_, i) => i);
qm.mqsc(`DEFINE SUB(AUDIT) TOPICSTR('orders/#') DESTCLAS(MANAGED)
  ${range(25).map(i => `DEFINE SUB(S${i}) TOPICSTR('sessions/${i}') DESTCLAS(MANAGED)`).join('\n')}`);
for (const i of range(30)) qm.qmgrd('publish', [`orders/${i}/state`, '--retain'], 'paid');
qm.qmgrd('publish', [`photos/${MARKUP}`, '--retain'], MARKUP + ' pixel'.repeat(9000));
qm.qmgrd('publish', ['photos/a\u202egnp.exe', '--retain'], 'x');
await page.emulateMedia({ colorScheme: 'dark' });
await submitLogin(page, `${qm.url}/console/#topics`);

/** @param {string} name */
async function picture(name) {
  assert.equal(await page.locator('#injected').count(), 0);
  if (process.env.CONSOLE_PICTURES) await page.screenshot({ path: `${process.env.CONSOLE_PICTURES}/${name}.png` });
}

/** Reaches an element with Tab, and presses a key there. @param {string} selector */
async function press(selector, key = 'Enter') {
  await see(page, selector);
  for (let tabs = 0; !await page.locator(`${selector}:focus`).count(); tabs++) {
    assert.ok(tabs < 100, `Tab does not reach ${selector}`);
    await page.keyboard.press('Tab');
  }
  await page.keyboard.press(key);
}

test('branches are ranked, sorted and searched', async () => {
  await see(page, 'tbody tr:first-child', 'photos/', '52.8 KiB', 'Retained publications');
  const shares = await page.locator('td meter').evaluateAll(meters => meters.map(m => Number(m.getAttribute('value'))));
  assert.ok(shares[0] > shares[1] && shares[1] > shares[2] && shares[2] > 0);
  await picture('root');
  await press('select[name=sort]', 'ArrowDown');
  await see(page, 'tbody tr:first-child', 'orders/+/state', '61');
  await press('[name=match]', 's');
  await page.keyboard.type('ess');
  await see(page, 'tbody tr:only-child', '*sess*', 'DEFINE SUB');
  await see(page, 'section a', 'sessions/24');
});

test('a retained publication shows its value, age and publisher as text', async () => {
  await open(page, 'topics?topic=photos');
  await see(page, 'td a', 'photos/a\\u202egnp.exe');
  await press('td a:has-text("injected")');
  await see(page, 'section', 'Retained value', MARKUP, /Age\d+ (s|min)/, /Publisherqmgrd/, 'the beginning is shown');
  await picture('value');
});

test('a branch that retained publications keep offers to clear them, and not to delete its subscription', async () => {
  await open(page, 'topics?topic=orders');
  await see(page, 'section', '30 retained publications, 1 durable subscription, 0 unused');
  assert.equal(await page.locator('button:has-text("Delete")').count(), 0);
  await picture('branch');
  await press('td a:text-is("orders/+/state")');
  await see(page, 'td a', 'orders/29/state');
  await open(page, 'topics?topic=orders');
  await press('button:text-is("Clear 30 retained publications")');
  await see(page, 'dialog', "Removes 30 retained publications (120 B) from 'orders/+/state' of qmgrd on SHOP");
  await picture('remedy');
  await press('dialog button.primary');
  await press('dialog button:text-is("Close")');
  await see(page, 'section', '1 durable subscription, 30 unused', 'Shorten TREELIFE');
});

test('abandoned subscriptions are deleted together', async () => {
  await open(page, 'topics?topic=sessions');
  await press('button:text-is("Delete 25 durable subscriptions")');
  await see(page, 'dialog pre', "DELETE SUB('S0')", "DELETE SUB('S9')");
  await press('dialog button.primary');
  await press('dialog button:text-is("Close")');
  await see(page, 'section', '26 topics: 25 unused');
});

test('a user without authority over topics gets only the list of names', async () => {
  qm.qmgrd('user add', ['watcher'], PASSWORD);
  qm.mqsc("REFRESH SECURITY\nSET AUTHREC OBJTYPE(QMGR) PRINCIPAL('watcher') AUTHADD(CONNECT,DSP)");
  const watcher = await newPage(browser);
  await submitLogin(watcher, `${qm.url}/console/#topics?topic=photos`, 'watcher');
  await see(watcher, 'p', 'need DSP authority');
  await watcher.click('[aria-label=Topics] td a');
  await see(watcher, 'section', 'needs the authority to subscribe');
});
