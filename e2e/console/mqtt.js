// MQTT.js in a browser, over WebSockets: the example page, each QoS with and without TLS, and a page from another origin.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { launch, newPage, PASSWORD, see } from './browser.js';
import { env, freePorts, Manager } from './manager.js';

/** @import { Page } from 'playwright-core' */

const EXAMPLE = new URL('../../examples/browser/', import.meta.url);
const KEYS = new URL('../../internal/auth/tlsconfig/testdata/', import.meta.url);
const LIBRARY = 'node_modules/mqtt/dist/mqtt.esm.js';
const FILES = new Map([['/', 'index.html'], ['/live.js', 'live.js'], [`/${LIBRARY}`, LIBRARY]]);

/** Serves the example. @param {number} port @returns {Promise<string>} Its origin. */
async function serve(port) {
  const server = createServer((request, response) => {
    const file = FILES.get(request.url ?? '');
    response.writeHead(file ? 200 : 404, { 'Content-Type': file?.endsWith('.js') ? 'text/javascript' : 'text/html' });
    response.end(file && readFileSync(new URL(file, EXAMPLE)));
  });
  await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${port}`;
}

const [plainPort, tlsPort, ...pagePorts] = await freePorts(4), [origin, otherOrigin] = await Promise.all(pagePorts.map(serve));
const plain = `ws://127.0.0.1:${plainPort}`, secure = `wss://127.0.0.1:${tlsPort}`, keys = `${env.QMGRD_DATA}/keys`;
mkdirSync(keys);
for (const [to, from] of [['own.crt', 'one.pem'], ['own.key', 'one.key'], ['trust.pem', 'ca.pem']]) {
  copyFileSync(new URL(from, KEYS), `${keys}/${to}`);
}

const qm = new Manager('HOME'), browser = await launch();
after(() => browser.close());
qm.qmgrd('user add', ['device'], PASSWORD);
qm.mqsc(`ALTER QMGR SSLKEYR('${keys}')
  SET AUTHREC PROFILE(SYSTEM.BASE.TOPIC) OBJTYPE(TOPIC) PRINCIPAL('device') AUTHADD(PUB,SUB)
  DEFINE CHANNEL(PLAIN) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(${plainPort})
  DEFINE CHANNEL(SECURE) CHLTYPE(MQTT) LOCLADDR('127.0.0.1') PORT(${tlsPort}) SSLCIPH(ANY_TLS12_OR_HIGHER)
  START CHANNEL(PLAIN)
  START CHANNEL(SECURE)`);
appendFileSync(`${env.QMGRD_DATA}/HOME/qm.ini`, `MQTT:\n  WebSocketOrigins=${origin}\n`);
qm.qmgrd('stop', ['-w']);
qm.start();

const log = () => readFileSync(`${env.QMGRD_DATA}/HOME/errors/AMQERR01.LOG`, 'utf8');

/** @param {string} value */
const retain = value => qm.qmgrd('publish', ['home/door', '--retain', '--persistent'], value);

/** Opens the example, and submits its form. @param {string} from @returns {Promise<Page>} */
async function watch(from, password = PASSWORD) {
  const page = await newPage(browser);
  await page.goto(from);
  await page.getByLabel('Channel').fill(plain);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Watch' }).click();
  return page;
}

test('the example shows a retained topic live, also after a restart', async () => {
  retain('shut');
  const page = await watch(origin);
  await see(page, '#value', 'shut');
  await see(page, '#state', 'Watching home/door');
  retain('<b>open</b>');
  await see(page, '#value', '<b>open</b>');
  qm.kill();
  await see(page, '#state', 'Not connected');
  qm.start();
  retain('ajar');
  await see(page, '#value', 'ajar');
  await page.close();
});

test('the example shows that a password is wrong', async () => {
  const page = await watch(origin, 'wrong');
  await see(page, '#error', 'Not authorized');
  await see(page, '#state', 'Refused');
  await page.close();
});

test('a page from another origin is refused', async () => {
  const page = await watch(otherOrigin);
  await see(page, '#state', 'Not connected');
  assert.equal(await page.innerText('#value'), '');
  assert.match(log(), new RegExp(`${otherOrigin}.* is not among the WebSocketOrigins`));
  assert.match(qm.qmgrd('top', ['--once', '--json']), /WebSocketOrigins/);
  await page.close();
});

/** Runs in the page. @param {{url: string, password: string, protocolVersion: 4 | 5}} options @returns {Promise<string[]>} */
async function exchange({ url, password, protocolVersion }) {
  const name = 'mqtt'; // only the page's import map resolves it
  /** @type {{default: typeof import('../../examples/browser/node_modules/mqtt')}} */
  const { default: mqtt } = await import(name);
  const connect = () => mqtt.connectAsync(url, { username: 'device', password, protocolVersion, reconnectPeriod: 0 }, false);
  const subscriber = await connect(), publisher = await connect(), received = [];
  await subscriber.subscribeAsync('test/#', { qos: 2 });
  for (const qos of /** @type {const} */ ([0, 1, 2])) {
    for (const body of ['short', 'long'.repeat(100000)]) { // Chromium sends that in several frames
      const arrival = new Promise(resolve => subscriber.once('message',
        (topic, payload, packet) => resolve(`${topic} QoS ${packet.qos} ${payload.toString() === body}`)));
      await publisher.publishAsync(`test/${body.length}`, body, { qos });
      received.push(await arrival);
    }
  }
  await Promise.all([subscriber.endAsync(), publisher.endAsync()]);
  return received;
}

for (const url of [plain, secure]) {
  for (const protocolVersion of /** @type {const} */ ([4, 5])) {
    test(`MQTT.js passes each QoS over ${new URL(url).protocol} at level ${protocolVersion}`, { timeout: 300000 }, async () => {
      const page = await newPage(browser);
      await page.goto(origin);
      assert.deepEqual(await page.evaluate(exchange, { url, password: PASSWORD, protocolVersion }),
        [0, 1, 2].flatMap(qos => [`test/5 QoS ${qos} true`, `test/400000 QoS ${qos} true`]));
      await page.close();
    });
  }
}
