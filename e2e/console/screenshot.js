// Writes docs/console.png from a queue manager with sample traffic.
import { spawn } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { launch, newPage, see, submitLogin } from './browser.js';
import { env, Manager } from './manager.js';

const qm = new Manager('SHOP');
qm.mqsc(`DEFINE QLOCAL(ORDERS) DESCR('New orders from the web shop')
  DEFINE QLOCAL(STOCK.UPDATES) DESCR('Warehouse movements')
  DEFINE QLOCAL(INVOICES) DESCR('Read by the billing service')
  DEFINE QLOCAL(EMAIL.OUT) DESCR('Order confirmations') MAXDEPTH(500) GET(DISABLED)
  DEFINE QLOCAL(BANK) DESCR('Transmission queue to the bank') USAGE(XMITQ)
  DEFINE QREMOTE(PAYMENTS) RNAME(PAYMENTS) RQMNAME(BANK)
  DEFINE QLOCAL(SHOP.DLQ) DESCR('Dead-letter queue')
  ALTER QMGR DEADQ(SHOP.DLQ)`);
qm.putOrders('EMAIL.OUT', 500);

const browser = await launch(), page = await newPage(browser);
await submitLogin(page, `${qm.url}/console/`);
await see(page, 'td', 'ORDERS');
await page.request.post(`${qm.url}/qmgrd/undeliverable?queue=EMAIL.OUT&reason=2053`, { headers: { 'ibm-mq-rest-csrf-token': 'x' } });
const consumers = ['ORDERS', 'STOCK.UPDATES'].map(queue => spawn('qmgrd', ['get', 'SHOP', queue, '--wait', '60'], { env, stdio: 'ignore' }));
const producers = Object.entries({ ORDERS: 30, 'STOCK.UPDATES': 14, INVOICES: 9, PAYMENTS: 3 })
  .map(([queue, batch]) => ({ batch, child: spawn('qmgrd', ['put', 'SHOP', queue], { env }) }));
for (let tick = 0; tick < 450; tick++) {
  for (const { batch, child } of producers) child.stdin.write('{}\n'.repeat(Math.round(batch * (1 + 0.5 * Math.sin(tick / 45)))));
  await setTimeout(250);
}
await page.screenshot({ path: '../../docs/console.png', fullPage: true });
for (const child of [...consumers, ...producers.map(p => p.child)]) child.kill();
await browser.close();
