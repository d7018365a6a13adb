// Charts of two days and of a month, in a zone that is nine and a half hours from UTC. CONSOLE_PICTURES names a directory for screenshots.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { launch, newPage, open, see, submitLogin } from './browser.js';
import { env, Manager } from './manager.js';

const ZONE = 'Australia/Darwin', MINUTE = 60000, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
const END = Math.floor(Date.now() / HOUR) * HOUR - HOUR, STOPPED = END - 20 * HOUR, STARTED = END - 17 * HOUR, GROWS = END - 5 * HOUR;
const BURST = END - 30 * HOUR;

/** @param {number} time */
const depthAt = time => Math.max(0, (time - GROWS) / MINUTE * 10);

/** @param {number} time */
const local = time => new Date(time).toLocaleString('sv', { timeZone: ZONE });

/** @param {Buffer} data */
function crc32c(data) {
  let crc = ~0;
  for (const byte of data) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc >>> 1 ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

/** @param {number} n @returns {number[]} */
const varint = n => (n < 128 ? [n] : [n % 128 + 128, ...varint(Math.floor(n / 128))]);

/** Encodes a block with one sample of queue Q, as docs/format/history.md describes. @param {number} time @param {number} length */
function block(time, length, sequence = 0, isLast = false) {
  const queue = [depthAt(time), length / 500, length / 1000, 0, 1, 'Q'.charCodeAt(0)];
  const highest = time === BURST ? [5000, 0, 0, 1, 1, 0] : [];
  const payload = Buffer.from([time * 1000, length * 1000, 1, 0, ...queue, ...highest].flatMap(varint));
  const header = Buffer.alloc(60);
  header.write('QMH\x01');
  [Number(isLast), sequence, payload.length].forEach((n, i) => header.writeUInt32LE(n, 4 + 4 * i));
  [time - length, time].forEach((n, i) => header.writeBigInt64LE(BigInt(n * 1000), 20 + 8 * i));
  header.writeUInt32LE(crc32c(payload), 52);
  header.writeUInt32LE(crc32c(header.subarray(0, 56)), 56);
  return Buffer.concat([header, payload]);
}

/**
 * Writes the samples of two runs of the queue manager, without the start of the first.
 * @param {string} share @param {number} first @param {number} interval
 */
function writeSamples(share, first, interval) {
  const blocks = [[first, STOPPED], [STARTED, END]].flatMap(([from, to]) => Array.from({ length: (to - from) / interval + 1 },
    (_, i) => block(from + i * interval, i || from === first ? interval : 0, from === first ? i + 1 : i, from + i * interval === to)));
  writeFileSync(`${env.QMGRD_DATA}/SHOP/history/${share}.0000000001`, Buffer.concat(blocks));
}

const qm = new Manager('SHOP'), browser = await launch(), page = await newPage(browser, ZONE);
after(() => browser.close());
qm.mqsc('DEFINE QLOCAL(Q) DEFPSIST(YES)');
qm.qmgrd('stop', ['-w']);
writeSamples('minutes', END - 2 * DAY, MINUTE);
writeSamples('hours', END - 30 * DAY, HOUR);
qm.start();
await submitLogin(page, `${qm.url}/console/#history?queue=Q`);

const DEPTH = '[aria-label="Depth over time"]';
const readout = () => page.innerText(`${DEPTH} + .readout`);
const tickLabels = () => page.locator(`${DEPTH} .tick`).allTextContents();

/** @param {string} name */
async function picture(name) {
  if (process.env.CONSOLE_PICTURES) await page.screenshot({ path: `${process.env.CONSOLE_PICTURES}/${name}.png` });
}

test('a chart of two days has ticks at round local times, says when the depth began to grow, and breaks at each stop', async () => {
  await see(page, 'p', `The depth began to grow after ${local(GROWS).slice(0, 16)}, from 0, and reached 3000 at ${local(END).slice(0, 16)}.`,
    `The highest depth was 5000, in the minute before ${local(BURST).slice(0, 19)}.`);
  const labels = await tickLabels();
  assert.ok(labels.length >= 3 && labels.every(label => /^\d\d-\d\d (00|12):00$/.test(label)), String(labels));
  assert.equal(await page.locator(`${DEPTH} polyline`).count(), 3);
  await picture('two-days');
});

test('the pointer shows the value at its time, and a tick is where its label says', async () => {
  const tick = page.locator(`${DEPTH} .tick`).nth(1), label = await tick.textContent(), box = await tick.boundingBox();
  assert.ok(box);
  await page.mouse.move(box.x + box.width / 2, box.y - 30);
  const [, shown] = (await readout()).match(/^(.*): [\d,]+ queued/) ?? [];
  const distance = Math.abs(Date.parse(`${shown}Z`) - Date.parse(`${shown.slice(0, 5)}${label}Z`));
  const isInStop = [STOPPED, STARTED].map(local).includes(shown);
  assert.ok(distance <= (isInStop ? 2 * HOUR : 15 * MINUTE), `${shown} at the tick ${label}`);
  await page.mouse.move(0, 0);
  assert.equal(await readout(), `Times are in ${ZONE}.`);
});

test('the keyboard reads each sample', async () => {
  await page.focus('[aria-label=Period]');
  await page.keyboard.press('Tab');
  await page.keyboard.press('End');
  for (let presses = 0; !(await readout()).startsWith(local(END)); presses++) {
    assert.ok(presses < 20, await readout());
    await page.keyboard.press('ArrowLeft');
  }
  assert.equal(await readout(), `${local(END)}: 3,000 queued`);
  await page.keyboard.press('ArrowLeft');
  assert.equal(await page.getAttribute(DEPTH, 'aria-valuetext'), `${local(END - MINUTE)}: 2,990 queued`);
  await picture('cursor');
});

test('a chart of a month has ticks at days, and hours show their highest depth', async () => {
  await page.selectOption('[aria-label=Period]', '744');
  await see(page, `${DEPTH} .tick`, /^\d\d-\d\d$/);
  assert.ok((await tickLabels()).length >= 4);
  assert.equal(await page.locator(`${DEPTH} polyline`).count(), 3);
  await page.focus(DEPTH);
  await page.keyboard.press('Home');
  await page.keyboard.press('ArrowRight');
  assert.equal(await readout(), `${local(END - 30 * DAY + HOUR)}: up to 0 queued`);
  await picture('month');
});

test('events, the covered period and the gaps are in one zone, which is named', async () => {
  qm.putOrders('Q', 1);
  await page.reload();
  await see(page, 'p', `Gap from ${local(STOPPED)} to ${local(STARTED)}`);
  await see(page, 'p', 'The history covers', `Times are in ${ZONE}.`);
  const { time } = JSON.parse(qm.qmgrd('history', ['--queue', 'Q', '--json']).split('\n')[0]);
  await see(page, '[aria-label=History] tr', local(Date.parse(time)), 'put on Q');
  assert.doesNotMatch(await page.innerText('main'), /UTC/);
});

test('the cursor of a live chart outlasts a refresh', async () => {
  await open(page, 'queue?name=Q');
  await see(page, 'h1', /^Q$/);
  await page.focus(DEPTH);
  await page.keyboard.press('Home');
  const before = await readout(), id = await page.getAttribute(DEPTH, 'data-chart');
  await page.locator(`${DEPTH}:not([data-chart="${id}"]):focus`).waitFor();
  assert.equal(await readout(), before);
  await page.keyboard.press('End');
  assert.match(await readout(), /: 1 queued$/);
});
