import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';

/** Chromium looks for nothing by itself: it reaches this machine only. */
const flagsFor = (localNames: readonly string[]) => [
  '--disable-quic',
  '--disable-sync',
  `--host-resolver-rules=${localNames.map((name) => `MAP ${name} 127.0.0.1, `).join('')}MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost`,
];

/** A real browser without a window, with a profile of its own that is removed with it. */
export class TestBrowser {
  private constructor(
    private readonly browser: Browser,
    /** What pages wrote to the console as errors, threw, or were refused by the content policy. */
    readonly errors: string[],
  ) {}

  /** `localNames` lead to this machine. `home`: the folder whose `.pki/nssdb` has the roots that the user has added. */
  static async start({ localNames = [], home }: { localNames?: string[]; home?: string } = {}): Promise<TestBrowser> {
    const names = (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, 'chromium'));
    const executablePath = names.find(existsSync);
    if (executablePath === undefined) throw new Error('chromium is not installed: npm test installs it');
    const env = { ...process.env, ...(home && { HOME: home }) };
    return new TestBrowser(await chromium.launch({ executablePath, args: flagsFor(localNames), env }), []);
  }

  /** A page without cookies. Errors in it are in `errors`. */
  async open(url: string, options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
    const page = await context.newPage();
    page.on('console', (message) => {
      if (message.type() === 'error') this.errors.push(message.text());
    });
    page.on('pageerror', (error) => this.errors.push(error.stack ?? error.message));
    await page.goto(url);
    return page;
  }

  async close(): Promise<void> {
    await this.browser.close();
  }
}
