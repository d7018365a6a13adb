// Usage: paging.js URL QUEUES TOPICS. TestConsolePagesInABrowser in internal/server/web fills the queue manager and runs this.
import assert from 'node:assert/strict';
import { launch, newPage, open, see, submitLogin } from './browser.js';

const [url, queues, topics] = process.argv.slice(2);
const browser = await launch(), page = await newPage(browser);

/** Runs in the page: presses Next to the end and counts the rows. The table is hidden meanwhile, to save the layout time. */
async function readAllPages() {
  const [problem, table, range, next] = ['[role=alert]', 'main > .stack:has(table)', '[role=status]', '[data-key=n]']
    .map(selector => /** @type {HTMLElement} */ (document.querySelector(selector)));
  const names = new Set();
  let rows = 0, changed = () => {};
  for (const element of [problem, range]) new MutationObserver(() => changed()).observe(element, { childList: true });
  table.hidden = true;
  while (!problem.textContent) {
    for (const link of table.querySelectorAll('a')) {
      names.add(link.textContent);
      rows++;
    }
    if (next.ariaDisabled === 'true') break;
    next.click();
    await new Promise(resolve => (changed = () => resolve(undefined)));
  }
  table.hidden = false;
  return { rows, distinct: names.size, problem: problem.textContent };
}

/** @param {string} view @param {number} total */
async function pageThrough(view, total) {
  const of = `of ${total.toLocaleString('en')}`;
  await open(page, view);
  await see(page, '[role=status]', `1–50 ${of}`);
  const first = await page.locator('td a').allTextContents();
  await page.keyboard.press('n');
  await see(page, '[role=status]', `51–100 ${of}`);
  await page.keyboard.press('p');
  await see(page, '[role=status]', `1–50 ${of}`);
  assert.deepEqual(await page.locator('td a').allTextContents(), first);
  await page.selectOption('[aria-label=Pages] select', '1000');
  await see(page, '[role=status]', `1–1,000 ${of}`);
  assert.deepEqual(await page.evaluate(readAllPages), { rows: total, distinct: total, problem: '' });
  await see(page, 'tr:nth-child(1000)');
  console.log(`${view}: each ${of} rows was listed once`);
}

try {
  await submitLogin(page, `${url}/console/#mqsc`);
  await see(page, 'h1', 'MQSC');
  await pageThrough('queues?match=MANY', Number(queues));
  await pageThrough('topics?topic=many&sort=name', Number(topics));
} finally {
  await browser.close();
}
