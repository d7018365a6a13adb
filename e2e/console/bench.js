// Compares throughput with and without an open console, in alternating rounds. The browser shares the machine.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { launch, newPage, see, submitLogin } from './browser.js';
import { env, Manager } from './manager.js';

const ROUNDS = 3, ROUND_MS = 7000, BATCH = 50000, QUEUES = 1000;
const qm = new Manager('BENCH'), home = `${qm.url}/console/`;
qm.mqsc(Array.from({ length: QUEUES }, (_, i) => `DEFINE QLOCAL(Q${i}) MAXDEPTH(${BATCH})\n`).join(''));

async function messagesPerSecond() {
  const script = `seq ${BATCH} | qmgrd put BENCH Q0 && qmgrd get BENCH Q0 --count ${BATCH} >/dev/null`, start = performance.now();
  let messages = 0;
  for (; performance.now() - start < ROUND_MS; messages += BATCH) await promisify(execFile)('sh', ['-c', script], { env });
  return Math.round(1000 * messages / (performance.now() - start));
}

const browser = await launch(), page = await newPage(browser);
await submitLogin(page, home);
const rounds = [];
for (let i = 0; i < ROUNDS; i++) {
  if (i) await page.goto(home);
  await see(page, 'td', 'Q0');
  const open = await messagesPerSecond();
  await page.goto('about:blank');
  const closed = await messagesPerSecond();
  rounds.push({ 'open, msg/s': open, 'closed, msg/s': closed, 'cost, %': Number((100 - 100 * open / closed).toFixed(1)) });
}
console.table(rounds);
await browser.close();
