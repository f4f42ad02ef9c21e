// driver.js CHROMIUM PATIENCE_MS - one browser tab for the tests. Each line of the input is a command as JSON, [name, ...arguments];
// each line of the output its answer, {"value": ...} or {"error": "..."}.
"use strict";

const fs = require("node:fs");
const readline = require("node:readline");
const axe = require("axe-core");
const { chromium } = require("playwright-core");

async function main() {
  const browser = await chromium.launch({
    executablePath: process.argv[2],
    args: ["--disable-gpu", "--disable-lcd-text", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
  });
  // The certificates are those of the test's own authority.
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, ignoreHTTPSErrors: true });
  context.setDefaultTimeout(Number(process.argv[3]));
  const page = await context.newPage();

  // What no page may ever do.
  const incidents = [];
  page.on("pageerror", (error) => incidents.push(`script error: ${error.message}`));
  page.on("dialog", (dialog) => (incidents.push(`dialog: ${dialog.message()}`), dialog.dismiss()));
  page.on("console", (message) => /Content Security Policy/i.test(message.text()) && incidents.push(message.text()));

  const control = (name) => page.locator("a, button, summary").filter({ hasText: new RegExp(`^\\s*${name}( \\d+)?\\s*$`), visible: true });
  const field = (label) => page.getByLabel(label, { exact: true });

  const commands = {
    async open(url) {
      const answer = await page.goto(url);
      return { status: answer.status(), policy: answer.headers()["content-security-policy"] };
    },
    async click(name, within = "body") {
      await page.locator(within).locator(control(name)).first().click();
      await page.waitForLoadState();
    },
    clickOn: (selector) => page.locator(selector).filter({ visible: true }).first().click(),
    fill: (label, text) => field(label).fill(text),
    async choose(label, beginning) {
      const value = await field(label).locator("option").filter({ hasText: new RegExp(`^${beginning}`) }).first().getAttribute("value");
      await field(label).selectOption(value);
    },
    tick: (beginning) => page.getByLabel(new RegExp(`^${beginning}`)).check(),
    // tabTo goes to a control by the keyboard alone.
    async tabTo(name) {
      for (let i = 0; i < 100; i++) {
        await page.keyboard.press("Tab");
        if ((await commands.focused()).startsWith(name)) return;
      }
      throw new Error(`the key Tab does not lead to ${name}`);
    },
    focused: () => page.evaluate(() => (document.activeElement.matches("a, button, summary") ? document.activeElement.textContent.trim() : "")),
    press: (key) => page.keyboard.press(key),
    text: (selector) => page.locator(selector).filter({ visible: true }).evaluateAll((all) => all.map((e) => e.innerText ?? e.textContent).join("\n")),
    evaluate: (expression) => page.evaluate(expression),
    async download(name) {
      const [file] = await Promise.all([page.waitForEvent("download"), control(name).click()]);
      return fs.readFileSync(await file.path(), "utf8");
    },
    async view(width, colorScheme) {
      await page.setViewportSize({ width, height: 800 });
      await page.emulateMedia({ colorScheme });
    },
    // photograph takes the page down to the end of an element.
    async photograph(path, last = "body") {
      const height = await page.locator(last).evaluate((e) => Math.ceil(e.getBoundingClientRect().bottom + scrollY) + 8);
      await page.screenshot({ path, fullPage: true, clip: { x: 0, y: 0, width: page.viewportSize().width, height } });
    },
    // inspect lists what is wrong with the page as it is shown.
    async inspect() {
      await page.evaluate(`window.axe || (() => { ${axe.source} })()`);
      const found = await page.evaluate(async () => {
        const { violations } = await window.axe.run({ resultTypes: ["violations"], preload: false });
        const found = violations.filter((v) => v.impact === "serious" || v.impact === "critical").map((v) => `${v.id}: ${v.nodes[0].html}: ${v.nodes[0].failureSummary}`);
        if (document.documentElement.scrollWidth > innerWidth) found.push(`the page is ${document.documentElement.scrollWidth} pixels wide`);
        for (const e of document.querySelectorAll("main img, body script, script:not([src]), style, [onerror], [onclick]")) found.push(`markup: ${e.outerHTML}`);
        return found;
      });
      return [...found, ...incidents.splice(0)];
    },
  };

  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [name, ...args] = JSON.parse(line);
    try {
      console.log(JSON.stringify({ value: await commands[name](...args) }));
    } catch (error) {
      console.log(JSON.stringify({ error: error.message }));
    }
  }
  await browser.close();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
