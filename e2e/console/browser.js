// Starts Chromium and logs in.
import { chromium } from 'playwright-core';

/** @import { Browser, Page } from 'playwright-core' */

export const PASSWORD = 'passw0rd';

export const launch = () => chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--disable-gpu', '--disable-quic'] });

/**
 * With CONSOLE_ASSETS, scripts and styles come from that directory instead of the binary.
 * @param {Browser} browser @param {string} [timezoneId]
 */
export async function newPage(browser, timezoneId) {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, timezoneId, viewport: { width: 1280, height: 800 } });
  context.setDefaultTimeout(90000);
  const assets = process.env.CONSOLE_ASSETS;
  if (assets) await context.route('**/console/*/*', route => route.fulfill({ path: `${assets}/${route.request().url().split('/console/')[1]}` }));
  return context.newPage();
}

/** Fills in the login page by keyboard. @param {Page} page @param {string} url */
export async function submitLogin(page, url, user = 'admin', password = PASSWORD) {
  await page.goto(url);
  await page.locator('[name=username]:focus').waitFor();
  await page.keyboard.insertText(user);
  await page.keyboard.press('Tab');
  await page.keyboard.insertText(password);
  await page.keyboard.press('Enter');
}

/** Waits for a visible element that contains all the texts. @param {Page} page @param {string} selector @param {(string | RegExp)[]} texts */
export async function see(page, selector, ...texts) {
  try {
    await texts.reduce((found, hasText) => found.filter({ hasText }), page.locator(selector)).first().waitFor();
  } catch (cause) {
    throw new Error(`no ${selector} with ${texts.join(', ')} in:\n${(await page.innerText('body')).slice(0, 2000)}`, { cause });
  }
}

/** @param {Page} page @param {string} view */
export const open = (page, view) => page.goto(new URL(`#${view}`, page.url()).href);
